// SPDX-License-Identifier: Apache-2.0

// Package storage implements TalosStorage: which one governs a Machine (Select), what its preset prepares on a node (Prepare), and
// whether Longhorn's volumes allow a node to be rebooted or deleted (State).
//
// Longhorn applies a Node's disk annotation once, and ignores all of it if any part is invalid. Prepare therefore rejects what Longhorn
// would ignore.
//
// Verdicts count healthy replicas by distinct usable nodes. They do not rely on a volume's robustness, which is unknown while the volume
// is detached and healthy even if all replicas share one node.
//
// The package is pure. Rendering, the controllers and the CLI may import it.
package storage
