// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/harness"
	"github.com/maesh-dev/ichor/test/framework/installation"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	"github.com/maesh-dev/ichor/test/framework/scale"
	"github.com/maesh-dev/ichor/test/framework/stage"
	"github.com/maesh-dev/ichor/test/sim/talossim"
	"github.com/maesh-dev/ichor/test/tools"
)

const (
	maxClaimGrowth = 15

	// hostRest is the idle period to observe, long enough for two probes of every claimed host.
	hostRest = 25 * time.Second

	claimTimeout = 10 * time.Minute
)

// claims is a management cluster for measuring host claims. Only the infrastructure manager runs, with its default intervals.
type claims struct {
	*harness.ManagementCluster

	client client.Client
	count  int
}

// measureHosts times how long N Machines take to claim N TalosHosts at once, for a small and a large N. It also counts
// idle writes.
func measureHosts(ctx context.Context, s sizes) ([]result, error) {
	small, _, err := claimHosts(ctx, s.fleet/10)
	if err != nil {
		return nil, err
	}

	large, writes, err := claimHosts(ctx, s.fleet)

	return []result{
		limited(fmt.Sprintf("claiming %d hosts against %d", s.fleet, s.fleet/10), float64(large)/float64(small), times, maxClaimGrowth,
			fmt.Sprintf("%v and %v", large.Round(time.Millisecond), small.Round(time.Millisecond))),
		limited("writes at rest", float64(writes), "", 0, fmt.Sprint("in ", hostRest)),
	}, err
}

func claimHosts(ctx context.Context, count int) (took time.Duration, writesAtRest int, err error) {
	c, components, err := startClaims(ctx, count)
	if err != nil {
		return 0, 0, err
	}

	defer func() { err = errors.Join(err, c.Stop()) }()

	world, err := talossim.New(talossim.Options{})
	if err != nil {
		return 0, 0, err
	}

	defer func() { err = errors.Join(err, world.Close()) }()

	stop, err := components.Start(ctx, c.ManagementCluster, nil)
	if err != nil {
		return 0, 0, err
	}

	defer func() { err = errors.Join(err, stop()) }()

	cluster, err := c.prepare(ctx, world)
	if err != nil {
		return 0, 0, err
	}

	start := time.Now()

	if err := c.client.Patch(ctx, cluster, mergePatch(`{"spec":{"paused":false}}`)); err != nil {
		return 0, 0, err
	}

	if err := c.awaitClaims(ctx); err != nil {
		return 0, 0, err
	}

	took = time.Since(start)
	writesAtRest, err = c.writesAtRest(ctx)

	return took, writesAtRest, err
}

func startClaims(ctx context.Context, count int) (*claims, installation.Components, error) {
	root, err := tools.RepositoryRoot()
	if err != nil {
		return nil, installation.Components{}, err
	}

	components, err := installation.Infrastructure.Read(ctx, root)
	crds, crdsErr := components.Definitions(ctx)

	if err := errors.Join(err, crdsErr); err != nil {
		return nil, components, err
	}

	components.DefaultTiming = true
	c := &claims{count: count}

	if c.ManagementCluster, err = harness.StartManagementCluster(ctx, harness.Options{CRDs: crds, Audit: true}); err != nil {
		return nil, components, err
	}

	if c.client, err = client.New(c.Config(), client.Options{Scheme: stage.NewScheme()}); err != nil {
		return nil, components, errors.Join(err, c.Stop())
	}

	return c, components, nil
}

// prepare creates the hosts, and the Machines of a paused Cluster, and waits until all hosts are available.
func (c *claims) prepare(ctx context.Context, world *talossim.World) (*clusterv1.Cluster, error) {
	cluster := &clusterv1.Cluster{ObjectMeta: metav1.ObjectMeta{Name: "c"}, Spec: clusterv1.ClusterSpec{Paused: new(true)}}
	if err := c.create(ctx, cluster); err != nil {
		return nil, err
	}

	err := scale.Each(ctx, c.count, 8, func(ctx context.Context, i int) error {
		node, err := world.Start(ctx, talossim.NodeOptions{Name: fmt.Sprint("h", i), Blank: true}, nil)
		if err != nil {
			return err
		}

		objects := builder.Machine(cluster.Name, fmt.Sprint("m", i)).On(builder.AnyHost()).Objects()
		hostMachine, machine := objects[0], objects[len(objects)-1]

		if err := errors.Join(c.create(ctx, builder.Host(node.Name(), node.Address())), c.create(ctx, machine)); err != nil {
			return err
		}

		hostMachine.SetLabels(machine.GetLabels())
		hostMachine.SetOwnerReferences([]metav1.OwnerReference{*metav1.NewControllerRef(machine, clusterv1.GroupVersion.WithKind("Machine"))})

		return c.create(ctx, hostMachine)
	})
	if err != nil {
		return nil, err
	}

	return cluster, c.awaitHosts(ctx, infrastructurev1.AvailableReason)
}

func (c *claims) create(ctx context.Context, object client.Object) error {
	object.SetNamespace(metav1.NamespaceDefault)

	return c.client.Create(ctx, object)
}

func (c *claims) awaitHosts(ctx context.Context, reason string) error {
	return wait.PollUntilContextTimeout(ctx, time.Second, claimTimeout, true, func(ctx context.Context) (bool, error) {
		list := &infrastructurev1.TalosHostList{}
		err := c.client.List(ctx, list)

		return !slices.ContainsFunc(list.Items, func(host infrastructurev1.TalosHost) bool {
			return conditions.GetReason(&host, infrastructurev1.ReadyCondition) != reason
		}), err
	})
}

// awaitClaims waits until no Machine lacks the host label.
func (c *claims) awaitClaims(ctx context.Context) error {
	unlabeled := &client.ListOptions{Limit: 1, Raw: &metav1.ListOptions{LabelSelector: "!" + infrastructurev1.HostLabel}}

	return wait.PollUntilContextTimeout(ctx, 100*time.Millisecond, claimTimeout, true, func(ctx context.Context) (bool, error) {
		list := &clusterv1.MachineList{}
		err := c.client.List(ctx, list, unlabeled)

		return len(list.Items) == 0, err
	})
}

func (c *claims) writesAtRest(ctx context.Context) (int, error) {
	if err := errors.Join(c.awaitHosts(ctx, infrastructurev1.WaitingForBootstrapDataReason), scale.Pause(ctx, 5*time.Second)); err != nil {
		return 0, err
	}

	log, err := c.FollowRequests(installation.Infrastructure.User())
	if err != nil {
		return 0, err
	}

	pauseErr := scale.Pause(ctx, hostRest)
	requests, err := log.Next()

	return len(slices.DeleteFunc(requests, func(request harness.Request) bool { return !invariants.IsWrite(request) })), errors.Join(pauseErr, err, log.Close())
}
