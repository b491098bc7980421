// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"regexp"
	"syscall"
	"time"

	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/maesh-dev/ichor/test/framework/harness"
	"github.com/maesh-dev/ichor/test/framework/scale"
)

// sizes holds the benchmark parameters. Tests use small values.
type sizes struct {
	renderRounds, renderCalls int

	machines, machineRounds int

	// steadyPeriod is the interval at which each TalosConfig is reconciled while nothing changes.
	steadyPeriod time.Duration

	configs int

	hostileTries int

	// hostile selects the worst-case patches to measure, by name. Nil selects all.
	hostile *regexp.Regexp

	// settling is how long a process must be inactive, or its memory stable, to count as idle.
	settling time.Duration

	planMachines, planRounds int

	// volumes is the number of Longhorn volumes in the "storage-reads" and "storage-dump" benchmarks. "storage-reads"
	// reads them storageRounds times, and watches the blocked controllers for storageWait.
	volumes, storageRounds int
	storageWait            time.Duration

	// workers is the number of nodes in the "operations" benchmark. fleet is the number in the larger ones.
	workers, fleet int

	// The "clusters" part observes its idle clusters for steadyIntervals health intervals. Zero skips that step.
	clusters, steadyIntervals int

	// staged is the number of clusters in the larger run of the "stages" part.
	staged int

	// silent is the number of namespaces in the larger run of the "silent" part.
	silent int

	// The "nodes" benchmark starts lightNodes simulated nodes without Kubernetes, nodeRounds times. It also starts one
	// cluster with real etcd members and API servers on fullControlPlanes control-plane nodes.
	lightNodes, nodeRounds, fullControlPlanes int

	// adoptFiles is the number of config files in the smaller run of the "adopt" part.
	adoptFiles int

	// upNodes is the size of the cluster in the "up" part.
	upNodes int

	// scenarioRounds is the number of runs in the "scenario" part.
	scenarioRounds int

	// profiles is the directory for heap profiles from the "memory" part and CPU profiles of rollouts. Empty disables them.
	profiles string
}

// part is a group of measurements that -run can select.
type part struct {
	name    string
	measure func(context.Context, sizes) ([]result, error)
}

var parts = []part{
	{"render", measureRender},
	{"machines", inWorld(scale.Options{Audit: true}, measureMachines)},
	{"memory", inWorld(scale.Options{}, measureMemory)},
	{"start", inWorld(scale.Options{}, measureStart)},
	{"hostile", inWorld(scale.Options{}, measureHostile)},
	{"plan", measurePlan},
	{"storage-verdicts", measureStorage},
	{"storage-reads", measureStorageReads},
	{"storage-dump", measureStorageDump},
	{"validate", measureValidate},
	{"admit", measureAdmit},
	{"operations", measureOperations},
	{"rollouts", measureRollouts},
	{"upgrades", measureUpgrades},
	{"fleet", measureFleet},
	{"idle", measureIdle},
	{"tenant", measureTenant},
	{"silent", measureSilent},
	{"snapshot", measureSnapshot},
	{"bucket", measureBucket},
	{"clusters", measureClusters},
	{"stages", measureStages},
	{"hosts", measureHosts},
	{"adopt", measureAdopt},
	{"distinct", measureDistinct},
	{"nodes", measureNodes},
	{"scenario", measureScenario},
	{"overview", inWorld(scale.Options{}, measureOverview)},
	{"ui", measureUI},
	{"up", measureUp},
}

// inWorld runs a group of measurements in a dedicated management cluster.
func inWorld(options scale.Options, measure func(context.Context, *scale.World, sizes) ([]result, error)) func(context.Context, sizes) ([]result, error) {
	return func(ctx context.Context, s sizes) (results []result, err error) {
		world, err := scale.Start(ctx, options)
		if err != nil {
			return nil, err
		}

		defer func() { err = errors.Join(err, world.Stop()) }()

		return measure(ctx, world, s)
	}
}

