// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"cmp"
	"context"
	"sync"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
)

// readControlPlane reads etcd, and queries the API server of each control-plane node.
func (s *scope) readControlPlane(ctx context.Context, into *safetyReading, machines []clusterv1.Machine) {
	into.controlPlanes = s.nodes.Observe(ctx)

	var hosts []etcd.Host

	for i := range machines {
		if m := &machines[i]; util.IsControlPlaneMachine(m) {
			// The TalosControlPlane reconciler reports an invalid annotation.
			recorded, _ := controlplane.ParseMembers(m.Annotations[controlplanev1.EtcdMembersAnnotation])
			hosts = append(hosts, etcd.Host{Name: m.Name, NodeName: m.Status.NodeRef.Name, Recorded: recorded, View: into.controlPlanes[m.Name].Etcd})
		}
	}

	into.etcd = etcd.Assess(hosts)
	into.apiServers = nil

	for i := range machines {
		m := &machines[i]
		node, controlPlane := into.controlPlanes[m.Name]

		// A move drops the Node reference for a while.
		joined := m.Status.NodeRef.IsDefined() || len(node.StaticPods) > 0

		if controlPlane && joined && m.DeletionTimestamp.IsZero() {
			into.apiServers = append(into.apiServers, health.APIServer{Machine: m.Name})
		}
	}

	var queries sync.WaitGroup

	for i, server := range into.apiServers {
		queries.Go(func() { into.apiServers[i] = s.queryAPIServer(ctx, into.controlPlanes[server.Machine]) })
	}

	queries.Wait()
}

func (s *scope) queryAPIServer(ctx context.Context, node talos.Node) health.APIServer {
	pod, _ := node.StaticPod(health.CheckAPIServer)
	server := health.APIServer{
		Machine: node.Machine, PodReady: pod.Ready || node.PodStatusUnavailable(), NodeProblem: cmp.Or(node.ServiceError(), node.NotReady()),
	}

	if node.Err != nil {
		server.NotReady = server.NodeProblem
	} else {
		server.Responded, server.NotReady = workload.Readyz(ctx, s.Client, s.key, apiAddress(node))
	}

	return server
}
