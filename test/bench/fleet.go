// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/test/framework/harness"
	"github.com/maesh-dev/ichor/test/framework/installation"
	"github.com/maesh-dev/ichor/test/framework/scale"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const maxFleetMegabytes = 300

// measureFleet measures the manager with one large cluster, at rest and with a change pending on every worker. The
// Machines are paused and their nodes run no kubelet, so that Cluster API and the simulation fit on one host. Ichor
// polls and assesses them as usual.
func measureFleet(ctx context.Context, s sizes) ([]result, error) {
	return withOperations(ctx, 1, func(o *operations) (results []result, err error) {
		world, err := talossim.New(talossim.Options{})
		if err != nil {
			return nil, err
		}

		defer func() { err = errors.Join(err, world.Close()) }()

		if err := o.addLightWorkers(ctx, world, s.fleet, map[string]string{clusterv1.PausedAnnotation: ""}); err != nil {
			return nil, err
		}

		if results, err = o.measureRest(ctx, world); err != nil {
			return nil, err
		}

		if err := o.create(ctx, o.sysctlPatch()...); err != nil {
			return nil, err
		}

		waitErr := o.awaitPlan(ctx, func(s schedule.Summary) bool { return s.UpToDate == 2 })
		memory, err := scale.MemoryOf(o.ControlPlane.PID())

		return append(results, limited(fmt.Sprintf("%d nodes: peak memory", s.fleet), float64(memory.Peak)/megabyte, mega, maxFleetMegabytes, "")),
			errors.Join(waitErr, err)
	})
}

// measureRest counts the manager's API writes and polls during one health check interval in which nothing changes.
func (o *operations) measureRest(ctx context.Context, world *talossim.World) ([]result, error) {
	writes := func() (int, error) {
		requests, err := o.Requests(installation.ControlPlane.User())

		return countWrites(requests), err
	}

	settleErr := scale.Pause(ctx, healthInterval/4)
	writesBefore, beforeErr := writes()
	pollsBefore := countPolls(world.Nodes())
	pauseErr := scale.Pause(ctx, healthInterval)
	polls := countPolls(world.Nodes()) - pollsBefore
	nodes := len(world.Nodes()) - 1
	writesAfter, err := writes()

	return []result{
		limited(fmt.Sprintf("%d nodes at rest: writes", nodes), float64(writesAfter-writesBefore), units, 0, ""),
		limited(fmt.Sprintf("%d nodes at rest: polls per node and interval", nodes), float64(polls)/float64(nodes), units, 1, ""),
	}, errors.Join(settleErr, beforeErr, pauseErr, err)
}

func countWrites(requests []harness.Request) (count int) {
	for _, request := range requests {
		if !slices.Contains([]string{"get", "list", "watch"}, request.Verb) {
			count++
		}
	}

	return count
}
