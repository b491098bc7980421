// SPDX-License-Identifier: Apache-2.0

package schedule

import (
	"math"
	"slices"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// tierAfterWorkers is the control plane's tier while the Kubernetes CA is rotated.
const tierAfterWorkers = math.MaxInt

// trustdUpdated holds workers back. When its own CAs change, a worker requests its certificate and its accepted CAs from any
// control-plane node, and keeps the response for hours.
func (s *scheduler) trustdUpdated(m queued) nodeops.Blocker {
	rotatesTalosCA := m.Work().Purpose == nodeops.PurposeRotateCA && !m.Work().RotatesKubernetesCA()

	if rotatesTalosCA && !m.ControlPlane && s.controlPlaneOutdated != "" {
		return nodeops.Queued("control-plane Machine %s goes first", s.controlPlaneOutdated)
	}

	return nodeops.Blocker{}
}

// kubeletsUpdated holds the control plane back. A kubelet keeps its client certificate until its own node drops the old CA, so an API
// server that dropped it first would reject every worker.
// Source: Talos, refreshKubeletCerts in controllers/k8s/kubelet_service.go.
func (s *scheduler) kubeletsUpdated(m queued) nodeops.Blocker {
	if m.tier != tierAfterWorkers || s.completesCASwitch(m) {
		return nodeops.Blocker{}
	}

	for _, other := range s.queue {
		if !other.ControlPlane && !other.Deleting && (other.Leased || !other.Assessment.InSync) {
			return goesFirst(other.Name)
		}
	}

	return nodeops.Blocker{}
}

// completesCASwitch reports whether another control-plane node already has the Kubernetes CAs that the work brings. No pod can reach
// all API servers while they differ, which may itself close a gate.
func (s *scheduler) completesCASwitch(m queued) bool {
	return m.tier == tierAfterWorkers && slices.ContainsFunc(s.queue, func(other queued) bool { return other.ControlPlane && other.Assessment.InSync })
}
