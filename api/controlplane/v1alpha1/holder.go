// SPDX-License-Identifier: Apache-2.0

package v1alpha1

// TakeOverAnnotation on a Cluster takes it over from another management cluster or from the up command. Its value is
// the term from the message that names the holder. It has no effect once the cluster has changed hands.
const TakeOverAnnotation = "controlplane.ichor.maesh.dev/take-over"

// LineageAnnotation on a Cluster is the UID that the object first had. A moved or restored object keeps it, and so succeeds
// the original as the holder of the cluster. Do not edit it.
const LineageAnnotation = "controlplane.ichor.maesh.dev/lineage"

// HeldElsewhereAnnotation on a Cluster records that Ichor has paused it, because another manager holds the cluster. Its value names that
// holder and the way to take over. Do not edit it.
const HeldElsewhereAnnotation = "controlplane.ichor.maesh.dev/held-elsewhere"
