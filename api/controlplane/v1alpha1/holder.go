// SPDX-License-Identifier: Apache-2.0

package v1alpha1

// TakeOverAnnotation on a Cluster is standing policy, with the Cluster's UID as its value. This management cluster then
// manages the cluster, whichever holder the workload cluster records. To take a cluster over only once, accept the ID
// in the message that names the holder.
const TakeOverAnnotation = "controlplane.ichor.maesh.dev/take-over"

// LineageAnnotation on a Cluster is the UID that the object first had. A moved or restored object keeps it, and so may
// succeed the original as the holder of the cluster. Do not edit it.
const LineageAnnotation = "controlplane.ichor.maesh.dev/lineage"

// HeldElsewhereAnnotation on a Cluster records that Ichor has paused it, because another manager holds the cluster. Its
// value names that holder and the way to take over. Do not edit it.
const HeldElsewhereAnnotation = "controlplane.ichor.maesh.dev/held-elsewhere"

// HeldTermAnnotation accompanies HeldElsewhereAnnotation. It is the holder's term, against which a take-over is checked
// while the workload cluster is unreachable. Do not edit it.
const HeldTermAnnotation = "controlplane.ichor.maesh.dev/held-term"

// RestoredAnnotation on a Cluster is its UID from the start of an etcd restore until it has replaced the holder that
// the snapshot names. Do not edit it.
const RestoredAnnotation = "controlplane.ichor.maesh.dev/restored"

// HolderAnnotation on a Cluster is UID/TERM of the holder that the object last knew. A moved or restored object has
// another UID, and so knows that it must wait for that holder, even while the workload cluster is unreachable. Do not
// edit it.
const HolderAnnotation = "controlplane.ichor.maesh.dev/holder"
