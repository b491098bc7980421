// SPDX-License-Identifier: Apache-2.0

// Package modern moves settings from Talos' legacy document to the documents of Talos 1.14. Rendering uses it for a generated config, and
// the CLI for patches, whose fields have the same names. It is pure.
package modern
