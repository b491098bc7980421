// SPDX-License-Identifier: Apache-2.0

package share

import (
	"context"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/internal/core/apiendpoint"
)

// atEndpoint returns the Cluster with the endpoint to connect to.
func (s *Session) atEndpoint() *clusterv1.Cluster {
	cluster := s.Cluster.DeepCopy()
	if endpoint := s.endpoint.Load(); endpoint != nil {
		cluster.Spec.ControlPlaneEndpoint = *endpoint
	}

	return cluster
}

// readAtEitherEndpoint tries the endpoint of the last run, and then the folder's, to which another computer may have
// moved the cluster.
func (s *Session) readAtEitherEndpoint(ctx context.Context) {
	last := s.State.Endpoint()

	if last.IsValid() && last != s.Cluster.Spec.ControlPlaneEndpoint {
		s.endpoint.Store(&last)

		if s.readWithEitherKey(ctx); s.found != nil {
			return
		}
	}

	s.endpoint.Store(nil)
	s.readWithEitherKey(ctx)

	if s.found == nil && last.IsValid() { // the cluster is down, and still has the last one
		s.endpoint.Store(&last)
	}
}

// followEndpoint connects to the endpoint of the stored Cluster from now on, and in the next run.
func (s *Session) followEndpoint(stored *clusterv1.Cluster) error {
	inUse := apiendpoint.InUse(stored)
	if !inUse.IsValid() {
		return nil
	}

	if before := s.endpoint.Swap(&inUse); before != nil && *before == inUse && s.State.Endpoint() == inUse {
		return nil
	}

	return s.State.SetEndpoint(inUse)
}
