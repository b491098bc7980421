// SPDX-License-Identifier: Apache-2.0

package scope

import (
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/expiry"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/safety"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
)

var errUnreachable = errors.New("the workload cluster's API server is unreachable")

// Safety reads the facts of safety.Rules, for the scheduler and the executor alike.
type Safety struct {
	safety.Facts

	// Lease is the Cluster's. The TalosStorage of Machine names the namespace in which Longhorn is expected.
	Lease   *disruption.Lease
	Machine *clusterv1.Machine

	// NeverServed is true if no API server of the cluster has ever responded. Only FactControlPlane is read then.
	NeverServed bool

	// Live holds the facts that must not come from a cache.
	Live sets.Set[safety.Fact]

	// ControlPlanes are the nodes that FactControlPlane was read from.
	ControlPlanes map[string]talos.Node

	storages    []bootstrapv1.TalosStorage
	unavailable map[string]bool
}

// Read reads the given facts, except those that it has read recently. A failed read is no error: the fact's Reading
// says why. Before the cluster's first API server has served, only the control plane can be read.
func (r *Safety) Read(ctx context.Context, s *Scope, facts ...safety.Fact) error {
	if r.Readings == nil {
		r.Readings = safety.Readings{}
	}

	if slices.Contains(facts, safety.FactStorage) {
		list := &bootstrapv1.TalosStorageList{}
		if err := s.Client.List(ctx, list, client.InNamespace(s.Key.Namespace)); err != nil {
			return err
		}

		r.storages = list.Items
	}

	for _, reader := range readers {
		wanted := slices.Contains(facts, reader.fact) && (!r.NeverServed || reader.fact == safety.FactControlPlane)

		if wanted && !r.Current(s, reader.fact) {
			r.Readings[reader.fact] = r.run(ctx, s, reader)
		}
	}

	return nil
}

// Current reports whether a fact need not be read again. That is so once a read has been tried, even in vain, unless
// its result is too old, or came from a cache although r.Live now requires a live read.
func (r *Safety) Current(s *Scope, fact safety.Fact) bool {
	reading, tried := r.Readings[fact]
	needsLiveRead := reading.Cached && r.Live.Has(fact)
	aged := reading.State == safety.Read && expiry.Age(reading.Time, s.Clock.Now()) > expiry.Recent

	return tried && !needsLiveRead && !aged
}

// run reads one fact, and returns its Reading. If the workload cluster is unreachable, the Reading names that cause.
func (r *Safety) run(ctx context.Context, s *Scope, reader reader) safety.Reading {
	reading := safety.Reading{State: safety.Read, Time: s.Clock.Now()}

	err := reader.read(r, ctx, s, &reading)
	if err == nil {
		return reading
	}

	// The text of a network error changes from one attempt to the next, so it goes only to the log.
	if errors.Is(err, errUnreachable) || !s.workloadResponds(ctx) {
		ctrl.LoggerFrom(ctx).V(4).Info("Failed to read a fact of the safety check", "fact", reader.fact, "err", err)

		return safety.Reading{Problem: errUnreachable.Error()}
	}

	return safety.Reading{Problem: fmt.Sprintf("failed to read %s: %v", reader.fact, err)}
}

// workloadResponds reports whether the workload cluster's API server responds to a request, even if it denies that.
func (s *Scope) workloadResponds(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, KubernetesTimeout)
	defer cancel()

	live, err := s.WorkloadClient(ctx)
	if err == nil {
		err = live.List(ctx, &corev1.NodeList{}, client.Limit(1))
	}

	return err == nil || apierrors.IsForbidden(err)
}

// Storage reads the storage systems of the workload cluster.
func (s *Scope) Storage() workload.Storage {
	return workload.Storage{Management: s.Client, Clients: s.ClusterCache, Cluster: s.Key}
}

func (r *Safety) policy(s *Scope, machine *clusterv1.Machine) (storage.Policy, error) {
	governing, err := storage.Select(s.Cluster, r.storages, machine.Labels)

	return storage.PolicyOf(governing), err
}

// DisruptionOf builds the input of the safety check for work on a Machine, given the Nodes that are already disrupted.
func (r *Safety) DisruptionOf(s *Scope, machine *clusterv1.Machine, work *nodeops.Work, disrupted []string) safety.Disruption {
	spec := &s.TCP.Spec.NodeOperations
	settings := nodeops.SettingsFor(s.TCP, machine)
	policy, err := r.policy(s, machine)

	d := safety.Disruption{
		Facts: r.Facts, Machine: machine.Name, ControlPlane: util.IsControlPlaneMachine(machine), Work: work, NeverServed: r.NeverServed,
		EndpointDown: s.Memory.Verdict().EndpointDown != "",
		Budget:       safety.Budget{Limit: spec.MaxUnavailableWorkers, PoolLimit: settings.PoolMaxUnavailable, Pool: settings.Pool, Unavailable: r.unavailable[machine.Name]},
		Request: storage.Request{
			Node: s.NodeName(machine), Disrupted: disrupted, Policy: policy, AllowDowntime: ptr.Deref(spec.AllowDowntime, false),
		}.WithAnnotations(machine.Annotations),
	}

	if err != nil && d.Longhorn != nil { // without its storage policy, Longhorn cannot be checked
		d.Longhorn = longhorn.Unreadable(err)
		d.Storage = append(storage.Systems{d.Longhorn}, d.Storage...)
	}

	return d
}
