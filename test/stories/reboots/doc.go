// SPDX-License-Identifier: Apache-2.0

// Package reboots has only tests. They run the reconciler of node operations through upgrades and reboots, with hooks,
// Longhorn and faults.
package reboots
