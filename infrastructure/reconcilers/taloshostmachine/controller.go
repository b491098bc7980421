// SPDX-License-Identifier: Apache-2.0

// Package taloshostmachine claims and reports each Machine's TalosHost, and links its Node. It never contacts a host.
package taloshostmachine

import (
	"context"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/infrastructure/internal/index"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/controller/retry"
	"github.com/maesh-dev/ichor/internal/controller/watchfilter"
	"github.com/maesh-dev/ichor/internal/core/hosts"
)

// +kubebuilder:rbac:groups=infrastructure.ichor.maesh.dev,resources=taloshosts;taloshostmachines,verbs=list;watch;patch
// +kubebuilder:rbac:groups=infrastructure.ichor.maesh.dev,resources=taloshostmachines/status,verbs=patch
// +kubebuilder:rbac:groups=cluster.x-k8s.io,resources=machines,verbs=list;watch;patch
// +kubebuilder:rbac:groups=cluster.x-k8s.io,resources=clusters,verbs=list;watch
// +kubebuilder:rbac:groups="",resources=secrets,verbs=get

// Reconciler binds TalosHostMachines to TalosHosts.
type Reconciler struct {
	// Client reads from the cache and writes. APIReader reads live.
	Client    client.Client
	APIReader client.Reader

	// WatchFilter is the value of the watch-filter label on the TalosHostMachines to reconcile. Empty selects all.
	WatchFilter string

	// PollInterval is how often a Node is looked for.
	PollInterval time.Duration
}

// scope is one TalosHostMachine during one reconcile.
type scope struct {
	client client.Client
	live   client.Reader

	object *infrastructurev1.TalosHostMachine

	// machine is nil while no Machine owns the object.
	machine *clusterv1.Machine
	paused  bool

	// host is nil unless the object holds one. It must not be modified.
	host   *infrastructurev1.TalosHost
	record hosts.Record

	// problem is why there is no host, and link the state of the Node.
	problem, link hosts.Status
}

// Reconcile takes the next step of one TalosHostMachine.
func (r *Reconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	s := &scope{client: r.Client, live: r.APIReader, object: &infrastructurev1.TalosHostMachine{}}
	if err := r.Client.Get(ctx, request.NamespacedName, s.object); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}

	if !watchfilter.Selects(r.WatchFilter, s.object) {
		return ctrl.Result{}, nil
	}

	err := s.observe(ctx)
	if err == nil && !s.paused {
		err = s.act(ctx, r.WatchFilter)
	}

	if err == nil {
		err = s.report(ctx)
	}

	var result ctrl.Result
	if s.link.Reason != "" && s.link.Reason != infrastructurev1.NodeLinkedReason {
		result.RequeueAfter = r.PollInterval
	}

	return retry.OnConflict(result, client.IgnoreNotFound(err))
}

func (s *scope) observe(ctx context.Context) (err error) {
	if s.machine, err = util.GetOwnerMachine(ctx, s.client, s.object.ObjectMeta); client.IgnoreNotFound(err) != nil {
		return err
	}

	cluster := &clusterv1.Cluster{}
	if err := s.client.Get(ctx, s.key(s.object.Labels[clusterv1.ClusterNameLabel]), cluster); client.IgnoreNotFound(err) != nil {
		return err
	}

	s.paused = hosts.Paused(s.object) || ptr.Deref(cluster.Spec.Paused, false)

	claimed, err := index.Hosts(ctx, s.client, s.object.Namespace, index.ClaimedBy, s.object.Name)

	// A race can leave two hosts claimed. Use the one in the Machine's label; the other frees itself.
	for _, host := range claimed {
		if name := s.labeledHost(); name == "" || name == host.Name {
			s.setHost(host)
		}
	}

	return err
}

// act reads the free hosts if the TalosHostMachine needs one, and executes the decision.
func (s *scope) act(ctx context.Context, watchFilter string) (err error) {
	binding := hosts.Binding{HostMachine: s.object, Machine: s.machine, Host: s.host, Phase: s.record.Phase}

	if binding.NeedsHost() {
		if binding.Free, err = s.freeHosts(ctx, watchFilter); err != nil {
			return err
		}
	}

	return s.execute(ctx, hosts.Bind(binding))
}

// execute claims a host before it labels the Machine. Both writes use an optimistic lock, so a host has at most one
// Machine, and a Machine at most one host.
func (s *scope) execute(ctx context.Context, d hosts.BindingDecision) error {
	s.problem = d.Problem

	// The Machine's deletion must not depend on the workload cluster, so a failure only leaves the Node behind.
	if d.DeleteNode {
		if err := s.deleteNode(ctx); client.IgnoreNotFound(err) != nil {
			ctrl.LoggerFrom(ctx).Error(err, "Failed to delete the Node; if it exists, delete it with kubectl", "TalosHost", s.labeledHost())
		}
	}

	if err := s.updateFinalizer(ctx, d); err != nil {
		return err
	}

	if d.Claim != nil {
		if err := s.storeClaim(ctx, d); err != nil {
			return err
		}
	}

	if d.HostLabel != "" || d.HostValues != "" {
		if err := s.labelMachine(ctx, d); err != nil {
			return err
		}
	}

	if !d.LinkNode {
		return nil
	}

	providerID := s.linkNode(ctx)

	return s.patch(ctx, func(m *infrastructurev1.TalosHostMachine) { m.Spec.ProviderID = providerID })
}

func (s *scope) updateFinalizer(ctx context.Context, d hosts.BindingDecision) error {
	return s.patch(ctx, func(m *infrastructurev1.TalosHostMachine) {
		switch {
		case d.AddFinalizer:
			controllerutil.AddFinalizer(m, infrastructurev1.Finalizer)
		case d.RemoveFinalizer:
			controllerutil.RemoveFinalizer(m, infrastructurev1.Finalizer)
		}
	})
}

// patch applies change to the TalosHostMachine, and writes it if anything changed.
func (s *scope) patch(ctx context.Context, change func(*infrastructurev1.TalosHostMachine)) error {
	changed := s.object.DeepCopy()
	change(changed)

	if equality.Semantic.DeepEqual(changed, s.object) {
		return nil
	}

	err := s.client.Patch(ctx, changed, objects.IfUnchanged(s.object))
	if err == nil {
		s.object = changed
	}

	return err
}

func (s *scope) key(name string) client.ObjectKey {
	return client.ObjectKey{Namespace: s.object.Namespace, Name: name}
}
