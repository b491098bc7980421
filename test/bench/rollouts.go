// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"

	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/test/framework/scale"
	"github.com/maesh-dev/ichor/test/framework/stage"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const (
	// The goal and the limit for a patch rollout's duration, as a multiple of the bare loop's.
	patchRatioGoal  = 2
	patchRatioLimit = 2.75

	// The goal and the limit for the growth of the manager's CPU time per node, in a cluster that is patchGrowth times as large.
	patchGrowthGoal  = 1.3
	patchGrowthLimit = 2.75
	patchGrowth      = 10

	// memoryPerWorker is the control-plane manager's shipped GOMEMLIMIT in KiB, divided by the 1,000 workers that it is meant for.
	memoryPerWorker = 410
)

// patchRollout holds the measurements of one rollout, from the moment that the first node has confirmed the patch.
type patchRollout struct {
	usage

	workers int

	// idle is what the manager uses in idlePeriod before the patch. With zero, that is not measured.
	idlePeriod time.Duration
	idle       usage

	// bare and required are the durations of bareRollout and requiredRollout.
	bare, required time.Duration
}

// measureRollouts measures rolling out a config patch to all workers: against two loops in two sizes, and in a third by itself.
func measureRollouts(ctx context.Context, s sizes) ([]result, error) {
	now := &patchRollout{workers: s.fleet}
	small := &patchRollout{workers: s.smallFleet()}
	large := &patchRollout{workers: small.workers * patchGrowth}
	small.idlePeriod = time.Duration(min(s.steadyIntervals, 1)) * healthInterval
	large.idlePeriod = small.idlePeriod
	moreMemory := fmt.Sprintf("GOMEMLIMIT=%dKiB", memoryPerWorker*max(large.workers, 1000))

	for _, run := range []struct {
		options stage.Options
		workers int
		measure func(context.Context, *meter) error
	}{
		{stage.Options{}, now.workers, now.measureWithLoops},
		{stage.Options{}, small.workers, small.measureWithLoops},
		{stage.Options{ControlPlaneEnv: []string{moreMemory}}, large.workers, large.measure},
	} {
		if err := withFleet(ctx, run.options, run.workers, s.profiles, func(m *meter) error { return run.measure(ctx, m) }); err != nil {
			return nil, err
		}
	}

	name := fmt.Sprintf("patch on %d workers: ", s.fleet)
	growth := fmt.Sprintf("patch, %d to %d workers: ", small.workers, large.workers)

	return []result{
		small.againstBareLoop(),
		now.againstBareLoop(),
		informational(name+"against the required calls", float64(now.took)/float64(now.required), times, now.required.Round(time.Millisecond).String()),
		limited(name+"peak memory", now.peakMegabytes, mega, maxFleetMegabytes, ""),
		limited(growth+"CPU time per node without idle polls", float64(large.busyCPU())/float64(small.busyCPU()), times, patchGrowthGoal,
			fmt.Sprintf("%v and %v", small.busyCPU(), large.busyCPU())).failsAbove(patchGrowthLimit),
		informational(growth+"CPU time per node", float64(large.cpu)/float64(small.cpu), times, fmt.Sprintf("%v, and %v", small.usage, large.usage)),
		limited(growth+"peak memory", large.peakMegabytes/small.peakMegabytes, times, patchGrowth,
			fmt.Sprintf("%.0f and %.0f MB", small.peakMegabytes, large.peakMegabytes)),
	}, nil
}

func (r *patchRollout) againstBareLoop() result {
	return limited(fmt.Sprintf("patch on %d workers: against the bare loop", r.workers), float64(r.took)/float64(r.bare), times, patchRatioGoal,
		fmt.Sprintf("%v against %v", r.usage, r.bare.Round(time.Millisecond))).failsAbove(patchRatioLimit)
}

// smallFleet is the second size of a part that compares two.
func (s *sizes) smallFleet() int { return s.fleet * 2 / 5 }

// busyCPU returns the CPU time per node beyond what the idle manager would have used meanwhile.
func (r *patchRollout) busyCPU() time.Duration {
	if r.idlePeriod == 0 {
		return r.cpu
	}

	return r.cpu - time.Duration(float64(r.idle.cpu)*float64(r.took)/float64(r.idle.took))
}

func (r *patchRollout) measure(ctx context.Context, m *meter) (err error) {
	if r.idlePeriod > 0 {
		if r.idle, err = m.measure(ctx, "idle", func() error { return scale.Pause(ctx, r.idlePeriod) }); err != nil {
			return err
		}
	}

	stopCanaries, err := m.runCanaries(ctx)
	if err != nil {
		return err
	}

	defer func() { err = errors.Join(err, stopCanaries()) }()

	confirmed := firstConfirmation(m.workers)

	if err := m.create(ctx, m.sysctlPatch()...); err != nil {
		return err
	}

	select {
	case <-confirmed:
	case <-time.After(operationsTimeout):
		return errors.New("no node has confirmed the patch")
	case <-ctx.Done():
		return ctx.Err()
	}

	r.usage, err = m.measure(ctx, "patch", func() error {
		return m.awaitPlan(ctx, func(s schedule.Summary) bool { return s.UpToDate == s.Total })
	})
	if err != nil {
		return err
	}

	// A config in try mode is not written to disk.
	if slices.ContainsFunc(m.workers, func(n *talossim.Node) bool { return !bytes.Contains(n.Config(), []byte(sysctlValue)) }) {
		return errors.New("the plan is up to date, but a worker lacks the patch")
	}

	return errors.Join(m.awaitTalosNodes(ctx), m.requirePassedCanary(ctx))
}

// firstConfirmation returns a channel that is closed when any node is told to keep a config.
func firstConfirmation(nodes []*talossim.Node) <-chan struct{} {
	confirmed := make(chan struct{})
	confirm := sync.OnceFunc(func() { close(confirmed) })

	for _, node := range nodes {
		node.OnCall(func(_ context.Context, _ string, request any) {
			if apply, ok := request.(*machineapi.ApplyConfigurationRequest); ok && apply.GetMode() == machineapi.ApplyConfigurationRequest_NO_REBOOT {
				confirm()
			}
		})
	}

	return confirmed
}

// measureWithLoops stops the manager after the rollout, because its reaction to the writes would slow the loops.
func (r *patchRollout) measureWithLoops(ctx context.Context, m *meter) (err error) {
	if err := r.measure(ctx, m); err != nil {
		return err
	}

	if err := m.StopControlPlane(); err != nil {
		return err
	}

	if r.bare, err = m.bareRollout(ctx); err != nil {
		return err
	}

	r.required, err = m.requiredRollout(ctx)
	progress("bare loop: %v; required calls: %v", r.bare.Round(time.Millisecond), r.required.Round(time.Millisecond))

	return err
}
