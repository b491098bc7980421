// SPDX-License-Identifier: Apache-2.0

package schedule

import (
	"math"
	"slices"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// tierAfterWorkers is the control plane's tier while the workers must get a rotation first.
const tierAfterWorkers = math.MaxInt

// trustdUpdated makes workers wait for the control plane in a rotation of the Talos CA. A worker requests its new
// certificate and CAs from any control-plane node, and keeps the response for hours.
func (s *scheduler) trustdUpdated(m queued) nodeops.Blocker {
	rotatesTalosCA := m.Work().Purpose == nodeops.PurposeRotateCA && !m.Work().RotatesKubernetesCA()

	if rotatesTalosCA && !m.ControlPlane && s.controlPlaneOutdated != "" {
		return nodeops.Queued("control-plane Machine %s goes first", s.controlPlaneOutdated)
	}

	return nodeops.Blocker{}
}

// kubeletsUpdated makes the control plane wait for the workers in a rotation of the Kubernetes CA. A kubelet keeps its
// client certificate until its own node drops the old CA, so an API server must not drop it first. Source: Talos,
// refreshKubeletCerts in controllers/k8s/kubelet_service.go. The last node that accepts the old join token waits too.
func (s *scheduler) kubeletsUpdated(m queued) nodeops.Blocker {
	if m.tier != tierAfterWorkers || s.completesCASwitch(m) {
		return nodeops.Blocker{}
	}

	for _, other := range s.queue {
		if !other.ControlPlane && !other.Deleting && (other.Leased || !other.Assessment.InSync) && !hasJoinTokenOf(m, other) {
			return goesFirst(other.Name)
		}
	}

	return nodeops.Blocker{}
}

// completesCASwitch reports whether the work gives a control-plane node the Kubernetes CAs that another already has.
// Such work must not wait: while the API servers differ, no pod can reach all of them, which may itself close a gate.
func (s *scheduler) completesCASwitch(m queued) bool {
	updated := func(other queued) bool { return other.ControlPlane && other.Assessment.InSync }

	return m.tier == tierAfterWorkers && m.Work().RotatesKubernetesCA() && slices.ContainsFunc(s.queue, updated)
}

// isLastWithOldJoinToken reports whether no other control-plane node has yet to get the new join token. trustd accepts
// one token, and a worker that boots has no Talos API until a control-plane node accepts its own.
func (s *scheduler) isLastWithOldJoinToken(m *nodeops.Machine) bool {
	return m.Work().JoinToken != "" && !slices.ContainsFunc(s.Machines, func(other nodeops.Machine) bool {
		return other.ControlPlane && other.Name != m.Name && other.Work().JoinToken != ""
	})
}

// hasJoinTokenOf reports whether a worker has the join token that a control-plane node is to get. Only the record can
// show that, because the worker may be unreachable until then. A Machine that has not joined was created with it.
func hasJoinTokenOf(controlPlane, worker queued) bool {
	token := controlPlane.Work().JoinToken

	return token != "" && (worker.Unjoined || worker.State.History.JoinToken == token)
}
