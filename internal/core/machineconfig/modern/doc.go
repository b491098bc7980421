// SPDX-License-Identifier: Apache-2.0

// Package modern maps Talos' legacy settings to the documents of Talos 1.14, in the one table of sections.go.
//
// It moves settings for rendering, in a generated config, and for the CLI, in patches, whose fields have the same
// names. The validation rules read the table through Settings. It is pure.
package modern
