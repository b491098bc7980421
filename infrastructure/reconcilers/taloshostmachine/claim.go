// SPDX-License-Identifier: Apache-2.0

package taloshostmachine

import (
	"context"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/infrastructure/internal/index"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/controller/watchfilter"
	"github.com/maesh-dev/ichor/internal/core/hosts"
)

// freeHosts returns the hosts that pass the watch filter and that no TalosHostMachine holds.
func (s *scope) freeHosts(ctx context.Context, watchFilter string) ([]*infrastructurev1.TalosHost, error) {
	free, err := index.Hosts(ctx, s.client, s.object.Namespace, index.ClaimedBy, index.Nobody)

	return slices.DeleteFunc(free, func(host *infrastructurev1.TalosHost) bool { return !watchfilter.Selects(watchFilter, host) }), err
}

func (s *scope) storeClaim(ctx context.Context, d hosts.BindingDecision) error {
	host := d.Claim
	claim := infrastructurev1.HostClaim{ClusterName: s.machine.Spec.ClusterName, MachineName: s.machine.Name, HostMachineName: s.object.Name}

	claimed := host.DeepCopy()
	controllerutil.AddFinalizer(claimed, infrastructurev1.Finalizer)
	delete(claimed.Annotations, infrastructurev1.SurvivorAnnotation)

	var err error

	if d.Adopt {
		err = hosts.Adopt(claimed, claim)
	} else {
		err = hosts.Claim(claimed, claim, d.ClaimPhase)
	}

	if err != nil {
		return err
	}

	if err := s.client.Patch(ctx, claimed, objects.IfUnchanged(host)); err != nil {
		return err
	}

	ctrl.LoggerFrom(ctx).Info("Claimed a host", "TalosHost", host.Name)
	s.setHost(claimed)

	return nil
}

// labelMachine writes the host's name and values at once, so that no config is rendered with only one of them.
func (s *scope) labelMachine(ctx context.Context, d hosts.BindingDecision) error {
	labeled := s.machine.DeepCopy()

	if d.HostLabel != "" {
		metav1.SetMetaDataLabel(&labeled.ObjectMeta, infrastructurev1.HostLabel, d.HostLabel)
	}

	if d.HostValues != "" {
		metav1.SetMetaDataAnnotation(&labeled.ObjectMeta, infrastructurev1.HostValuesAnnotation, d.HostValues)
	}

	return s.client.Patch(ctx, labeled, objects.IfUnchanged(s.machine))
}

func (s *scope) setHost(host *infrastructurev1.TalosHost) {
	s.host = host
	s.record, _ = hosts.RecordOf(host) // An invalid record counts as no claim.
}

func (s *scope) labeledHost() string {
	if s.machine == nil {
		return ""
	}

	return s.machine.Labels[infrastructurev1.HostLabel]
}
