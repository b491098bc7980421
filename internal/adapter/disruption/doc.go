// SPDX-License-Identifier: Apache-2.0

// Package disruption stores the disruption lease of a Cluster: the list of Machines that may be disrupted right now.
//
// The lease is one ConfigMap that the Cluster owns, so clusterctl move carries it. Every write is a compare-and-swap against the
// version that was read: of two controllers that decide from the same entries, one fails with a conflict. Entries never expire.
//
// It is an adapter for the reconcilers of the control-plane manager. They decide who gets an entry.
package disruption
