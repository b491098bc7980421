// SPDX-License-Identifier: Apache-2.0

// Package setup builds and runs the sim infrastructure provider's manager from flags. It is not pure. The provider's main package imports
// it, as do test commands that run the provider in-process.
package setup
