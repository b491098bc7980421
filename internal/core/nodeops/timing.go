// SPDX-License-Identifier: Apache-2.0

package nodeops

import "time"

// Timing holds the delays of operations. None of them ever permits a disruption.
type Timing struct {
	// Settle is how long a node must stay healthy with a live change that restarts no control-plane component.
	Settle time.Duration

	// Stability is how long a control-plane node must stay healthy, without a restart, after any other change or a reboot.
	Stability time.Duration

	// CallGrace is how long a call to the node may take to arrive, counted from when its step was stored on the Machine.
	CallGrace time.Duration

	// TryTimeout is when Talos undoes an unconfirmed change that restarts nothing. RestartTimeout applies to all others.
	TryTimeout, RestartTimeout time.Duration

	// RetryDelay is the delay before postponed work is retried.
	RetryDelay time.Duration

	// Watch is how long a config rollout can be taken back after its last operation.
	Watch time.Duration

	// WatchAll is true if the user has set Watch, which then also applies to changes that cannot affect pods or the cluster.
	WatchAll bool

	// Tolerance is how long the endpoint or a probe may keep failing. Nodes and etcd members get three times as long.
	Tolerance time.Duration
}

// DefaultTiming returns the delays for real machines. The kubelet fetches static pods every 20 seconds, and an API
// server can take a minute to stop and start.
func DefaultTiming() Timing {
	return Timing{
		Settle:         10 * time.Second,
		Stability:      30 * time.Second,
		CallGrace:      20 * time.Second,
		TryTimeout:     time.Minute,
		RestartTimeout: 5 * time.Minute,
		RetryDelay:     5 * time.Minute,
		Watch:          5 * time.Minute,
		Tolerance:      10 * time.Second,
	}
}

// RecoveryTime is how long a node may need to become healthy after a config was put back.
func (t Timing) RecoveryTime(work Work) time.Duration {
	if work.Light() || work.Impact == ImpactNetwork {
		return t.TryTimeout
	}

	return t.RestartTimeout
}

// WatchPeriod is how long after its last operation a failure still takes a change back. Zero means never.
func (t Timing) WatchPeriod(trial *Trial) time.Duration {
	if trial.LowRisk && !t.WatchAll {
		return 0
	}

	return t.Watch
}

// WatchEnds returns when a change can no longer be taken back. For an unwatched change, it returns that time of the
// latest watched change before it, or zero.
func (t Timing) WatchEnds(trial *Trial) (ends time.Time) {
	if period := t.WatchPeriod(trial); period > 0 && trial.Reversible() {
		return trial.Time.Add(period)
	}

	if len(trial.Earlier) > 0 {
		return t.WatchEnds(&trial.Earlier[len(trial.Earlier)-1])
	}

	return ends
}
