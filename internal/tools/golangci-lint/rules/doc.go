// SPDX-License-Identifier: Apache-2.0

// Package rules tests the repository's lint rules against fixtures. It is separate from the linter's package to avoid
// recompiling hundreds of dependencies for the test. Nothing imports it.
package rules
