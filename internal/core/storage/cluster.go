// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"github.com/siderolabs/gen/xslices"
	corev1 "k8s.io/api/core/v1"
)

// Cluster is all the storage that protects the nodes of one cluster.
type Cluster struct {
	Systems Systems

	// Nodes identify the cluster's Nodes. NodesKnown is false if they were not read.
	Nodes      []corev1.Node
	NodesKnown bool

	// Cached is true if the state may lag behind the cluster.
	Cached bool
}

// Guards returns the systems that decide a deletion or a reset under a policy.
func (c Cluster) Guards(policy Policy) Systems {
	return xslices.Filter(c.Systems, func(system System) bool { return system.Guards(policy) })
}

func (c Cluster) reachable(name string) bool {
	node, _ := NodeNamed(c.Nodes, name)

	return NodeReady(node)
}
