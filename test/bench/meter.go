// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/lists"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/test/framework/installation"
	"github.com/maesh-dev/ichor/test/framework/plantest"
	"github.com/maesh-dev/ichor/test/framework/scale"
	"github.com/maesh-dev/ichor/test/framework/stage"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// meter measures what the control-plane manager spends on a rollout.
type meter struct {
	*operations

	diagnostics *installation.Diagnostics

	// profiles is the directory for CPU profiles. Empty disables them.
	profiles string
}

// withFleet runs a measurement in a cluster with that many workers, all but one of which are light.
func withFleet(ctx context.Context, options stage.Options, workers int, profiles string, measure func(*meter) error) error {
	_, err := withOperationsIn(ctx, options, 1, func(o *operations) (_ []result, err error) {
		world, err := talossim.New(talossim.Options{})
		if err != nil {
			return nil, err
		}

		defer func() { err = errors.Join(err, world.Close()) }()

		m := &meter{operations: o, profiles: profiles}
		if m.diagnostics, err = installation.NewDiagnostics(ctx, o.Client); err != nil {
			return nil, err
		}

		if err := errors.Join(o.IdleCAPICore(ctx), o.addLightWorkers(ctx, world, workers-1, nil)); err != nil {
			return nil, err
		}

		if err := m.awaitTalosNodes(ctx); err != nil {
			return nil, err
		}

		return nil, measure(m)
	})

	return err
}

// awaitTalosNodes waits until all TalosNodes are up to date. In a large cluster, they follow the summary.
func (m *meter) awaitTalosNodes(ctx context.Context) error {
	began := time.Now()

	defer func() { progress("the TalosNodes have caught up after %v", time.Since(began).Round(time.Second)) }()

	return wait.PollUntilContextTimeout(ctx, time.Second, operationsTimeout, true, func(ctx context.Context) (bool, error) {
		plan, err := plantest.Read(ctx, m.Client, &clusterv1.Cluster{ObjectMeta: m.meta()})

		return lists.Count(plan.Nodes, func(row schedule.Row) bool { return row.Reason == controlplanev1.PlanUpToDateReason }) == plan.Total, err
	})
}

// usage is the cost of a rollout.
type usage struct {
	took time.Duration

	// cpu, the requests to the management cluster and the polls of the nodes are the manager's, per worker.
	cpu                  time.Duration
	writes, reads, polls float64

	// peakMegabytes is the manager's peak RSS since its start.
	peakMegabytes float64
}

func (u usage) String() string {
	return fmt.Sprintf("%v (per node: %v of CPU time, %.1f writes, %.1f live reads, %.1f polls)", u.took.Round(time.Millisecond), u.cpu, u.writes, u.reads, u.polls)
}

// countPolls counts the calls with which each poll begins.
func countPolls(nodes []*talossim.Node) (total int) {
	for _, node := range nodes {
		total += node.CallCount("Version")
	}

	return total
}

func (m *meter) measure(ctx context.Context, name string, rollout func() error) (usage, error) {
	reader, err := m.FollowRequests(installation.ControlPlane.User())
	if err != nil {
		return usage{}, err
	}

	if m.profiles != "" {
		profiling, stop := context.WithCancel(ctx)
		defer stop()

		go m.profile(profiling, fmt.Sprintf("%s-%d", name, len(m.workers)))
	}

	pollsBefore := countPolls(m.workers)
	start := time.Now()
	before, beforeErr := scale.ProcessorTime(m.ControlPlane.PID())
	rolloutErr := rollout()
	after, afterErr := scale.ProcessorTime(m.ControlPlane.PID())
	took := time.Since(start)
	polls := countPolls(m.workers) - pollsBefore
	requests, err := reader.Next()
	memory, memoryErr := scale.MemoryOf(m.ControlPlane.PID())

	perWorker := func(count int) float64 { return float64(count) / float64(len(m.workers)) }
	writes := countWrites(requests)
	used := usage{
		took: took, cpu: ((after - before) / time.Duration(len(m.workers))).Round(time.Millisecond / 10),
		writes: perWorker(writes), reads: perWorker(len(requests) - writes), polls: perWorker(polls), peakMegabytes: float64(memory.Peak) / megabyte,
	}
	progress("%s of %d workers: %v", name, len(m.workers), used)

	return used, errors.Join(beforeErr, rolloutErr, afterErr, err, memoryErr, reader.Close())
}

// profile writes consecutive CPU profiles until ctx ends. go tool pprof merges them.
func (m *meter) profile(ctx context.Context, name string) {
	manager := m.ControlPlane

	for i := 0; ; i++ {
		content, err := m.diagnostics.Get(ctx, manager, "/debug/pprof/profile?seconds=2")
		if err == nil {
			err = os.WriteFile(filepath.Join(m.profiles, fmt.Sprintf("%s-%03d.pprof", name, i)), content, 0o600)
		}

		if ctx.Err() != nil {
			return
		}

		if err != nil {
			progress("failed to write a CPU profile: %v", err)

			return
		}
	}
}
