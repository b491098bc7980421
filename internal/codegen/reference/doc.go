// SPDX-License-Identifier: Apache-2.0

// Package reference renders the Markdown reference of the typed Talos documents: the purpose of each kind, and each
// field's format, first Talos version, merge behavior and, if it is rejected, its replacement.
//
// Formats come from the model and versions from the history. Merge behavior comes from machinery's tags and this
// package's rows, which package acceptance compares with the real merge.
//
// It is pure: the caller writes the pages. Only internal/codegen may import it.
package reference
