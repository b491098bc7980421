// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	"github.com/siderolabs/talos/pkg/machinery/config/machine"
	"github.com/siderolabs/talos/pkg/machinery/role"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const (
	// The maximum seconds for starting the simulated nodes without Kubernetes, and a cluster with real etcd members and API servers.
	maxLightNodes  = 2
	maxFullCluster = 60

	nodesPoll    = 50 * time.Millisecond
	nodesTimeout = 10 * time.Minute

	// The number of workers in the full-fidelity cluster.
	fullWorkers = 2
)

// measureNodes measures how fast simulated machines start, without a management cluster: light ones, and a cluster with
// real etcd members and API servers.
func measureNodes(ctx context.Context, s sizes) ([]result, error) {
	ctx, cancel := context.WithTimeout(ctx, nodesTimeout)
	defer cancel()

	took := make([]time.Duration, 0, s.nodeRounds)

	for range s.nodeRounds {
		light, err := startNodes(ctx, talossim.Options{}, 1, s.lightNodes-1)
		if err != nil {
			return nil, err
		}

		took = append(took, light)
	}

	full, err := startNodes(ctx, talossim.Options{Full: true}, s.fullControlPlanes, fullWorkers)
	if err != nil {
		return nil, err
	}

	return []result{
		limited(fmt.Sprintf("%d light nodes: started", s.lightNodes), median(took).Seconds(), second, maxLightNodes, fmt.Sprintf("median of %d", s.nodeRounds)),
		limited(fmt.Sprintf("%d control-plane nodes and %d workers at full fidelity: ready", s.fullControlPlanes, fullWorkers), full.Seconds(), second, maxFullCluster, ""),
	}, nil
}

// startNodes starts a cluster in a new simulation and returns the time until its nodes have booted. With full fidelity,
// the time includes bootstrapping etcd and waiting for all nodes to be ready.
func startNodes(ctx context.Context, options talossim.Options, controlPlanes, workers int) (_ time.Duration, err error) {
	world, err := talossim.New(options)
	if err != nil {
		return 0, err
	}

	defer func() { err = errors.Join(err, world.Close()) }()

	endpoint, err := world.NewEndpoint("6443")
	if err != nil {
		return 0, err
	}

	defer func() { err = errors.Join(err, endpoint.Close()) }()

	cluster, err := talossim.NewCluster("bench", endpoint.URL(), "v1.14", "v1.36.1")
	if err != nil {
		return 0, err
	}

	configs := map[machine.Type][]byte{}
	for _, kind := range []machine.Type{machine.TypeControlPlane, machine.TypeWorker} {
		if configs[kind], err = cluster.Config(kind); err != nil {
			return 0, err
		}
	}

	begin := time.Now()

	for i := range controlPlanes + workers {
		kind := machine.TypeControlPlane
		if i >= controlPlanes {
			kind = machine.TypeWorker
		}

		if _, err := world.Start(ctx, talossim.NodeOptions{Name: fmt.Sprintf("node-%d", i)}, configs[kind]); err != nil {
			return 0, err
		}
	}

	if options.Full {
		if err := bootstrap(ctx, world, cluster); err != nil {
			return 0, err
		}
	}

	return time.Since(begin), nil
}

// bootstrap bootstraps etcd on the first node and waits until all nodes are ready.
func bootstrap(ctx context.Context, world *talossim.World, cluster *talossim.Cluster) error {
	c, err := cluster.Client(ctx, world.Nodes()[0], role.Admin)
	if err != nil {
		return err
	}

	if err := errors.Join(c.Bootstrap(ctx, &machineapi.BootstrapRequest{}), c.Close()); err != nil {
		return err
	}

	waits := ""

	err = wait.PollUntilContextCancel(ctx, nodesPoll, true, func(context.Context) (bool, error) {
		waits = ""

		for _, node := range world.Nodes() {
			if failure := node.Failure(); failure != nil {
				return false, failure
			}

			if state := node.State(); state != talossim.NodeReady {
				waits = fmt.Sprintf("node %s is %s", node.Name(), state)
			}
		}

		return waits == "", nil
	})
	if err != nil {
		return fmt.Errorf("%w: %s", err, waits)
	}

	return nil
}
