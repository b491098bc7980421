// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/harness"
	"github.com/maesh-dev/ichor/test/framework/installation"
	"github.com/maesh-dev/ichor/test/framework/scale"
	"github.com/maesh-dev/ichor/test/framework/stage"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const maxFleetMegabytes = 300

// measureFleet measures the manager with one large cluster, at rest and with a change pending on every worker. The Machines are
// paused and their nodes run no kubelet, so that Cluster API and the simulation fit on one host. Ichor probes and assesses them as usual.
func measureFleet(ctx context.Context, s sizes) ([]result, error) {
	return withOperations(ctx, 1, func(o *operations) (results []result, err error) {
		world, err := talossim.New(talossim.Options{})
		if err != nil {
			return nil, err
		}

		defer func() { err = errors.Join(err, world.Close()) }()

		if err := o.addPausedWorkers(ctx, world, s.fleet); err != nil {
			return nil, err
		}

		if results, err = o.measureRest(ctx, world); err != nil {
			return nil, err
		}

		if err := o.create(ctx, o.sysctlPatch()...); err != nil {
			return nil, err
		}

		waitErr := o.awaitPlan(ctx, func(s nodeops.Summary) bool { return s.UpToDate == 2 })
		memory, err := scale.MemoryOf(o.ControlPlane.PID())

		return append(results, limited(fmt.Sprintf("%d nodes: peak memory", s.fleet), float64(memory.Peak)/megabyte, mega, maxFleetMegabytes, "")),
			errors.Join(waitErr, err)
	})
}

func (o *operations) addPausedWorkers(ctx context.Context, world *talossim.World, count int) error {
	// A worker needs a control-plane node in its network to sign its certificate.
	nodes := o.Farm.World(o.key).Nodes()
	_, startErr := world.Start(ctx, talossim.NodeOptions{Name: "signer"}, nodes[slices.IndexFunc(nodes, (*talossim.Node).ControlPlane)].Config())

	workload, err := stage.Kubernetes(ctx, o.Client, o.key)
	if err := errors.Join(startErr, err); err != nil {
		return err
	}

	var group errgroup.Group

	group.SetLimit(nodeops.MaxLightOperations)

	for i := range count {
		group.Go(func() error { return o.addPausedWorker(ctx, world, workload, fmt.Sprint("paused", i)) })
	}

	if err := group.Wait(); err != nil {
		return err
	}

	progress("%d paused workers exist", count)

	return o.awaitPlan(ctx, func(s nodeops.Summary) bool { return s.UpToDate == count+2 })
}

func (o *operations) addPausedWorker(ctx context.Context, world *talossim.World, workload client.Client, name string) error {
	config := bytes.Replace(o.workers[0].Config(), []byte("hostname: "+o.workers[0].Name()), []byte("hostname: "+name), 1)

	node, err := world.Start(ctx, talossim.NodeOptions{Name: name}, config)
	if err != nil {
		return err
	}

	for _, object := range builder.Machine(o.key.Name, name).Objects() {
		var status string

		switch object.(type) {
		case *clusterv1.Machine:
			status = fmt.Sprintf(`{"status":{"nodeRef":{"name":%q},"addresses":[{"type":"InternalIP","address":%q}]}}`, name, node.Address())
		case *bootstrapv1.TalosConfig:
			status = `{"status":{"configContract":"v1.14"}}`
		default:
			continue
		}

		object.SetAnnotations(map[string]string{clusterv1.PausedAnnotation: ""})

		if err := errors.Join(o.create(ctx, object), o.Client.Status().Patch(ctx, object, client.RawPatch(types.MergePatchType, []byte(status)))); err != nil {
			return err
		}
	}

	return workload.Create(ctx, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}})
}

// measureRest counts writes and probes during one health interval.
func (o *operations) measureRest(ctx context.Context, world *talossim.World) ([]result, error) {
	probes := func() (total int) {
		for _, node := range world.Nodes() {
			total += node.CallCount("Version")
		}

		return total
	}
	writes := func() (int, error) {
		requests, err := o.Requests(installation.ControlPlane.User())

		return len(slices.DeleteFunc(requests, func(r harness.Request) bool { return r.Verb == "get" || r.Verb == "list" || r.Verb == "watch" })), err
	}

	settleErr := scale.Pause(ctx, healthInterval/4)
	writesBefore, beforeErr := writes()
	probesBefore := probes()
	pauseErr := scale.Pause(ctx, healthInterval)
	probed, nodes := probes()-probesBefore, len(world.Nodes())-1
	writesAfter, err := writes()

	return []result{
		limited(fmt.Sprintf("%d nodes at rest: writes", nodes), float64(writesAfter-writesBefore), units, 0, ""),
		limited(fmt.Sprintf("%d nodes at rest: probes per node and interval", nodes), float64(probed)/float64(nodes), units, 1, ""),
	}, errors.Join(settleErr, beforeErr, pauseErr, err)
}
