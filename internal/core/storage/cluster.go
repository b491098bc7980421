// SPDX-License-Identifier: Apache-2.0

package storage

import (
	corev1 "k8s.io/api/core/v1"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
)

// Cluster is all the storage that protects the nodes of one cluster.
type Cluster struct {
	// Longhorn is nil if it is not installed. It alone follows a TalosStorage's policy, and has its data moved by Ichor.
	Longhorn System
	Others   Systems

	// Nodes identify the cluster's Nodes. NodesKnown is false if they were not read.
	Nodes      []corev1.Node
	NodesKnown bool

	// Cached is true if the state may lag behind the cluster.
	Cached bool
}

// With returns c with Others set. Without Longhorn, which otherwise supplies the Nodes, it reads them from source.
func (c Cluster) With(others Systems, source Source) Cluster {
	c.Others = others

	if c.Longhorn == nil && len(others) > 0 {
		nodes, err := source.Nodes()
		c.Nodes = nodes
		c.NodesKnown = err == nil
	}

	return c
}

// Guards returns the systems that decide a deletion or a reset under a policy.
func (c Cluster) Guards(policy Policy) Systems {
	if c.Longhorn == nil || policy.Delete.Strategy == bootstrapv1.StorageStrategyNone {
		return c.Others
	}

	return append(Systems{c.Longhorn}, c.Others...)
}

func (c Cluster) reachable(name string) bool {
	node, _ := NodeNamed(c.Nodes, name)

	return NodeReady(node)
}
