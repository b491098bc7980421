// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/pflag"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

func addTimingFlags(set *pflag.FlagSet, timing *nodeops.Timing) {
	set.DurationVar(&timing.Settle, "operation-settle-period", timing.Settle,
		"How long a worker must stay healthy after a live change, and any node after an Immediate change. "+
			"Once the first node of a pool has passed an Immediate change, the others are checked only once. So is a change to only labels, annotations or logging.")
	set.DurationVar(&timing.Stability, "operation-stability-period", timing.Stability,
		"How long a control-plane node must run its components without a restart, after a reboot or a change that is not Immediate.")
	set.DurationVar(&timing.CallGrace, "operation-call-grace-period", timing.CallGrace,
		"How long a call may take to reach a node before it is considered lost.")
	set.DurationVar(&timing.TryTimeout, "operation-try-timeout", timing.TryTimeout,
		"Timeout after which Talos reverts an unconfirmed Immediate change, or an unconfirmed Try change on a worker.")
	set.DurationVar(&timing.RestartTimeout, "operation-restart-timeout", timing.RestartTimeout,
		"Timeout after which Talos reverts an unconfirmed live change that may restart the kubelet or a control-plane component.")
	set.DurationVar(&timing.RetryDelay, "operation-retry-delay", timing.RetryDelay,
		"Delay before a postponed node operation is retried.")
	set.DurationVar(&timing.Watch, "operation-watch-period", timing.Watch,
		"How long the cluster is monitored after a config change reaches the last node. A failure in this period takes the change back. "+
			"Unless you set this flag, changes to only labels, annotations or logging are not monitored.")
	set.DurationVar(&timing.Tolerance, "operation-failure-period", timing.Tolerance,
		"How long the endpoint or a probe must keep failing to be considered failed. Nodes and etcd members get three times as long.")

	watch := set.Lookup("operation-watch-period")
	watch.Value = notedValue{watch.Value, &timing.WatchAll}
}

// notedValue notes that its flag was given, even with the default value.
type notedValue struct {
	pflag.Value

	given *bool
}

func (v notedValue) Set(value string) error {
	*v.given = true

	return v.Value.Set(value)
}

// validateTiming rejects timeouts within which no change could be confirmed.
func validateTiming(timing nodeops.Timing) error {
	var faults []error

	atLeast := func(flag string, value, least time.Duration, why string) {
		if value < least {
			faults = append(faults, fmt.Errorf("--operation-%s is %s: set at least %s%s", flag, value, least, why))
		}
	}

	const toConfirm = ", to leave time for the period that a node must stay healthy and for two calls"

	atLeast("settle-period", timing.Settle, 100*time.Millisecond, "")
	atLeast("stability-period", timing.Stability, timing.Settle, ", the settle period")
	atLeast("call-grace-period", timing.CallGrace, time.Second, "")
	atLeast("try-timeout", timing.TryTimeout, timing.Settle+2*timing.CallGrace, toConfirm)
	atLeast("restart-timeout", timing.RestartTimeout, timing.Stability+2*timing.CallGrace, toConfirm)
	atLeast("retry-delay", timing.RetryDelay, time.Second, "")
	atLeast("failure-period", timing.Tolerance, time.Second, "")
	atLeast("watch-period", timing.Watch, 3*timing.Tolerance, ", the time in which a node counts as failed")

	return errors.Join(faults...)
}
