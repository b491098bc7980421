// SPDX-License-Identifier: Apache-2.0

// Package taloshost probes TalosHosts, sends them their first config, and resets them. Package hosts makes the decisions.
package taloshost

import (
	"context"
	"sync"
	"time"

	"k8s.io/client-go/tools/events"
	"k8s.io/utils/clock"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/controller/lru"
	"github.com/maesh-dev/ichor/internal/controller/resetguard"
	"github.com/maesh-dev/ichor/internal/controller/retry"
	"github.com/maesh-dev/ichor/internal/controller/watchfilter"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// +kubebuilder:rbac:groups=infrastructure.ichor.maesh.dev,resources=taloshosts,verbs=get;list;watch;patch
// +kubebuilder:rbac:groups=infrastructure.ichor.maesh.dev,resources=taloshosts/status,verbs=patch
// +kubebuilder:rbac:groups=infrastructure.ichor.maesh.dev,resources=taloshostmachines,verbs=get;list;watch
// +kubebuilder:rbac:groups=cluster.x-k8s.io,resources=clusters;machines,verbs=get;list;watch
// +kubebuilder:rbac:groups=controlplane.ichor.maesh.dev,resources=taloscontrolplanes,verbs=get
// +kubebuilder:rbac:groups=bootstrap.ichor.maesh.dev,resources=talosclusterconfigs,verbs=list;watch
// +kubebuilder:rbac:groups=bootstrap.ichor.maesh.dev,resources=talosstorages,verbs=list
// +kubebuilder:rbac:groups="",resources=secrets,verbs=get;list;watch;delete
// +kubebuilder:rbac:groups=events.k8s.io,resources=events,verbs=create;patch

// Reconciler runs the life cycle of TalosHosts.
type Reconciler struct {
	// Client reads from the cache and writes. APIReader reads live.
	Client    client.Client
	APIReader client.Reader

	Recorder events.EventRecorder
	Talos    *talos.Pool
	Clock    clock.PassiveClock

	// WatchFilter is the value of the watch-filter label on the TalosHosts to reconcile. Empty selects all.
	WatchFilter string

	// HealthInterval is how often a ready host is probed, and PollInterval how often any other.
	HealthInterval, PollInterval time.Duration

	Timing hosts.Timing

	// ConfirmedAtAdmission is true if a webhook admits the record of an install only once the user has accepted its disks.
	ConfirmedAtAdmission bool

	// bundles caches the decoded secrets bundles by the version of their Secret.
	bundles *lru.Cache[string, *secrets.Bundle]

	// renewed holds the keys of the hosts whose bootstrap data, once it exists, has just been rendered.
	renewed sync.Map
}

// Reconcile takes the next step of one host.
func (r *Reconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	host := &infrastructurev1.TalosHost{}
	if err := r.Client.Get(ctx, request.NamespacedName, host); err != nil {
		readyGauge.DeleteLabelValues(request.Namespace, request.Name)
		r.renewed.Delete(request.NamespacedName)

		return ctrl.Result{}, client.IgnoreNotFound(err)
	}

	if !watchfilter.Selects(r.WatchFilter, host) {
		return ctrl.Result{}, nil
	}

	result, err := r.reconcile(ctx, &scope{host: host})

	return retry.OnConflict(result, client.IgnoreNotFound(err))
}

func (r *Reconciler) reconcile(ctx context.Context, s *scope) (_ ctrl.Result, err error) {
	if s.Record, err = hosts.RecordOf(s.host); err != nil {
		return ctrl.Result{}, report(ctx, r.Client, s, hosts.Status{Reason: infrastructurev1.InvalidRecordReason, Message: err.Error()})
	}

	decision, err := r.decide(ctx, s)

	switch {
	case err != nil:
		return ctrl.Result{}, err
	case s.paused:
		r.renewed.Delete(client.ObjectKeyFromObject(s.host))

		return ctrl.Result{}, report(ctx, r.Client, s, hosts.Status{})
	}

	before := s.Record

	if err := (executor{client: r.Client, live: r.APIReader, recorder: r.Recorder}).execute(ctx, s, decision); err != nil {
		return ctrl.Result{}, err
	}

	r.trackData(s, before, decision)

	result := ctrl.Result{RequeueAfter: r.PollInterval}
	if decision.Ready() {
		result.RequeueAfter = r.HealthInterval
	} else if decision.Call == hosts.DiscardData {
		result.RequeueAfter = renderDelay
	}

	return result, report(ctx, r.Client, s, decision.Status)
}

// decide returns the next step for the host. If that changes its record or resets it, decide reads the claim's objects
// again, live, and repeats the decision: a stale cache must neither reset nor free a host.
func (r *Reconciler) decide(ctx context.Context, s *scope) (_ hosts.Decision, err error) {
	if s.claimObjects, s.Claimant, err = readClaim(ctx, r.Client, r.APIReader, s); err != nil || s.paused {
		return hosts.Decision{}, err
	}

	if err := r.observeHost(ctx, s); err != nil {
		return hosts.Decision{}, err
	}

	decision := hosts.Next(s.Snapshot)
	if decision.Record == s.Record && decision.Call != hosts.Reset {
		return decision, nil
	}

	if s.claimObjects, s.Claimant, err = readClaim(ctx, r.APIReader, r.APIReader, s); err != nil {
		return hosts.Decision{}, err
	}

	err = r.observeInstall(ctx, s)

	if hosts.Next(s.Snapshot).Call == hosts.Reset {
		var age time.Duration

		s.DataAtRisk, age = resetguard.Obstacle(ctx, r.APIReader, r.APIReader, peers{r.prober(), s}, s.cluster, s.machine, s.Node.NodeName)
		s.checked = r.Clock.Now().Add(-age)
	}

	return hosts.Next(s.Snapshot), err
}

func (r *Reconciler) prober() prober {
	return prober{client: r.Client, live: r.APIReader, talos: r.Talos, clock: r.Clock, bundles: r.bundles}
}

// observeHost probes the host. An unreachable host is data, not an error.
func (r *Reconciler) observeHost(ctx context.Context, s *scope) (err error) {
	if s.Duplicate, err = duplicate(ctx, r.Client, s.host); err != nil {
		return err
	}

	s.Now = r.Clock.Now().UTC().Round(0)
	s.Name = s.host.Name
	s.Spec = s.host.Spec
	s.Timing = r.Timing
	s.Node, s.nodes = r.prober().probe(ctx, s)

	if s.UnreachableSinceRelease() {
		if s.HasSpare, err = hasSpare(ctx, r.Client, s); err != nil {
			return err
		}
	}

	return r.observeInstall(ctx, s)
}
