// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/pflag"

	"github.com/maesh-dev/ichor/internal/nodeops"
)

func addTimingFlags(set *pflag.FlagSet, timing *nodeops.Timing) {
	set.DurationVar(&timing.Settle, "operation-settle-period", timing.Settle,
		"How long a node must stay healthy with a live change that restarts no control-plane component.")
	set.DurationVar(&timing.Stability, "operation-stability-period", timing.Stability,
		"How long a control-plane node must stay healthy, without a restart, after any other change or a reboot.")
	set.DurationVar(&timing.Grace, "operation-call-grace-period", timing.Grace,
		"How long a call may take to reach a node before it counts as lost.")
	set.DurationVar(&timing.TryTimeout, "operation-try-timeout", timing.TryTimeout,
		"When Talos undoes an unconfirmed change that restarts nothing.")
	set.DurationVar(&timing.RestartTimeout, "operation-restart-timeout", timing.RestartTimeout,
		"When Talos undoes an unconfirmed change that may restart the kubelet or a control-plane component.")
	set.DurationVar(&timing.Backoff, "operation-retry-delay", timing.Backoff,
		"Delay before a postponed node operation is retried.")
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
	atLeast("call-grace-period", timing.Grace, time.Second, "")
	atLeast("try-timeout", timing.TryTimeout, timing.Settle+2*timing.Grace, toConfirm)
	atLeast("restart-timeout", timing.RestartTimeout, timing.Stability+2*timing.Grace, toConfirm)
	atLeast("retry-delay", timing.Backoff, time.Second, "")

	return errors.Join(faults...)
}
