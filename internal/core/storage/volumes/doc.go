// SPDX-License-Identifier: Apache-2.0

// Package volumes describes the disks and data volumes of a node, and predicts the disk that Talos gives to each new
// volume. It is pure.
package volumes
