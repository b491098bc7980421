// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/nodeops/schedule"
	"github.com/maesh-dev/ichor/test/framework/installation"
	"github.com/maesh-dev/ichor/test/framework/scale"
	"github.com/maesh-dev/ichor/test/framework/stage"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const (
	// The goal and the limit for a patch rollout's duration, as a multiple of the baseline's. The rollout currently misses the goal;
	// docs/performance.md has the causes.
	patchRatioGoal  = 2
	patchRatioLimit = 4

	maxUpgradeGrowth = 1.5
)

// rollouts holds the measurements of the patch rollout and the upgrade of one cluster.
type rollouts struct {
	workers int

	// patch is the duration of the patch rollout, from the moment that the first node has confirmed the patch. bare is the duration of the
	// baseline, bareRollout.
	patch, bare   time.Duration
	patchUsage    usage
	upgradeUsage  usage
	peakMegabytes float64
}

// measureRollouts measures rolling out a config patch and a Talos upgrade to all workers, in a large cluster and in one a tenth of its
// size.
func measureRollouts(ctx context.Context, s sizes) ([]result, error) {
	small, err := runRollouts(ctx, s.fleet/10, s.profiles)
	if err != nil {
		return nil, err
	}

	large, err := runRollouts(ctx, s.fleet, s.profiles)
	if err != nil {
		return nil, err
	}

	growth := fmt.Sprintf("upgrade, %d to %d workers: ", small.workers, large.workers)
	before, after := small.upgradeUsage, large.upgradeUsage

	return []result{
		informational(fmt.Sprintf("patch on %d workers", small.workers), small.patchRatio(), times, small.patchNote()),
		limited(fmt.Sprintf("patch on %d workers", large.workers), large.patchRatio(), times, patchRatioGoal, large.patchNote()).failsAbove(patchRatioLimit),
		informational(fmt.Sprintf("patch on %d workers, after the first node", large.workers), large.patch.Seconds(), second, ""),
		limited(growth+"CPU time per node", float64(after.cpu)/float64(before.cpu), times, maxUpgradeGrowth,
			fmt.Sprintf("%v and %v", before.cpu, after.cpu)),
		limited(growth+"writes per node", after.writes/before.writes, times, maxUpgradeGrowth,
			fmt.Sprintf("%.1f and %.1f", before.writes, after.writes)),
		limited(fmt.Sprintf("rollouts on %d workers: peak memory", large.workers), large.peakMegabytes, mega, maxFleetMegabytes, ""),
	}, nil
}

func (r *rollouts) patchRatio() float64 { return float64(r.patch) / float64(r.bare) }

func (r *rollouts) patchNote() string {
	return fmt.Sprintf("%v, bare loop %v; per node: %v", r.patch.Round(time.Millisecond), r.bare.Round(time.Millisecond), r.patchUsage)
}

func runRollouts(ctx context.Context, workers int, profiles string) (*rollouts, error) {
	r := &rollouts{workers: workers}

	_, err := withOperations(ctx, 1, func(o *operations) (_ []result, err error) {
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

		if err := r.measurePatch(ctx, m); err != nil {
			return nil, err
		}

		return nil, r.measureUpgrade(ctx, m)
	})

	return r, err
}

func (r *rollouts) measurePatch(ctx context.Context, m *meter) error {
	if err := m.create(ctx, m.sysctlPatch()...); err != nil {
		return err
	}

	// A node has confirmed the patch once its stored config has the value, because a config in try mode is not written to disk.
	confirmed := func(n *talossim.Node) bool { return bytes.Contains(n.Config(), []byte(sysctlValue)) }

	err := wait.PollUntilContextTimeout(ctx, bootPoll, operationsTimeout, true, func(context.Context) (bool, error) {
		return slices.ContainsFunc(m.workers, confirmed), nil
	})
	if err != nil {
		return fmt.Errorf("wait for the first node to pass: %w", err)
	}

	r.patchUsage, err = m.measure(ctx, "patch", func() error {
		return m.awaitPlan(ctx, func(s schedule.Summary) bool { return s.UpToDate == s.Total })
	})
	if err != nil {
		return err
	}

	if slices.ContainsFunc(m.workers, func(n *talossim.Node) bool { return !confirmed(n) }) {
		return errors.New("the plan is up to date, but a worker lacks the patch")
	}

	r.patch = r.patchUsage.took
	if err := errors.Join(r.recordPeak(m), m.StopControlPlane()); err != nil {
		return err
	}

	if r.bare, err = m.bareRollout(ctx); err != nil {
		return err
	}

	progress("patch: %s", r.patchNote())

	return m.restartManager(ctx)
}

// restartManager starts the manager, and waits until it has probed all workers.
func (o *operations) restartManager(ctx context.Context) error {
	probes := map[*talossim.Node]int{}
	for _, node := range o.workers {
		probes[node] = node.CallCount("Version")
	}

	if err := o.StartControlPlane(ctx); err != nil {
		return err
	}

	_, err := o.awaitWorkers(ctx, func(n *talossim.Node) bool { return n.CallCount("Version") > probes[n] })

	return errors.Join(err, scale.Pause(ctx, 2*time.Second))
}

func (r *rollouts) measureUpgrade(ctx context.Context, m *meter) error {
	controlPlane := &controlplanev1.TalosControlPlane{ObjectMeta: metav1.ObjectMeta{Namespace: m.key.Namespace, Name: "cp"}}
	budgetErr := m.Client.Patch(ctx, controlPlane, mergePatch(`{"spec":{"nodeOperations":{"maxUnavailableWorkers":"10%"}}}`))

	workload, err := stage.Kubernetes(ctx, m.Client, m.key)
	if err := errors.Join(budgetErr, err); err != nil {
		return err
	}

	group, ctx := errgroup.WithContext(ctx)
	upgrading, stop := context.WithCancel(ctx)

	// Skip the first worker, whose own kubelet reports its boots.
	group.Go(func() error { return reportBoots(upgrading, workload, m.workers[1:]) })
	group.Go(func() (err error) {
		defer stop()

		r.upgradeUsage, err = m.measure(ctx, "upgrade", func() error {
			_, err := m.upgradeWorkers(ctx)

			return err
		})

		return err
	})

	return errors.Join(group.Wait(), r.recordPeak(m))
}

func (r *rollouts) recordPeak(m *meter) error {
	memory, err := scale.MemoryOf(m.ControlPlane.PID())
	r.peakMegabytes = max(r.peakMegabytes, float64(memory.Peak)/megabyte)

	return err
}
