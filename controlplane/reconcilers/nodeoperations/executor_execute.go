// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/annotations"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/configchange"
	"github.com/maesh-dev/ichor/internal/longhorn"
	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/internal/talos"
	"github.com/maesh-dev/ichor/internal/text/prose"
	"github.com/maesh-dev/ichor/internal/version"
	"github.com/maesh-dev/ichor/internal/workload"
)

// execute carries out a decision.
func (o *operation) execute(ctx context.Context, decision nodeops.Decision) error {
	next := decision.State

	switch decision.Action.(type) {
	case nodeops.Pull:
		return o.inBackground(ctx, next, o.pull)
	case nodeops.Install:
		return o.inBackground(ctx, next, o.install)
	case nodeops.Reboot:
		return o.inBackground(ctx, next, o.reboot)
	case nodeops.Rollback:
		return o.rollback(ctx, next)
	case nodeops.Try:
		return o.applied(ctx, next, o.nodes.Try(ctx, o.machine.Name, o.Assessment.Config, o.Timing.TryTimeout, o.once(next)))
	case nodeops.Apply:
		return o.apply(ctx, next)
	case nodeops.EvictReplicas:
		return o.inWorkload(ctx, next, o.evictReplicas)
	case nodeops.Drain:
		return o.inWorkload(ctx, next, o.evictPods)
	case nodeops.SyncManifests:
		return o.inWorkload(ctx, next, o.syncManifests)
	case nodeops.Restore:
		return o.inWorkload(ctx, next, o.restore)
	}

	if err := o.save(ctx, next); err != nil || next.Running() {
		return err
	}

	return errors.Join(o.completeUpdate(ctx), o.releaseNode(ctx))
}

// inBackground hands the operation over to a task. The caller must not use it afterwards.
func (o *operation) inBackground(ctx context.Context, next nodeops.State, call func(context.Context, nodeops.State) error) error {
	key := client.ObjectKeyFromObject(o.machine)

	o.tasks.run(ctx, key, func(ctx context.Context) error { return call(ctx, next) }, func(err error) {
		if err != nil {
			ctrl.LoggerFrom(ctx).Error(err, "Failed to run a step of the node operation; retrying", "step", o.State.Record.Step)

			return
		}

		o.executor.add(key, 0)
	})

	return nil
}

// inWorkload changes the workload cluster. A failure becomes the step's message, and the step is retried.
func (o *operation) inWorkload(ctx context.Context, next nodeops.State, change func(context.Context, client.Client) error) error {
	live, err := o.ClusterCache.GetUncachedClient(ctx, o.key)
	if err == nil {
		err = change(ctx, live)
	}

	if err != nil {
		next = o.State.Waiting("%s", messageOf(err))
	}

	return o.save(ctx, next)
}

func (o *operation) pull(ctx context.Context, next nodeops.State) error {
	work := &o.State.Record.Work
	system := map[string]bool{}

	for component, image := range work.Images {
		system[image] = component == configchange.Kubelet.String()
	}

	if work.Installer != "" {
		system[work.Installer] = true
	}

	for _, image := range slices.Sorted(maps.Keys(system)) {
		if err := o.nodes.Pull(ctx, o.machine.Name, image, system[image]); err != nil {
			return o.save(ctx, o.State.Postpone(o.Clock.Now(), o.Timing.Backoff,
				"failed to pull %s; check that the image exists and that the node has access to the registry: %s", image, messageOf(err)))
		}
	}

	if work.Component == configchange.APIServer.String() {
		if err := o.reportRemovedAPIs(ctx); err != nil {
			ctrl.LoggerFrom(ctx).Error(err, "Failed to check for the use of removed APIs")
		}
	}

	return o.save(ctx, next.At(next.Record.Step, o.Clock.Now()))
}

