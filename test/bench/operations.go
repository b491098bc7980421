// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/harness"
	"github.com/maesh-dev/ichor/test/framework/plantest"
	"github.com/maesh-dev/ichor/test/framework/scale"
	"github.com/maesh-dev/ichor/test/framework/stage"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const (
	maxSecondsPerUpgrade = 2

	operationsTimeout = 30 * time.Minute

	sysctlValue = "262145"
)

// operations is one cluster with the in-memory Kubernetes API, and the control-plane manager as a process with its default flags.
type operations struct {
	*stage.Stage

	key     client.ObjectKey
	workers []*talossim.Node
}

// withManager starts a management cluster for one measurement.
func withManager(ctx context.Context, options stage.Options, measure func(*operations) ([]result, error)) (results []result, err error) {
	if options.ControlPlaneProgram, err = harness.BuildProvider(ctx, "controlplane"); err != nil {
		return nil, err
	}

	o := &operations{key: client.ObjectKey{Namespace: metav1.NamespaceDefault, Name: "c"}}
	if o.Stage, err = stage.Start(ctx, options); err != nil {
		return nil, err
	}

	defer func() { err = errors.Join(err, o.Stop()) }()

	return measure(o)
}

// withOperations is withManager with a cluster whose workers have joined.
func withOperations(ctx context.Context, workers int, measure func(*operations) ([]result, error)) ([]result, error) {
	return withOperationsIn(ctx, stage.Options{}, workers, measure)
}

func withOperationsIn(ctx context.Context, options stage.Options, workers int, measure func(*operations) ([]result, error)) ([]result, error) {
	// The Nodes of these simulated workers have no kubelet to send heartbeats.
	options.Audit = true
	options.Machines.NodeMonitorGrace = time.Hour

	return withManager(ctx, options, func(o *operations) ([]result, error) {
		if err := o.create(ctx, clusterWith(o.key.Name, workers)...); err != nil {
			return nil, err
		}

		if err := o.awaitPlan(ctx, func(s schedule.Summary) bool { return s.UpToDate == workers+1 }); err != nil {
			return nil, err
		}

		o.workers = slices.DeleteFunc(o.Farm.World(o.key).Nodes(), (*talossim.Node).ControlPlane)
		progress("%d workers have joined", workers)

		return measure(o)
	})
}

// clusterWith returns the objects of a Cluster with one control-plane node, and with the in-memory Kubernetes API.
func clusterWith(name string, workers int) []client.Object {
	objects := []builder.Builder{builder.Cluster(name).InMemory().ControlPlane(builder.ControlPlane(name, "cp", 1))}
	for i := range workers {
		objects = append(objects, builder.Machine(name, fmt.Sprint("w", i)).Label("role", "worker"))
	}

	return builder.Objects(objects...)
}

func (o *operations) create(ctx context.Context, objects ...client.Object) error {
	for _, object := range objects {
		object.SetNamespace(o.key.Namespace)

		if err := o.Client.Create(ctx, object); err != nil {
			return err
		}
	}

	return nil
}

func (o *operations) meta() metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: o.key.Namespace, Name: o.key.Name}
}

func (o *operations) awaitPlan(ctx context.Context, done func(schedule.Summary) bool) error {
	var summary schedule.Summary

	err := wait.PollUntilContextTimeout(ctx, clusterPoll, operationsTimeout, true, func(ctx context.Context) (bool, error) {
		latest, err := plantest.ReadSummary(ctx, o.Client, &clusterv1.Cluster{ObjectMeta: o.meta()})
		if err == nil {
			summary = latest
		}

		return done(summary), err
	})
	if err != nil {
		return fmt.Errorf("wait for the plan, which is %+v: %w", summary, err)
	}

	return nil
}

// awaitWorkers returns the time until a change has reached all workers, and then waits for the last operation to end.
func (o *operations) awaitWorkers(ctx context.Context, reached func(*talossim.Node) bool) (time.Duration, error) {
	begin := time.Now()
	remaining := slices.Clone(o.workers)

	err := wait.PollUntilContextTimeout(ctx, 20*time.Millisecond, operationsTimeout, true, func(context.Context) (bool, error) {
		remaining = slices.DeleteFunc(remaining, reached)

		return len(remaining) == 0, nil
	})
	took := time.Since(begin)

	return took, errors.Join(err, o.awaitPlan(ctx, func(s schedule.Summary) bool { return s.UpToDate == s.Total }))
}

func (o *operations) sysctlPatch() []client.Object {
	return builder.Patch(o.key.Name, "sysctl", builder.Sysctl("vm.max_map_count", sysctlValue)).Role(bootstrapv1.MachineRoleWorker).Objects()
}

// upgradeWorkers returns the time until all workers run the new version.
func (o *operations) upgradeWorkers(ctx context.Context) (time.Duration, error) {
	const (
		version = "v1.14.2"
		pool    = `{"spec":{"talos":{"pools":[{"name":"workers","machineSelector":{"matchLabels":{"role":"worker"}},"version":"` + version + `"}]}}}`
	)

	if err := o.Client.Patch(ctx, &bootstrapv1.TalosClusterConfig{ObjectMeta: o.meta()}, mergePatch(pool)); err != nil {
		return 0, err
	}

	return o.awaitWorkers(ctx, func(n *talossim.Node) bool { return n.Version() == version })
}

func mergePatch(patch string) client.Patch {
	return client.RawPatch(types.MergePatchType, []byte(patch))
}

// measureOperations times an upgrade of the workers, one at a time. The result includes the time that the simulated
// nodes take, so it is an upper bound for Ichor's share.
func measureOperations(ctx context.Context, s sizes) ([]result, error) {
	return withOperations(ctx, s.workers, func(o *operations) ([]result, error) {
		before, beforeErr := scale.ProcessorTime(o.ControlPlane.PID())
		took, upgradeErr := o.upgradeWorkers(ctx)
		after, err := scale.ProcessorTime(o.ControlPlane.PID())
		count := float64(len(o.workers))

		return []result{limited(fmt.Sprintf("upgrade of %d workers, per node", len(o.workers)), took.Seconds()/count, second, maxSecondsPerUpgrade,
			fmt.Sprintf("%.2f s of the manager's CPU time", (after-before).Seconds()/count))}, errors.Join(beforeErr, upgradeErr, err)
	})
}