func main() {
	var s sizes

	patches := flag.String("patches", "", "hostile: regular expression that selects patches by name (default all)")
	only := flag.String("run", "", "measure only the parts whose name matches the regular expression: render, machines, memory, start, hostile, plan, storage-verdicts, storage-reads, storage-dump, validate, admit, operations, rollouts, upgrades, fleet, idle, tenant, silent, snapshot, bucket, clusters, stages, hosts, adopt, distinct, nodes, scenario, overview, ui, up")

	flag.IntVar(&s.renderRounds, "rounds", 15, "render: number of interleaved rounds per comparison")
	flag.IntVar(&s.renderCalls, "calls", 40, "render: number of renders per round")
	flag.IntVar(&s.machines, "machines", 1000, "machines: number of Machines per round")
	flag.IntVar(&s.machineRounds, "machine-rounds", 5, "machines: number of interleaved rounds")
	flag.DurationVar(&s.steadyPeriod, "steady-period", 5*time.Second, "machines: resync period in steady state")
	flag.IntVar(&s.configs, "configs", 10_000, "memory: number of TalosConfigs")
	flag.IntVar(&s.hostileTries, "tries", 3, "hostile: number of requests per patch")
	flag.DurationVar(&s.settling, "settling", 10*time.Second, "how long memory must be stable before a process counts as idle")
	flag.StringVar(&s.profiles, "profiles", "", "adopt, idle, memory, rollouts, stages, upgrades: directory to write pprof profiles to")
	flag.IntVar(&s.planMachines, "plan-machines", 1000, "plan, admit: number of Machines")
	flag.IntVar(&s.adoptFiles, "adopt-files", 50, "adopt: number of config files, which is compared with ten times as many")
	flag.IntVar(&s.planRounds, "plan-rounds", 25, "plan, admit: number of rounds")
	flag.IntVar(&s.volumes, "volumes", storageVolumes, "storage-reads, storage-dump, ui: number of Longhorn volumes")
	flag.IntVar(&s.storageRounds, "storage-rounds", 3, "storage-reads: number of interleaved rounds")
	flag.DurationVar(&s.storageWait, "storage-wait", healthInterval, "storage-reads: how long to observe the waiting controllers")
	flag.IntVar(&s.workers, "workers", 100, "operations: number of workers")
	flag.IntVar(&s.fleet, "fleet", 1000, "rollouts, upgrades, fleet, idle, hosts, distinct, ui: number of nodes; idle and rollouts also run two fifths as many, and rollouts four times as many")
	flag.IntVar(&s.clusters, "clusters", 50, "clusters: number of clusters")
	flag.IntVar(&s.steadyIntervals, "steady", 2, "clusters: minutes to observe the idle clusters (0 to skip, also in rollouts)")
	flag.IntVar(&s.staged, "staged", 100, "stages: number of clusters, which is compared with a tenth as many")
	flag.IntVar(&s.silent, "silent", 30, "silent: number of namespaces whose nodes do not respond, which is compared with a third as many")
	flag.IntVar(&s.lightNodes, "nodes", 200, "nodes: number of light nodes")
	flag.IntVar(&s.nodeRounds, "node-rounds", 5, "nodes: number of times to start the light nodes")
	flag.IntVar(&s.fullControlPlanes, "full-control-planes", 3, "nodes: number of full-fidelity control-plane nodes")
	flag.IntVar(&s.scenarioRounds, "scenario-rounds", 3, "scenario: number of runs")
	flag.IntVar(&s.upNodes, "up-nodes", 50, "up: number of nodes")
	flag.Parse()
	ctrl.SetLogger(harness.NewLogger(io.Discard))

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	var err error
	if s.hostile, err = regexp.Compile(*patches); err != nil {
		fmt.Fprintln(os.Stderr, "error: -patches:", err)
		stop()
		os.Exit(1)
	}

	if err := run(ctx, *only, s); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		stop()
		os.Exit(1)
	}
}

func run(ctx context.Context, only string, s sizes) error {
	pattern, err := regexp.Compile(only)
	if err != nil {
		return fmt.Errorf("-run: %w", err)
	}

	if err := os.MkdirAll(cmp.Or(s.profiles, "."), 0o750); err != nil {
		return fmt.Errorf("-profiles: %w", err)
	}

	var (
		figures, failed int
		failures        []error
	)

	for _, each := range parts {
		if !pattern.MatchString(each.name) || ctx.Err() != nil {
			continue
		}

		progress("%s", each.name)

		// After an error the other measurements still run, because repeating the whole benchmark takes long.
		measured, err := each.measure(ctx, s)
		if err != nil {
			progress("%s failed: %v", each.name, err)
			failures = append(failures, fmt.Errorf("%s: %w", each.name, err))

			continue
		}

		// Each part prints its own table, so that an interrupted run loses nothing.
		above, err := printResults(os.Stdout, measured)
		failures = append(failures, err)
		figures += len(measured)
		failed += above
	}

	if figures == 0 && len(failures) == 0 {
		return fmt.Errorf("-run %q: no part matches", only)
	}

	if failed > 0 {
		failures = append(failures, fmt.Errorf("%d of %d figures are above their limit", failed, figures))
	}

	return errors.Join(append(failures, ctx.Err())...)
}

// progress logs to stderr, separately from the results table.
func progress(format string, args ...any) {
	fmt.Fprintf(os.Stderr, "%s  "+format+"\n", append([]any{time.Now().Format(time.TimeOnly)}, args...)...)
}
