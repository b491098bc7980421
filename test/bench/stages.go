// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/installation"
	"github.com/maesh-dev/ichor/test/framework/scale"
	"github.com/maesh-dev/ichor/test/framework/stage"
	"github.com/maesh-dev/ichor/test/framework/stagedfleet"
)

// maxStageGrowth allows for the noise of two runs.
const maxStageGrowth = 1.2

// maxStarting paces the set-up, which is not measured. Creating 100 clusters at once overloads an API server on two cores.
const maxStarting = 12

// measureStages measures a Talos upgrade that passes through three stages, in a fleet and in one a tenth of its size.
func measureStages(ctx context.Context, s sizes) ([]result, error) {
	var used [2]usage

	for i, size := range []int{s.staged / 10, s.staged} {
		_, err := withManager(ctx, stage.Options{Audit: true, CAPIFeatureGates: map[string]bool{"ClusterTopology": true}}, func(o *operations) (_ []result, err error) {
			used[i], err = o.upgradeInStages(ctx, size, s.profiles)

			return nil, err
		})
		if err != nil {
			return nil, err
		}
	}

	growth := fmt.Sprintf("three stages, %d to %d clusters: ", s.staged/10, s.staged)
	few, many := used[0], used[1]

	return []result{
		limited(growth+"CPU time per cluster", float64(many.cpu)/float64(few.cpu), times, maxStageGrowth, fmt.Sprintf("%v and %v", few.cpu, many.cpu)),
		limited(growth+"writes per cluster", many.writes/few.writes, times, maxStageGrowth, fmt.Sprintf("%.1f and %.1f", few.writes, many.writes)),
		informational(growth+"duration", float64(many.took)/float64(few.took), times, fmt.Sprintf("%v and %v", few.took, many.took)),
	}, nil
}

// upgradeInStages returns what the control-plane manager uses per cluster, from the edit until the last stage has finished.
func (o *operations) upgradeInStages(ctx context.Context, size int, profiles string) (usage, error) {
	const from, to = "v1.14.7", "v1.14.9"

	fleet := &stagedfleet.Fleet{
		Client: o.Client, Namespace: o.key.Namespace, Size: size, MaxStarting: maxStarting, Talos: from, Kubernetes: []string{builder.KubernetesVersion},
	}

	if err := fleet.Create(ctx); err != nil {
		return usage{}, err
	}

	if err := fleet.Await(ctx, from, operationsTimeout); err != nil {
		return usage{}, err
	}

	progress("%d clusters are up to date", size)

	reader, err := o.FollowRequests(installation.ControlPlane.User())
	if err != nil {
		return usage{}, err
	}

	if profiles != "" {
		m := &meter{operations: o, profiles: profiles}

		m.diagnostics, err = installation.NewDiagnostics(ctx, o.Client)
		if err != nil {
			return usage{}, err
		}

		profiling, stop := context.WithCancel(ctx)
		defer stop()

		go m.profile(profiling, fmt.Sprintf("stages-%d", size))
	}

	start := time.Now()
	before, beforeErr := scale.ProcessorTime(o.ControlPlane.PID())
	upgradeErr := errors.Join(fleet.SetTalos(ctx, to), fleet.Await(ctx, to, operationsTimeout))
	after, afterErr := scale.ProcessorTime(o.ControlPlane.PID())
	requests, err := reader.Next()

	used := usage{
		took: time.Since(start).Round(time.Second), cpu: ((after - before) / time.Duration(size)).Round(time.Millisecond),
		writes: float64(countWrites(requests)) / float64(size),
	}

	return used, errors.Join(beforeErr, upgradeErr, afterErr, err, reader.Close())
}
