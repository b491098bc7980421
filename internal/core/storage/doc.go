// SPDX-License-Identifier: Apache-2.0

// Package storage defines what all storage systems have in common: the System interface, its requests and verdicts, and
// the queue of deletions. Each system has a package below this one.
//
// It also implements TalosStorage: which one governs a Machine (Select), and what its preset prepares on a node
// (Prepare). Longhorn applies a Node's disk annotation once, and ignores all of it if any part is invalid, so Prepare
// rejects what Longhorn would ignore.
//
// The package is pure. Rendering, the controllers and the CLI may import it.
package storage
