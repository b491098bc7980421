// SPDX-License-Identifier: Apache-2.0

package taloshostmachine

import (
	"context"

	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/controller/pause"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

func (s *scope) report(ctx context.Context) error {
	updated := s.object.DeepCopy()
	pause.SetCondition(updated, s.paused, "")

	if ready := s.readiness(); ready.Reason != "" && !s.paused {
		conditions.Set(updated, ready.Condition())
	}

	if s.link.Reason != "" {
		status := metav1.ConditionFalse
		if s.link.Reason == infrastructurev1.NodeLinkedReason {
			status = metav1.ConditionTrue
		}

		conditions.Set(updated, metav1.Condition{Type: infrastructurev1.NodeLinkedCondition, Status: status, Reason: s.link.Reason, Message: prose.Message(s.link.Message)})
	}

	if s.host != nil {
		s.describeHost(&updated.Status)
	}

	if equality.Semantic.DeepEqual(updated.Status, s.object.Status) {
		return nil
	}

	return s.client.Status().Patch(ctx, updated, objects.IfUnchanged(s.object))
}

func (s *scope) describeHost(status *infrastructurev1.TalosHostMachineStatus) {
	status.HostName = s.host.Name
	status.FailureDomain = s.host.Spec.FailureDomain

	// The control plane needs the address to find an etcd member that joined before the host was seen to start.
	if s.record.MayBeNode() {
		status.Addresses = clusterv1.MachineAddresses{{Type: clusterv1.MachineInternalIP, Address: s.host.Spec.Address}}
	}

	if s.object.Spec.ProviderID != "" {
		status.Initialization.Provisioned = new(true)
	}
}

// readiness returns the Ready status, normally copied from the host. It is empty while the host's status is stale.
func (s *scope) readiness() hosts.Status {
	if s.host == nil {
		return s.problem
	}

	ready := conditions.Get(s.host, infrastructurev1.ReadyCondition)
	if ready == nil || s.host.Status.Phase != s.record.Phase {
		return hosts.Status{}
	}

	// A reboot does not make the infrastructure unready. Cluster API reports the Node's health separately.
	if s.record.Phase == infrastructurev1.HostProvisioned && ready.Reason == infrastructurev1.UnreachableReason {
		return hosts.Status{Reason: infrastructurev1.ProvisionedReason}
	}

	return hosts.Status{Reason: ready.Reason, Message: ready.Message}
}
