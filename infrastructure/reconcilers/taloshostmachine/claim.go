// SPDX-License-Identifier: Apache-2.0

package taloshostmachine

import (
	"context"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/infrastructure/index"
	"github.com/maesh-dev/ichor/internal/hosts"
)

// bind claims a host, and then labels the Machine with it. Both writes use an optimistic lock, so a host has at most one Machine, and a
// Machine at most one host. The label never changes, because the config is rendered for it.
func (s *scope) bind(ctx context.Context) error {
	if s.host == nil {
		if err := s.claim(ctx); err != nil || s.host == nil {
			return err
		}
	}

	if s.labeledHost() != "" {
		return nil
	}

	labeled := s.machine.DeepCopy()
	metav1.SetMetaDataLabel(&labeled.ObjectMeta, infrastructurev1.HostLabel, s.host.Name)

	return s.Client.Patch(ctx, labeled, unlessChanged(s.machine))
}

func (s *scope) claim(ctx context.Context) error {
	candidates, err := s.candidates(ctx)
	if err != nil {
		return err
	}

	if s.object.Spec.ProviderID != "" {
		return s.reclaim(ctx, candidates)
	}

	request := hosts.Request{HostSelection: s.object.Spec.HostSelection, FailureDomain: s.machine.Spec.FailureDomain}

	chosen, problem := request.Choose(s.machine.Name, candidates)
	if chosen == nil {
		s.problem = problem

		return nil
	}

	return s.storeClaim(ctx, chosen, infrastructurev1.HostClaimed)
}

// candidates returns the hosts that nobody holds. A Machine that already has a host label accepts only that host.
func (s *scope) candidates(ctx context.Context) ([]*infrastructurev1.TalosHost, error) {
	free, err := index.Hosts(ctx, s.Client, s.object.Namespace, index.Holder, index.Nobody)
	name := s.labeledHost()

	return slices.DeleteFunc(free, func(host *infrastructurev1.TalosHost) bool {
		filtered := s.WatchFilter != "" && host.Labels[clusterv1.WatchLabel] != s.WatchFilter

		return filtered || name != "" && name != host.Name
	}), err
}

// reclaim restores the claim of a provisioned Machine whose host has lost its record, for example to kubectl replace.
func (s *scope) reclaim(ctx context.Context, candidates []*infrastructurev1.TalosHost) error {
	for _, host := range candidates {
		record, err := hosts.RecordOf(host)
		unclaimed := err == nil && record.Phase == infrastructurev1.HostAvailable

		if unclaimed && host.Name == s.labeledHost() && host.DeletionTimestamp.IsZero() && !hosts.Paused(host) {
			return s.storeClaim(ctx, host, infrastructurev1.HostProvisioned)
		}
	}

	s.problem = hosts.Status{Reason: infrastructurev1.HostLostReason, Message: fmt.Sprintf(
		"TalosHost %s does not exist, or is not held by this Machine; restore it, or delete the Machine", s.labeledHost())}

	return nil
}

func (s *scope) storeClaim(ctx context.Context, host *infrastructurev1.TalosHost, phase infrastructurev1.HostPhase) error {
	claim := infrastructurev1.HostClaim{ClusterName: s.machine.Spec.ClusterName, MachineName: s.machine.Name, HostMachineName: s.object.Name}

	claimed := host.DeepCopy()
	controllerutil.AddFinalizer(claimed, infrastructurev1.Finalizer)

	if err := hosts.Claim(claimed, claim, phase); err != nil {
		return err
	}

	if err := s.Client.Patch(ctx, claimed, unlessChanged(host)); err != nil {
		return err
	}

	ctrl.LoggerFrom(ctx).Info("Claimed a host", "TalosHost", host.Name)
	s.hold(claimed)

	return nil
}

func (s *scope) hold(host *infrastructurev1.TalosHost) {
	s.host = host
	s.record, _ = hosts.RecordOf(host) // A host with an invalid record has no holder.
}

func (s *scope) labeledHost() string {
	if s.machine == nil {
		return ""
	}

	return s.machine.Labels[infrastructurev1.HostLabel]
}