func (o *operation) reportRemovedAPIs(ctx context.Context) error {
	target, versionErr := version.ParseKubernetes(o.tcp.Spec.Version)
	clientset, err := o.clientset(ctx)

	if err := errors.Join(versionErr, err); err != nil {
		return err
	}

	apis, err := workload.RemovedAPIs(ctx, clientset, fmt.Sprintf("1.%d", target.Minor()))
	if len(apis) > 0 {
		o.Recorder.Eventf(o.tcp, nil, corev1.EventTypeWarning, "RemovedAPIsInUse", "Upgrade",
			"Kubernetes %s removes APIs that clients have requested; migrate those clients: %s", target, prose.Names(apis))
	}

	return err
}

func (o *operation) apply(ctx context.Context, next nodeops.State) error {
	if o.State.Record.Step != nodeops.StepTry {
		return o.applied(ctx, next, o.nodes.Apply(ctx, o.machine.Name, o.Assessment.Config))
	}

	err := o.nodes.Confirm(ctx, o.machine.Name, o.Node.Active)
	if errors.Is(err, talos.ErrUnreachable) || errors.Is(err, talos.ErrSlow) {
		harmed := o.State.Waiting("the node accepts no new connection with the new config, which Talos undoes after %s", o.Timing.TryTimeout)
		harmed.Record.Harmed = true

		return o.save(ctx, harmed)
	}

	return o.applied(ctx, next, err)
}

// applied stores the result of an apply call. After an unknown outcome, the next probe shows what the node runs.
func (o *operation) applied(ctx context.Context, next nodeops.State, err error) error {
	switch {
	case talos.Rejected(err):
		return o.save(ctx, o.State.Fail(o.Now, "failed to %s: %s", next.Record.Work.Summary, messageOf(err)))
	case err != nil:
		return err
	default:
		return o.save(ctx, next.At(next.Record.Step, o.Clock.Now()))
	}
}

func (o *operation) evictReplicas(ctx context.Context, live client.Client) error {
	return longhorn.RequestEviction(ctx, live, o.State.Record.StorageNamespace, o.machine.Status.NodeRef.Name)
}

func (o *operation) evictPods(ctx context.Context, live client.Client) error {
	switch {
	case o.drain == nil:
		return errors.New(o.Undrained)
	case o.Uncordoned:
		return workload.Cordon(ctx, live, o.drain.Node.Name)
	default:
		return o.drain.Evict(ctx, o.pending)
	}
}

func (o *operation) syncManifests(ctx context.Context, live client.Client) error {
	objects, err := o.nodes.Manifests(ctx, o.machine.Name, o.State.Record.Work.Manifests)
	if err != nil {
		return err
	}

	return workload.ApplyManifests(ctx, live, objects)
}

// restore undoes the cordon and the replica eviction, except where a deletion has taken them over.
func (o *operation) restore(ctx context.Context, live client.Client) error {
	node := o.machine.Status.NodeRef.Name

	if o.Deleting && !beforeDrain(o.machine) {
		return nil
	}

	if err := workload.Uncordon(ctx, live, node); err != nil || o.Deleting || !o.State.Record.Evicting {
		return err
	}

	return longhorn.Restore(ctx, live, o.State.Record.StorageNamespace, node)
}

// beforeDrain reports whether a hook keeps Cluster API from draining a deleted Machine.
func beforeDrain(machine *clusterv1.Machine) bool {
	return machine.Status.NodeRef.IsDefined() && annotations.HasWithPrefix(clusterv1.PreDrainDeleteHookAnnotationPrefix, machine.Annotations)
}

// releaseNode uncordons a Node whose record was removed by hand, or that a second manager cordoned late.
func (o *operation) releaseNode(ctx context.Context) error {
	node := &corev1.Node{}

	cached, err := o.ClusterCache.GetReader(ctx, o.key)
	if err != nil || o.Deleting || cached.Get(ctx, client.ObjectKey{Name: o.machine.Status.NodeRef.Name}, node) != nil ||
		node.Annotations[controlplanev1.NodeChangesAnnotation] == "" {
		return nil //nolint:nilerr // The next probe checks again.
	}

	if err := o.readState(ctx, o.APIReader); err != nil || o.Granted != "" {
		return err
	}

	live, err := o.ClusterCache.GetUncachedClient(ctx, o.key)
	if err != nil {
		return err
	}

	return workload.Uncordon(ctx, live, node.Name)
}
