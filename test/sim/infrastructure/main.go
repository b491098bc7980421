// SPDX-License-Identifier: Apache-2.0

// The manager of the sim infrastructure provider creates simulated machines for Cluster API's Machines.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"

	"github.com/spf13/pflag"
	"k8s.io/klog/v2"
	"sigs.k8s.io/cluster-api/util/flags"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/healthz"

	"github.com/maesh-dev/ichor/test/sim/infrastructure/machines"
	"github.com/maesh-dev/ichor/test/sim/infrastructure/setup"
)

// +kubebuilder:rbac:groups=authentication.k8s.io,resources=tokenreviews,verbs=create
// +kubebuilder:rbac:groups=authorization.k8s.io,resources=subjectaccessreviews,verbs=create

// noDirectory is the --data-dir value that leaves the data directory unset. An empty string cannot be used, because the
// manifest's variable for the flag needs a non-empty default.
const noDirectory = "none"

var (
	dataDir = pflag.String("data-dir", "",
		"Directory of what the machines' programs write, logs too, and of what is on their disks: NAMESPACE/CLUSTER/MACHINE. "+
			"Machines of full fidelity that are there when the manager starts come back, as after a power failure. "+
			"Empty, or none: temporary directories, and machines that are gone with the manager.")
	// A second manager cannot take over the leader's machines, which stop with the manager that created them.
	leaderElect   = pflag.Bool("leader-elect", false, "Elect a leader among the managers that run; only the leader works.")
	healthAddress = pflag.String("health-addr", ":9440", "Address of the endpoints /healthz and /readyz.")
)

func main() {
	if err := run(ctrl.SetupSignalHandler()); err != nil {
		fmt.Fprintf(os.Stderr, "error: %v\n", err)
		os.Exit(1)
	}
}

func run(ctx context.Context) error {
	var common flags.ManagerOptions

	flags.AddManagerOptions(pflag.CommandLine, &common)
	klog.InitFlags(flag.CommandLine)
	pflag.CommandLine.AddGoFlagSet(flag.CommandLine) // --kubeconfig, -v
	pflag.Parse()

	if pflag.NArg() > 0 {
		return fmt.Errorf("unexpected argument %q: every setting is a flag", pflag.Arg(0))
	}

	ctrl.SetLogger(klog.Background())

	restConfig, err := ctrl.GetConfig()
	if err != nil {
		return fmt.Errorf("configuration of the management cluster: %w", err)
	}

	_, diagnostics, err := flags.GetManagerOptions(common)
	if err != nil {
		return fmt.Errorf("diagnostics flags: %w", err)
	}

	if *dataDir == noDirectory {
		*dataDir = ""
	}

	farm := machines.New(machines.Options{Full: true, Dir: *dataDir, Keep: *dataDir != ""})

	mgr, err := setup.NewManager(ctx, restConfig, farm, ctrl.Options{LeaderElection: *leaderElect, HealthProbeBindAddress: *healthAddress, Metrics: *diagnostics})
	if err != nil {
		return err
	}

	// Adding the farm stops its machines with the manager.
	if err := errors.Join(mgr.Add(farm), mgr.AddHealthzCheck("ping", healthz.Ping), mgr.AddReadyzCheck("ping", healthz.Ping)); err != nil {
		return err
	}

	return mgr.Start(ctx)
}
