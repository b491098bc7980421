// SPDX-License-Identifier: Apache-2.0

// Package evacuation keeps data safe when Machines are deleted, whatever their owner and infrastructure provider.
//
// Protected Machines carry a pre-drain and a pre-terminate hook. For a deleted Machine, the reconciler takes an entry
// of the disruption lease, asks Longhorn to evict the node, and removes each hook once all storage systems agree.
// Package storage makes the decisions.
//
// The reconciler is keyed by Cluster, so that all deletions are decided from one state of Longhorn and form one queue.
// It derives its progress from the hooks, the lease and Longhorn's objects, so it can be restarted at any point.
package evacuation
