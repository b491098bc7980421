// SPDX-License-Identifier: Apache-2.0

// Package longhorn decides whether Longhorn's volumes allow a node's reboot or deletion. Its State is a storage.System.
//
// Verdicts count healthy replicas by distinct usable nodes. They do not rely on a volume's robustness, which is unknown
// while the volume is detached and healthy even if all replicas share one node.
//
// A State is an immutable snapshot. Each topic has a type that holds what it needs of it: reboot, removal, redundancy,
// rebuilds, guard and scheduler.
//
// The package is pure. Package longhornapi reads and writes the objects.
package longhorn
