// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/maesh-dev/ichor/test/framework/installation"
	"github.com/maesh-dev/ichor/test/framework/scale"
)

// meter measures what the control-plane manager spends on a rollout.
type meter struct {
	*operations

	diagnostics *installation.Diagnostics

	// profiles is the directory for CPU profiles. Empty disables them.
	profiles string
}

// usage is the cost of a rollout. The CPU time and the writes to the management cluster are the manager's, per worker.
type usage struct {
	took, cpu time.Duration
	writes    float64
}

func (u usage) String() string { return fmt.Sprintf("%v of CPU time, %.1f writes", u.cpu, u.writes) }

func (m *meter) measure(ctx context.Context, name string, rollout func() error) (usage, error) {
	reader, err := m.FollowRequests(installation.ControlPlane.User())
	if err != nil {
		return usage{}, err
	}

	if m.profiles != "" {
		profiling, stop := context.WithCancel(ctx)
		defer stop()

		go m.profile(profiling, name)
	}

	start := time.Now()
	before, beforeErr := scale.ProcessorTime(m.ControlPlane.PID())
	rolloutErr := rollout()
	after, afterErr := scale.ProcessorTime(m.ControlPlane.PID())
	took := time.Since(start)
	requests, err := reader.Next()

	used := usage{
		took:   took,
		cpu:    ((after - before) / time.Duration(len(m.workers))).Round(time.Millisecond / 10),
		writes: float64(countWrites(requests)) / float64(len(m.workers)),
	}
	progress("%s of %d workers: %v; per node: %v", name, len(m.workers), took.Round(time.Millisecond), used)

	return used, errors.Join(beforeErr, rolloutErr, afterErr, err, reader.Close())
}

// profile writes consecutive CPU profiles until ctx ends. go tool pprof merges them.
func (m *meter) profile(ctx context.Context, name string) {
	manager := m.ControlPlane

	for i := 0; ; i++ {
		content, err := m.diagnostics.Get(ctx, manager, "/debug/pprof/profile?seconds=2")
		if err == nil {
			err = os.WriteFile(filepath.Join(m.profiles, fmt.Sprintf("%s-%d-%03d.pprof", name, len(m.workers), i)), content, 0o600)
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
