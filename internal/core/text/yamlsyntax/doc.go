// SPDX-License-Identifier: Apache-2.0

// Package yamlsyntax locates YAML syntax errors and suggests fixes for common mistakes. It also marshals YAML that may
// contain any Unicode character, and splits field paths.
//
// The package is pure, and any package may import it.
package yamlsyntax
