// SPDX-License-Identifier: Apache-2.0

package up

import (
	"github.com/siderolabs/gen/xslices"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/internal/core/lists"
	"github.com/maesh-dev/ichor/internal/core/nodeops/power"
)

// lostQuorum returns how to restore etcd if it has lost its quorum, or "". The hosts can show that before the plan does.
func (s snapshot) lostQuorum() string {
	tcp := &s.controlPlane
	if power.Suspends(tcp) {
		return ""
	}

	if tcp.Status.Plan.Reason == controlplanev1.PlanEtcdQuorumLostReason && tcp.Status.ObservedGeneration == tcp.Generation {
		return tcp.Status.Plan.Message
	}

	members := xslices.Filter(s.machinesOf(manifest.Ref{Kind: kindControlPlane}), func(m *clusterv1.Machine) bool {
		return m.Status.NodeRef.IsDefined() && m.DeletionTimestamp.IsZero()
	})
	lost := xslices.Filter(members, func(m *clusterv1.Machine) bool {
		host := s.host(m.Labels[infrastructurev1.HostLabel])

		return host != nil && conditions.GetReason(host, infrastructurev1.ReadyCondition) == infrastructurev1.UnreachableReason
	})

	// Without a survivor, this computer's own network could be the cause. An operation reports its own node.
	hasSurvivor := len(lost) < len(members)
	operating := lists.Count(lost, func(m *clusterv1.Machine) bool { return s.row(m).Step != "" })
	restoring := metav1.HasAnnotation(tcp.ObjectMeta, controlplanev1.EtcdRestoreAnnotation)

	if !hasSurvivor || restoring || !etcd.LosesQuorum(len(members), len(lost)-operating) {
		return ""
	}

	return controlplane.LostQuorumMessage(s.cluster.Name, xslices.Map(lost, (*clusterv1.Machine).GetName))
}

// withoutConsequences keeps the lines that only follow from a lost quorum from giving advice, or delaying the run's end.
func (p progress) withoutConsequences() progress {
	for i := range p {
		if l := &p[i]; l.activity != done && l.activity != down && !l.operating {
			*l = line{name: l.name, step: l.step, pool: l.pool, removing: l.removing, queued: l.queued, activity: waiting}
		}
	}

	return p
}
