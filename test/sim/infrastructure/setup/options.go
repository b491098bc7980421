// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"github.com/spf13/pflag"
	"sigs.k8s.io/cluster-api/util/flags"

	"github.com/maesh-dev/ichor/test/sim/infrastructure/machines"
)

// noDirectory is the --data-dir value that leaves the data directory unset. An empty string cannot be used, because the manifest's variable
// for the flag needs a non-empty default.
const noDirectory = "none"

// Options are the manager's settings. NewOptions gives the defaults.
type Options struct {
	// DataDir holds the machines' files.
	DataDir string

	// Farm holds machines that outlive the manager, and overrides DataDir. If it is nil, the manager creates and owns one.
	Farm *machines.Farm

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
	return &Options{HealthAddress: ":9440"}
}

// AddFlags adds a flag for each setting.
func (o *Options) AddFlags(set *pflag.FlagSet) {
	set.StringVar(&o.DataDir, "data-dir", o.DataDir,
		"Directory of what the machines' programs write, logs too, and of what is on their disks: NAMESPACE/CLUSTER/MACHINE. "+
			"Machines of full fidelity that are there when the manager starts come back, as after a power failure. "+
			"Empty, or none: temporary directories, and machines that are gone with the manager.")
	set.BoolVar(&o.LeaderElect, "leader-elect", o.LeaderElect,
		"Elect a leader among the managers that run; only the leader works.")
	set.StringVar(&o.HealthAddress, "health-addr", o.HealthAddress,
		"Address of the endpoints /healthz and /readyz.")
	flags.AddManagerOptions(set, &o.Diagnostics)
}
