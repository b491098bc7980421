// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/maesh-dev/ichor/test/framework/scale"
	"github.com/maesh-dev/ichor/test/framework/scratch"
	"github.com/maesh-dev/ichor/test/framework/site"
	"github.com/maesh-dev/ichor/test/framework/workstation"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const (
	maxIdleUpSeconds = 15
	maxUpMegabytes   = 1000

	upRounds = 3
)

// measureUp measures the CLI's up command: first creating a cluster, then running again with default flags when there is nothing to change.
func measureUp(ctx context.Context, s sizes) (_ []result, err error) {
	bin, binErr := scratch.Dir("install")
	user, userErr := workstation.New(bin)
	world, worldErr := talossim.New(talossim.Options{Kubernetes: true})

	if err := errors.Join(binErr, userErr, worldErr); err != nil {
		return nil, err
	}

	defer func() { err = errors.Join(err, world.Close(), scratch.Remove(bin), scratch.Remove(user.Home)) }()

	endpoint, err := world.NewEndpoint("6443")
	if err != nil {
		return nil, err
	}

	defer func() { err = errors.Join(err, endpoint.Close()) }()

	vip, _ := endpoint.Address()
	if err := errors.Join(os.Chmod(bin, 0o755), workstation.Install(ctx, bin), initLab(ctx, user, world, vip, s.upNodes)); err != nil {
		return nil, err
	}

	creation, err := timeUp(ctx, user, append([]string{"--yes"}, workstation.SimulatorFlags...)...)
	if err != nil {
		return nil, err
	}

	idle := make([]upRun, upRounds)
	for i := range idle {
		if idle[i], err = timeUp(ctx, user); err != nil {
			return nil, err
		}
	}

	slices.SortFunc(idle, func(a, b upRun) int { return int(a.took - b.took) })
	median := idle[upRounds/2]

	return []result{
		limited(fmt.Sprintf("up with nothing to do on %d nodes", s.upNodes), median.took.Seconds(), second, maxIdleUpSeconds, fmt.Sprint("median of ", upRounds)).noisy(),
		median.memory("peak memory of that run"),
		creation.memory("peak memory while up creates them"),
	}, nil
}

func initLab(ctx context.Context, user *workstation.Workstation, world *talossim.World, vip string, count int) (err error) {
	const controlPlanes = 3

	nodes := make([]*talossim.Node, count)

	for i := range nodes {
		options := talossim.NodeOptions{Name: fmt.Sprint("h", i), Blank: true, Metal: true, Image: "ghcr.io/siderolabs/installer:" + site.BootTalos}
		if nodes[i], err = world.Start(ctx, options, nil); err != nil {
			return err
		}
	}

	return user.Run(ctx, "init", "lab", "--vip", vip,
		"--control-plane", site.Addresses(nodes[:controlPlanes]...), "--worker", site.Addresses(nodes[controlPlanes:]...))
}

// upRun holds the duration of a run, and the highest sum of the memory of its processes.
type upRun struct {
	took time.Duration
	peak scale.Memory
}

func (r upRun) memory(name string) result {
	return limited(name, float64(r.peak.Resident)/1e6, mega, maxUpMegabytes, fmt.Sprintf("of which %d MB are pages of executables", r.peak.Program/1e6)).noisy()
}

func timeUp(ctx context.Context, user *workstation.Workstation, flags ...string) (upRun, error) {
	var (
		measured upRun
		sampler  sync.WaitGroup
	)

	sampling, stop := context.WithCancel(ctx)

	sampler.Go(func() {
		wait.Until(func() {
			var sum scale.Memory

			pids, _ := user.Processes()
			for _, pid := range pids {
				memory, _ := scale.MemoryOf(pid) // The process may have exited.
				sum.Resident, sum.Program = sum.Resident+memory.Resident, sum.Program+memory.Program
			}

			if sum.Resident > measured.peak.Resident {
				measured.peak = sum
			}
		}, 250*time.Millisecond, sampling.Done())
	})

	begin := time.Now()
	err := user.Run(ctx, append([]string{"up", "lab"}, flags...)...)
	measured.took = time.Since(begin)

	stop()
	sampler.Wait()

	if err == nil && measured.peak.Resident == 0 {
		err = errors.New("no process of up was seen")
	}

	return measured, err
}
