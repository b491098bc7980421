// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/maesh-dev/ichor/test/framework/harness"
	"github.com/maesh-dev/ichor/test/framework/installation"
	"github.com/maesh-dev/ichor/test/framework/scale"
	"github.com/maesh-dev/ichor/test/framework/scratch"
)

const (
	// Each machine needs two writes: its data Secret and its TalosConfig's status.
	maxWritesPerMachine = 2

	// maxClusterWrites limits the writes that concern the whole cluster: its Secrets, and the status of the
	// TalosClusterConfig and patches.
	maxClusterWrites = 50

	// maxClusterEvents limits the Events that the manager emits per cluster.
	maxClusterEvents = 5

	// maxLoopTime limits the manager's time to render all machines, as a multiple of the time that the baseline, bareLoop, takes.
	maxLoopTime = 1.75

	// maxPeakMegabytes limits the manager's peak memory with 1,000 Machines.
	maxPeakMegabytes = 88

	// quiet is how long the manager must write nothing for a round to end.
	quiet = 3 * time.Second

	// warmUpQuiet takes the place of quiet before the steady state. It is longer than the manager delays the status of a patch.
	warmUpQuiet = 10 * time.Second

	// steadyPasses is how often each TalosConfig is reconciled while nothing changes.
	steadyPasses = 3

	// roundTimeout bounds a round on a busy machine.
	roundTimeout = 10 * time.Minute
)

// round holds the measurements from rendering the bootstrap data of all Machines once.
type round struct {
	// start lasts from the launch of the manager to its first write, and took from there to its last.
	start, took time.Duration

	// cpu and memory are the manager's, from its launch to the end of the round.
	cpu    time.Duration
	memory scale.Memory

	writes tally
}

// measureMachines compares the bootstrap manager with a baseline loop that only renders and writes. It needs audit logging.
func measureMachines(ctx context.Context, world *scale.World, s sizes) (_ []result, err error) {
	dir, err := scratch.Dir("managers")
	if err != nil {
		return nil, err
	}

	defer func() { err = errors.Join(err, scratch.Remove(dir)) }()

	// The kernel maps up to half as much again of an executable that the linker has just written, so the manager runs from a copy.
	linked := world.Program
	world.Program = filepath.Join(dir, "manager")

	defer func() { world.Program = linked }()

	if output, err := exec.CommandContext(ctx, "cp", linked, world.Program).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("copy %s: %w\n%s", linked, err, output)
	}

	b := &machinesBench{world: world, machines: s.machines}

	// The first round is not counted. It warms up the API server and provides the baseline loop's sample objects.
	if _, err := b.manager(ctx, "warm-up", warmUpQuiet); err != nil {
		return nil, err
	}

	steady, err := b.steady(ctx, "warm-up", s.steadyPeriod)
	if err != nil {
		return nil, err
	}

	if b.loop, err = newBareLoop(ctx, world, "warm-up"); err != nil {
		return nil, err
	}

	if err = b.rounds(ctx, s.machineRounds); err != nil {
		return nil, err
	}

	return slices.Concat(b.results(), steady), nil
}

// machinesBench accumulates the results of the rounds.
type machinesBench struct {
	world    *scale.World
	machines int
	loop     *bareLoop
	managers []round
	loops    []time.Duration
	machine  []string // the most writes for one machine in any round
	cluster  int      // the most cluster-level writes in any round
	events   int
}

// rounds measures the manager and the baseline loop n times. Every other round reverses their order.
func (b *machinesBench) rounds(ctx context.Context, n int) error {
	for i := range n {
		manager := func() error {
			measured, err := b.manager(ctx, fmt.Sprintf("manager-%d", i), quiet)
			b.managers = append(b.managers, measured)
			b.note(measured)

			return err
		}
		bare := func() error {
			took, err := b.bare(ctx, fmt.Sprintf("bare-%d", i))
			b.loops = append(b.loops, took)

			return err
		}

		steps := []func() error{manager, bare}
		if i%2 == 1 {
			slices.Reverse(steps)
		}

		for _, step := range steps {
			if err := step(); err != nil {
				return fmt.Errorf("round %d: %w", i, err)
			}
		}

		progress("round %d: manager %v; bare loop %v", i+1, b.managers[i], b.loops[i].Round(time.Millisecond))
	}

	return nil
}

