// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/flags"

	"github.com/maesh-dev/ichor/test/sim/infrastructure/machines"
)

// Values of Options.Fidelity, which selects how many of a simulated machine's components are real.
const (
	FidelityLight    = "light"
	FidelityInMemory = "in-memory"
	FidelityFull     = "full"
)

// noDirectory is the --data-dir value that leaves the data directory unset. An empty string cannot be used, because the manifest's variable
// for the flag needs a non-empty default.
const noDirectory = "none"

// Options are the manager's settings. NewOptions gives the defaults.
type Options struct {
	// Fidelity of the machines: FidelityLight, FidelityInMemory or FidelityFull.
	Fidelity string

	// Machines holds further machine settings. Its Full and Kubernetes fields are derived from Fidelity.
	Machines machines.Options

	// Farm holds machines that outlive the manager, and overrides Fidelity and Machines. If it is nil, the manager creates and owns one.
	Farm *machines.Farm

	// Namespace is the namespace to watch. Empty means all.
	Namespace string

	// WatchFilter limits reconciliation to objects with this cluster.x-k8s.io/watch-filter label. Empty means all.
	WatchFilter string

	// Concurrency is how many SimMachines are reconciled at once.
	Concurrency int

	// LeaderElect enables leader election, so a second manager waits until the leader exits. It cannot take over the leader's machines,
	// which stop with the manager that created them.
	LeaderElect bool

	// HealthAddress serves /healthz and /readyz.
	HealthAddress string

	// Diagnostics is the endpoint for metrics and profiles.
	Diagnostics flags.ManagerOptions
}

// NewOptions returns the defaults.
func NewOptions() *Options {
	return &Options{Fidelity: FidelityFull, Concurrency: 20, HealthAddress: ":9440"}
}

// AddFlags adds a flag for each setting.
func (o *Options) AddFlags(set *pflag.FlagSet) {
	set.StringVar(&o.Fidelity, "fidelity", o.Fidelity,
		"full: control-plane machines run a real etcd member and a real API server. in-memory: etcd is a model, and each cluster has a Kubernetes API in memory. light: etcd is a model, and there is no Kubernetes.")
	set.StringVar(&o.Machines.Dir, "data-dir", o.Machines.Dir,
		"Directory of what the machines' programs write, logs too, and of what is on their disks: NAMESPACE/CLUSTER/MACHINE. "+
			"Machines of full fidelity that are there when the manager starts come back, as after a power failure. "+
			"Empty, or none: temporary directories, and machines that are gone with the manager.")
	set.StringVar(&o.Namespace, "namespace", o.Namespace,
		"Namespace that the manager watches. Empty: all namespaces.")
	set.StringVar(&o.WatchFilter, "watch-filter", o.WatchFilter,
		fmt.Sprintf("Value of the label %s on what the manager reconciles. Empty: everything.", clusterv1.WatchLabel))
	set.IntVar(&o.Concurrency, "concurrency", o.Concurrency,
		"Number of SimMachines that are reconciled at the same time.")
	set.BoolVar(&o.LeaderElect, "leader-elect", o.LeaderElect,
		"Elect a leader among the managers that run; only the leader works.")
	set.StringVar(&o.HealthAddress, "health-addr", o.HealthAddress,
		"Address of the endpoints /healthz and /readyz.")
	flags.AddManagerOptions(set, &o.Diagnostics)
}

// Validate reports invalid settings by their flag names.
func (o *Options) Validate() error {
	var faults []error

	if fidelities := []string{FidelityLight, FidelityInMemory, FidelityFull}; !slices.Contains(fidelities, o.Fidelity) {
		faults = append(faults, fmt.Errorf("--fidelity is %q: set %s", o.Fidelity, strings.Join(fidelities, " or ")))
	}

	if o.Concurrency < 1 {
		faults = append(faults, fmt.Errorf("--concurrency is %d: set at least 1", o.Concurrency))
	}

	return errors.Join(faults...)
}
