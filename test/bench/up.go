// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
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
	// The limits for a run with nothing to do are a quarter of what it takes to start the management cluster on the
	// machine of docs/performance.md.
	maxIdleUpSeconds   = 3.25
	maxIdleUpMegabytes = 240

	maxUpMegabytes = 1000

	upRounds = 3
)

// measureUp measures the CLI's up command while it creates a cluster, and with default flags when there is nothing to change.
func measureUp(ctx context.Context, s sizes) (_ []result, err error) {
	bin, err := scratch.Dir("install")
	if err != nil {
		return nil, err
	}

	defer func() { err = errors.Join(err, scratch.Remove(bin)) }()

	if err := errors.Join(os.Chmod(bin, 0o755), workstation.Install(ctx, bin)); err != nil {
		return nil, err
	}

	user, userErr := workstation.New(bin)
	world, worldErr := talossim.New(talossim.Options{Kubernetes: true})

	if err := errors.Join(userErr, worldErr); err != nil {
		return nil, err
	}

	defer func() { err = errors.Join(err, world.Close(), scratch.Remove(user.Home)) }()

	endpoint, err := world.NewEndpoint("6443")
	if err != nil {
		return nil, err
	}

	defer func() { err = errors.Join(err, endpoint.Close()) }()

	vip, _ := endpoint.Address()
	if err := initLab(ctx, user, world, vip, s.upNodes); err != nil {
		return nil, err
	}

	creation, err := timeUp(ctx, user, append([]string{"--yes"}, workstation.SimulatorFlags...)...)
	if err != nil {
		return nil, err
	}

	idle, err := medianIdleUp(ctx, user)
	if err != nil {
		return nil, err
	}

	name := fmt.Sprintf("up on %d nodes", s.upNodes)

	return []result{
		limited(name+", nothing to do: time", idle.took.Seconds(), second, maxIdleUpSeconds, fmt.Sprint("median of ", upRounds)),
		idle.memory(name+", nothing to do: peak memory", maxIdleUpMegabytes),
		creation.memory(name+", creation: peak memory", maxUpMegabytes).noisy(),
	}, nil
}

// medianIdleUp does not count the first run, which may still start the management cluster.
func medianIdleUp(ctx context.Context, user *workstation.Workstation) (_ upRun, err error) {
	runs := make([]upRun, 1+upRounds)
	for i := range runs {
		if runs[i], err = timeUp(ctx, user); err != nil {
			return upRun{}, err
		}
	}

	runs = runs[1:]
	slices.SortFunc(runs, func(a, b upRun) int { return cmp.Compare(a.took, b.took) })

	return runs[len(runs)/2], nil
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

func (r upRun) memory(name string, limit float64) result {
	return limited(name, float64(r.peak.Resident)/1e6, mega, limit, fmt.Sprintf("of which %d MB are pages of executables", r.peak.Program/1e6))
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
				sum.Resident = sum.Resident + memory.Resident
				sum.Program = sum.Program + memory.Program
			}

			if sum.Resident > measured.peak.Resident {
				measured.peak = sum
			}
		}, 100*time.Millisecond, sampling.Done())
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
