// SPDX-License-Identifier: Apache-2.0

// Package modernize rewrites the legacy settings in manifest files as the documents of Talos 1.14, and verifies that
// each machine keeps its settings. Only the CLI may import it.
package modernize
