// SPDX-License-Identifier: Apache-2.0

// Package storagecheck runs the storage check command: it reads Longhorn's state from a workload cluster or a dump, and
// prints the verdict of package storage.
//
// Only the CLI imports it.
package storagecheck
