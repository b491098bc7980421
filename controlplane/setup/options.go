// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/pflag"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/launch"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
)

const (
	// concurrency is the default number of concurrent TalosControlPlane reconciles.
	concurrency = 100

	// leastGracePeriod exceeds the time to detect a lost connection: five probes of up to 5 seconds, 10 seconds apart.
	leastGracePeriod = 2 * time.Minute
)

// Options are the manager's settings. NewOptions gives the defaults.
type Options struct {
	launch.Options

	// RemoteConditionsGracePeriod is how long a cluster or node may be unreachable before its conditions turn Unknown.
	RemoteConditionsGracePeriod time.Duration

	// HealthInterval is the poll interval for healthy nodes. PollInterval is for changes that no watch reports.
	HealthInterval, PollInterval time.Duration

	// OperationTiming holds the delays that the safety of node operations depends on.
	OperationTiming nodeops.Timing

	// RunsOutside is true if the manager runs in none of the clusters that it manages.
	RunsOutside bool

	// SnapshotRoot is the directory that etcd snapshots may be stored in. Empty: none.
	SnapshotRoot string

	// SnapshotByDefault applies schedule.DefaultSnapshots in SnapshotRoot.
	SnapshotByDefault bool

	// Pod is the manager's own Pod, from the environment variables POD_NAMESPACE, POD_NAME and POD_UID.
	Pod corev1.ObjectReference

	// ClusterCacheConcurrency is how many workload clusters are connected to at once.
	ClusterCacheConcurrency int

	// ClusterCacheQPS and ClusterCacheBurst limit the requests to the API server of each workload cluster.
	ClusterCacheQPS   float32
	ClusterCacheBurst int

	// ClusterCacheRetryInterval is the delay after a failed connection to a workload cluster. Zero means Cluster API's 30
	// seconds. It has no flag, because Cluster API supports changing it only in tests.
	ClusterCacheRetryInterval time.Duration
}

// NewOptions returns the defaults.
func NewOptions() *Options {
	options := &Options{
		Options:                     *launch.NewOptions("TalosControlPlanes"),
		RemoteConditionsGracePeriod: 5 * time.Minute,
		HealthInterval:              time.Minute,
		PollInterval:                20 * time.Second,
		OperationTiming:             nodeops.DefaultTiming(),
		ClusterCacheConcurrency:     100,
		ClusterCacheQPS:             20,
		ClusterCacheBurst:           30,
	}
	options.Concurrency = concurrency
	options.Pod = corev1.ObjectReference{Namespace: os.Getenv("POD_NAMESPACE"), Name: os.Getenv("POD_NAME"), UID: types.UID(os.Getenv("POD_UID"))}

	return options
}

// AddFlags adds a flag for each setting. The names are those of Cluster API's own managers.
func (o *Options) AddFlags(set *pflag.FlagSet) {
	o.Options.AddFlags(set)

	set.DurationVar(&o.RemoteConditionsGracePeriod, "remote-conditions-grace-period", o.RemoteConditionsGracePeriod,
		"How long a workload cluster or node may be unreachable before its conditions become Unknown.")
	set.DurationVar(&o.HealthInterval, "health-interval", o.HealthInterval,
		"Interval between polls of healthy nodes.")
	set.DurationVar(&o.PollInterval, "poll-interval", o.PollInterval,
		"Interval between polls of control-plane nodes while waiting for a change. New nodes are polled more often.")
	addTimingFlags(set, &o.OperationTiming)
	set.BoolVar(&o.RunsOutside, "runs-outside", o.RunsOutside,
		"Set if the manager runs outside all clusters that it manages. It then retries a control-plane change that Talos reverted for lack of confirmation.")
	set.StringVar(&o.SnapshotRoot, "etcd-snapshot-root", o.SnapshotRoot,
		"Absolute path of the directory that TalosControlPlanes may store etcd snapshots in. If unset, only S3 is allowed.")
	set.BoolVar(&o.SnapshotByDefault, "etcd-snapshot-by-default", o.SnapshotByDefault,
		"Take an etcd snapshot before each upgrade of a TalosControlPlane without etcdSnapshot, and keep the last three in --etcd-snapshot-root.")
	set.IntVar(&o.ClusterCacheConcurrency, "clustercache-concurrency", o.ClusterCacheConcurrency,
		"Number of workload clusters to connect to concurrently.")
	set.Float32Var(&o.ClusterCacheQPS, "clustercache-client-qps", o.ClusterCacheQPS,
		"Maximum requests per second to each workload cluster's API server.")
	set.IntVar(&o.ClusterCacheBurst, "clustercache-client-burst", o.ClusterCacheBurst,
		"Maximum burst of requests to each workload cluster's API server.")
}

// Validate reports invalid settings by flag name.
func (o *Options) Validate() error {
	faults := []error{o.Options.Validate(), validateTiming(o.OperationTiming)}

	if o.RemoteConditionsGracePeriod < leastGracePeriod {
		faults = append(faults, fmt.Errorf("--remote-conditions-grace-period is %s: set at least %s, because detecting a lost connection takes time",
			o.RemoteConditionsGracePeriod, leastGracePeriod))
	}

	faults = append(faults,
		launch.AtLeast("health-interval", o.HealthInterval, time.Second),
		launch.AtLeast("poll-interval", o.PollInterval, time.Second),
		launch.AtLeast("clustercache-concurrency", o.ClusterCacheConcurrency, 1),
	)

	if o.ClusterCacheQPS <= 0 {
		faults = append(faults, fmt.Errorf("--clustercache-client-qps is %g: set more than 0", o.ClusterCacheQPS))
	}

	faults = append(faults, launch.AtLeast("clustercache-client-burst", o.ClusterCacheBurst, 1))

	return errors.Join(faults...)
}

func (o *Options) defaultSnapshots() controlplanev1.EtcdSnapshotSpec {
	if !o.SnapshotByDefault {
		return controlplanev1.EtcdSnapshotSpec{}
	}

	return schedule.DefaultSnapshots(o.SnapshotRoot)
}