// note updates the highest write and event counts seen so far with those of the measured round.
func (b *machinesBench) note(measured round) {
	if most := measured.writes.mostOfMachine(); len(most) > len(b.machine) {
		b.machine = most
	}

	b.cluster = max(b.cluster, measured.writes.others)
	b.events = max(b.events, measured.writes.events)
}

func (b *machinesBench) results() []result {
	typical := medianRound(b.managers)
	manager := typical.took
	bare := median(b.loops)
	prefix := fmt.Sprintf("%d Machines: ", b.machines)

	return []result{
		limited(prefix+"max writes per Machine", float64(len(b.machine)), units, maxWritesPerMachine, strings.Join(b.machine, ", ")),
		limited(prefix+"cluster-level writes", float64(b.cluster), units, maxClusterWrites, "cluster Secrets, TalosClusterConfig and patch status"),
		limited(prefix+"events", float64(b.events), units, maxClusterEvents, "cluster-level only; not counted as writes"),
		limited(prefix+"time", float64(manager)/float64(bare), times, maxLoopTime,
			fmt.Sprintf("%v, bare loop %v, medians of %d rounds", manager.Round(time.Millisecond), bare.Round(time.Millisecond), len(b.managers))),
		limited(prefix+"peak memory", float64(typical.memory.Peak)/1e6, mega, maxPeakMegabytes, typical.peak()),
		informational(prefix+"from the manager's launch to its first write", typical.start.Seconds(), second, fmt.Sprint("median of ", len(b.managers))),
	}
}

// medianRound returns the median of each reported figure.
func medianRound(rounds []round) round {
	return round{
		start: medianOf(rounds, func(r round) time.Duration { return r.start }),
		took:  medianOf(rounds, func(r round) time.Duration { return r.took }),
		memory: scale.Memory{
			Peak:    medianOf(rounds, func(r round) uint64 { return r.memory.Peak }),
			Program: medianOf(rounds, func(r round) uint64 { return r.memory.Program }),
		},
	}
}

func medianOf[T cmp.Ordered](rounds []round, figure func(round) T) T {
	figures := make([]T, len(rounds))
	for i, each := range rounds {
		figures[i] = figure(each)
	}

	return median(figures)
}

func (r round) peak() string {
	return fmt.Sprintf("%d MiB (%d of the executable)", r.memory.Peak>>20, r.memory.Program>>20)
}

func (r round) String() string {
	return fmt.Sprintf("%v, %v of CPU time, %s", r.took.Round(time.Millisecond), r.cpu, r.peak())
}

// manager creates a Cluster with many Machines and starts a manager to reconcile it. It measures from the first write
// to the last.
func (b *machinesBench) manager(ctx context.Context, namespace string, idle time.Duration) (measured round, err error) {
	ctx, cancel := context.WithTimeout(ctx, roundTimeout)
	defer cancel()

	if err = b.fleet(ctx, namespace); err != nil {
		return round{}, err
	}

	requests, err := b.world.FollowRequests(installation.Bootstrap.User())
	if err != nil {
		return round{}, err
	}

	defer func() { err = errors.Join(err, requests.Close()) }()

	launched := time.Now()

	process, err := b.world.StartManager(ctx, namespace, "--namespace="+namespace)
	if err != nil {
		return round{}, err
	}

	measured = round{writes: newTally(namespace)}
	if err = measured.watch(ctx, requests, b.machines, launched, idle); err != nil {
		return measured, fmt.Errorf("%s: %w", namespace, err)
	}

	var cpuErr, memoryErr error

	measured.cpu, cpuErr = scale.ProcessorTime(process.PID())
	measured.memory, memoryErr = scale.MemoryOf(process.PID())

	return measured, errors.Join(cpuErr, memoryErr, process.Stop(), checkAllReady(ctx, b.world.Admin, namespace, b.machines))
}

