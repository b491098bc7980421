// SPDX-License-Identifier: Apache-2.0

// Package volumes describes a node's disks and data volumes, and predicts the disk of each new volume. It is pure.
package volumes
