// SPDX-License-Identifier: Apache-2.0

// Package storage has only tests. They upgrade Talos and evacuate nodes that hold volumes. make test runs them, so keep
// the package quick.
package storage