// fleet creates a Cluster with many Machines and TalosConfigs that no manager has reconciled yet.
func (b *machinesBench) fleet(ctx context.Context, namespace string) error {
	fleet, err := b.world.NewFleet(ctx, namespace)
	if err != nil {
		return err
	}

	return b.world.AddMachines(ctx, fleet, b.machines)
}

// watch follows the audit log until every Machine has its Secret and nothing has been written for the idle time.
func (r *round) watch(ctx context.Context, requests *harness.RequestReader, machines int, launched time.Time, idle time.Duration) error {
	var first, last time.Time

	for since := time.Now(); r.writes.secrets < machines || time.Since(since) < idle; {
		next, err := requests.Next()
		if err != nil {
			return err
		}

		for _, request := range next {
			if !r.writes.add(request) {
				continue
			}

			since = time.Now()

			if first.IsZero() || request.Received.Before(first) {
				first = request.Received
			}

			if request.Answered.After(last) {
				last = request.Answered
			}
		}

		if err = scale.Pause(ctx, 200*time.Millisecond); err != nil {
			return fmt.Errorf("%d of %d data Secrets exist: %w", r.writes.secrets, machines, err)
		}
	}

	r.start, r.took = first.Sub(launched), last.Sub(first)

	return nil
}

// bare creates a Cluster with many Machines, and times the baseline loop on it.
func (b *machinesBench) bare(ctx context.Context, namespace string) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, roundTimeout)
	defer cancel()

	if err := b.fleet(ctx, namespace); err != nil {
		return 0, err
	}

	return b.loop.run(ctx, namespace)
}

// steady counts the writes and uncached reads of a newly started manager when all TalosConfigs are already ready.
func (b *machinesBench) steady(ctx context.Context, namespace string, period time.Duration) (results []result, err error) {
	ctx, cancel := context.WithTimeout(ctx, roundTimeout)
	defer cancel()

	requests, err := b.world.FollowRequests(installation.Bootstrap.User())
	if err != nil {
		return nil, err
	}

	defer func() { err = errors.Join(err, requests.Close()) }()

	process, err := b.world.StartManager(ctx, "steady", "--namespace="+namespace, "--sync-period="+period.String())
	if err != nil {
		return nil, err
	}

	total := newTally(namespace)
	count := func() error {
		seen, err := requests.Next()

		for _, request := range seen {
			total.add(request)
		}

		return err
	}

	// Wait for the first reconcile of every TalosConfig. It may read directly from the API server, but must not write.
	if _, err = reconciled(ctx, b.world, process, b.machines); err != nil {
		return nil, err
	}

	if err = count(); err != nil {
		return nil, err
	}

	first := total.live
	total.live = nil

	reconciles, err := reconciled(ctx, b.world, process, (1+steadyPasses)*b.machines)
	if err != nil {
		return nil, err
	}

	if err = errors.Join(process.Stop(), count()); err != nil {
		return nil, err
	}

	progress("steady state: %d reconciles, live reads %v, live reads at startup %v", reconciles, total.live, first)

	note := fmt.Sprintf("%d reconciles", reconciles)

	return []result{
		limited("steady state: writes", float64(total.writes()), units, 0, note),
		limited("steady state: live reads", float64(len(total.live)), units, 0, note),
	}, nil
}

// reconciled waits for at least want TalosConfig reconciles and returns the actual count.
func reconciled(ctx context.Context, world *scale.World, process *harness.Provider, want int) (int, error) {
	for {
		ended, err := world.Reconciles(ctx, process)
		reconciles := ended["talosconfig"]

		if err != nil || reconciles >= want {
			return reconciles, err
		}

		if err = scale.Pause(ctx, time.Second); err != nil {
			return reconciles, fmt.Errorf("%d of %d reconciles: %w", reconciles, want, err)
		}
	}
}
