// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"time"

	"github.com/maesh-dev/ichor/test/framework/scale"
	"github.com/maesh-dev/ichor/test/framework/stage"
)

// idleShare is the size of the smaller cluster, as a share of the larger.
const idleShare = 0.4

// measureIdle measures what the manager spends on a node to which nothing happens, in two sizes.
func measureIdle(ctx context.Context, s sizes) (results []result, _ error) {
	var cpu []time.Duration

	for _, workers := range []int{int(float64(s.fleet) * idleShare), s.fleet} {
		idle, connections, err := idleUsage(ctx, workers, s.profiles)
		if err != nil {
			return nil, err
		}

		name := fmt.Sprintf("%d idle workers: ", workers)
		cpu = append(cpu, idle.cpu)
		results = append(results,
			informational(name+"milliseconds of CPU time per node and minute", idle.cpu.Seconds()*1000, units, idle.String()),
			limited(name+"new connections in that minute", float64(connections), units, 0, ""),
			limited(name+"peak memory", idle.peakMegabytes, mega, maxFleetMegabytes, ""),
		)
	}

	return append(results, limited("idle workers: growth of the CPU time per node", float64(cpu[1])/float64(cpu[0]), times, patchGrowthGoal, "")), nil
}

// idleUsage measures one health interval, after every node has had its second poll.
func idleUsage(ctx context.Context, workers int, profiles string) (idle usage, connections int, _ error) {
	wait := func() error { return scale.Pause(ctx, healthInterval) }

	err := withFleet(ctx, stage.Options{}, workers, profiles, func(m *meter) (err error) {
		if err := wait(); err != nil {
			return err
		}

		before := countCalls(m.workers, greeting)
		idle, err = m.measure(ctx, "idle", wait)
		connections = countCalls(m.workers, greeting) - before

		return err
	})

	return idle, connections, err
}
