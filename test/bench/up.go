// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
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
	// upBaseline is the last release that starts a management cluster when there is nothing to do.
	upBaseline = "fbea7bf1"

	maxIdleUpShare = 0.25
	maxUpMegabytes = 1000

	upRounds = 3
)

// measureUp measures the CLI's up command while it creates a cluster, and with default flags when there is nothing to change.
func measureUp(ctx context.Context, s sizes) (results []result, err error) {
	bins, err := scratch.Dir("install")
	if err != nil {
		return nil, err
	}

	defer func() { err = errors.Join(err, scratch.Remove(bins)) }()

	current, baseline := filepath.Join(bins, "current"), filepath.Join(bins, upBaseline)
	if err := errors.Join(os.Chmod(bins, 0o755), workstation.Install(ctx, current), workstation.InstallRevision(ctx, upBaseline, baseline)); err != nil {
		return nil, err
	}

	err = withLab(ctx, baseline, s.upNodes, func(user *workstation.Workstation, _ upRun) (err error) {
		results, err = compareIdleUp(ctx, user, current, s.upNodes)

		return err
	})
	if err != nil {
		return nil, err
	}

	err = withLab(ctx, current, s.upNodes, func(_ *workstation.Workstation, creation upRun) error {
		results = append(results, creation.memory("peak memory while up creates them"))

		return nil
	})

	return results, err
}

// withLab creates a cluster with the CLI in bin.
func withLab(ctx context.Context, bin string, nodes int, use func(*workstation.Workstation, upRun) error) (err error) {
	user, userErr := workstation.New(bin)
	world, worldErr := talossim.New(talossim.Options{Kubernetes: true})

	if err := errors.Join(userErr, worldErr); err != nil {
		return err
	}

	defer func() { err = errors.Join(err, world.Close(), scratch.Remove(user.Home)) }()

	endpoint, err := world.NewEndpoint("6443")
	if err != nil {
		return err
	}

	defer func() { err = errors.Join(err, endpoint.Close()) }()

	vip, _ := endpoint.Address()
	if err := initLab(ctx, user, world, vip, nodes); err != nil {
		return err
	}

	creation, err := timeUp(ctx, user, append([]string{"--yes"}, workstation.SimulatorFlags...)...)
	if err != nil {
		return err
	}

	return use(user, creation)
}

// compareIdleUp alternates between the two releases. They have the same folder and nodes, and each its own copy of the baseline's state.
func compareIdleUp(ctx context.Context, old *workstation.Workstation, bin string, nodes int) ([]result, error) {
	state := filepath.Join(old.Home, "state")
	user := &workstation.Workstation{Home: old.Home, Bin: bin, Env: []string{"XDG_STATE_HOME=" + state}}

	if err := exec.CommandContext(ctx, "cp", "-a", filepath.Join(old.Home, ".local", "state"), state).Run(); err != nil {
		return nil, err
	}

	first, err := timeUp(ctx, user)
	if err != nil {
		return nil, err
	}

	runs := map[*workstation.Workstation][]upRun{}

	for range upRounds {
		for _, each := range []*workstation.Workstation{old, user} {
			run, err := timeUp(ctx, each)
			if err != nil {
				return nil, err
			}

			runs[each] = append(runs[each], run)
		}
	}

	now, before := medianRun(runs[user]), medianRun(runs[old])

	return []result{
		ratio(fmt.Sprintf("up with nothing to do on %d nodes: time", nodes), now.took.Seconds()/before.took.Seconds(), maxIdleUpShare,
			fmt.Sprintf("%.1f s, %s %.1f s; medians of %d", now.took.Seconds(), upBaseline, before.took.Seconds(), upRounds)),
		ratio("peak memory of that run", float64(now.peak.Resident)/float64(before.peak.Resident), maxIdleUpShare,
			fmt.Sprintf("%d MB, %s %d MB", now.peak.Resident/1e6, upBaseline, before.peak.Resident/1e6)),
		informational("the first run on that release's state", first.took.Seconds(), second, "it starts the management cluster"),
	}, nil
}

func medianRun(runs []upRun) upRun {
	slices.SortFunc(runs, func(a, b upRun) int { return cmp.Compare(a.took, b.took) })

	return runs[len(runs)/2]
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
