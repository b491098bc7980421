// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"

	"github.com/maesh-dev/ichor/test/framework/scale"
	"github.com/maesh-dev/ichor/test/framework/stage"
)

// measureIdle measures what the manager spends on a node to which nothing happens. It first lets every node have its second poll.
func measureIdle(ctx context.Context, s sizes) ([]result, error) {
	var idle usage

	wait := func() error { return scale.Pause(ctx, healthInterval) }

	err := withFleet(ctx, stage.Options{}, s.fleet, s.profiles, func(m *meter) (err error) {
		if err = wait(); err == nil {
			idle, err = m.measure(ctx, "idle", wait)
		}

		return err
	})

	return []result{informational(fmt.Sprintf("%d idle workers: milliseconds of CPU time per node and minute", s.fleet), idle.cpu.Seconds()*1000, units, idle.String())}, err
}
