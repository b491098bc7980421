// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"time"

	"github.com/maesh-dev/ichor/test/framework/scale"
	"github.com/maesh-dev/ichor/test/framework/stage"
)

// measureIdle measures what the manager spends on a node to which nothing happens, in two sizes.
func measureIdle(ctx context.Context, s sizes) (results []result, _ error) {
	var cpu []time.Duration

	for _, workers := range []int{s.smallFleet(), s.fleet} {
		idle, err := idleUsage(ctx, workers, s.profiles)
		if err != nil {
			return nil, err
		}

		cpu = append(cpu, idle.cpu)
		results = append(results,
			informational(fmt.Sprintf("%d idle workers: milliseconds of CPU time per node and minute", workers), idle.cpu.Seconds()*1000, units, idle.String()))
	}

	return append(results, limited("idle workers: growth of the CPU time per node", float64(cpu[1])/float64(cpu[0]), times, patchGrowthGoal, "")), nil
}

// idleUsage measures one health interval, after every node has had its second poll.
func idleUsage(ctx context.Context, workers int, profiles string) (idle usage, _ error) {
	wait := func() error { return scale.Pause(ctx, healthInterval) }

	err := withFleet(ctx, stage.Options{}, workers, profiles, func(m *meter) (err error) {
		if err = wait(); err == nil {
			idle, err = m.measure(ctx, "idle", wait)
		}

		return err
	})

	return idle, err
}
