// SPDX-License-Identifier: Apache-2.0

package nodeops

import (
	"cmp"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/storage"
)

// unsafe is what speaks against disrupting the node now.
func (o *Operation) unsafe() string { return cmp.Or(o.Unreachable, o.Disruption.Check().Message) }

// prepare repeats the etcd and storage checks, because the pull may have taken long, and records the state to return to.
func (o *Operation) prepare() Decision {
	if unsafe := o.unsafe(); unsafe != "" {
		return store(o.State.Postpone(o.Now, o.Timing.Grace, "%s", unsafe))
	}

	s, d := o.State, o.Disruption
	if d.Storage != nil && d.Storage.Installed() && d.Request.Policy.Reboot.Strategy != bootstrapv1.StorageStrategyNone {
		s.Record.Storage, s.Record.StorageNamespace = new(d.Storage.Baseline(d.Request.Node)), d.Storage.Namespace()
	}

	if s.Record.Evicting = d.Evicts(); s.Record.Evicting {
		return store(s.At(StepEvict, o.Now))
	}

	return store(s.At(StepDrain, o.Now))
}

func (o *Operation) evict() Decision {
	if !o.Disruption.Evicts() {
		return o.postpone("Longhorn can no longer evict the node's replicas")
	}

	switch verdict := o.Disruption.Storage.Evacuation(o.Disruption.Request); {
	case verdict.OK():
		return Decision{o.State.At(StepDrain, o.Now), EvictReplicas{}}
	case verdict.Eviction == storage.EvictionInfeasible:
		return o.postpone("%s", verdict.Message())
	default:
		return Decision{o.State.Waiting("%s", verdict.Message()), EvictReplicas{}}
	}
}

// drain evicts the workloads, and Longhorn's pods only while the node's replicas can be spared.
func (o *Operation) drain() Decision {
	record := &o.State.Record

	if record.Step == StepStopStorage {
		if o.Uncordoned {
			return store(o.State.At(StepDrain, o.Now)) // workloads may have returned
		}

		if unsafe := o.unsafe(); unsafe != "" {
			return o.blocked(unsafe)
		}
	}

	switch {
	case o.Undrained != "" && o.elapsed() > o.Settings.DrainTimeout:
		return o.postpone("the drain timed out after %s and was undone: %s. Resolve that, or set drain.skipSelectors or drain.timeoutSeconds",
			o.Settings.DrainTimeout, cmp.Or(record.Message, o.Undrained))
	case o.Uncordoned:
		return Decision{o.State.At(StepDrain, o.Now), Drain{}} // the drain counts from the cordon
	case o.Undrained != "":
		return Decision{o.State.Waiting("%s", o.Undrained), Drain{}}
	case record.Step == StepDrain:
		return store(o.State.At(StepStopStorage, o.Now))
	}

	s := o.State
	s.Record.Before.BootID, s.Record.Before.EtcdStorage = o.Node.BootID, o.EtcdStorage

	if record.Work.Installer == "" || record.Work.Legacy || o.armed() {
		return Decision{s.At(StepReboot, o.Now), Reboot{}}
	}

	return Decision{s.At(StepInstall, o.Now), Install{}}
}

// blocked waits with a drained node, because volumes take a moment to reattach. It then returns the node to service and gives up the
// lease: recovery may need this node's replicas or another Machine's deletion.
func (o *Operation) blocked(why string) Decision {
	if o.armed() {
		why += "; the next boot starts Talos " + o.State.Record.Work.Target.String()
	}

	if o.elapsed() > min(o.Settings.DrainTimeout, o.Timing.Backoff) || o.DeletionWaits && o.elapsed() > o.Timing.Grace {
		return o.postpone("the reboot became unsafe, so the drain was undone: %s", why)
	}

	return o.wait("the reboot is not safe yet: %s", why)
}

// install is reached only if the installer's stream was lost. The call is never repeated; the reboot shows its result.
func (o *Operation) install() Decision {
	switch {
	case o.rebooted():
		o.State.Record.Unconfirmed = true

		return o.booted()
	case !o.Installing && o.Unreachable == "" && o.elapsed() > o.Timing.Grace:
		return store(o.State.Installed(o.Now, false))
	case o.elapsed() > o.Settings.ReadyTimeout:
		return o.stuck("the installer has not ended after %s; check the node's console, or delete the Machine", o.Settings.ReadyTimeout)
	default:
		return store(o.State) // a write would conflict with the manager that may still hold the stream
	}
}

func (o *Operation) recheck() Decision {
	if o.rebooted() {
		return o.booted()
	}

	if o.Uncordoned {
		return store(o.State.At(StepDrain, o.Now)) // for example, the user uncordoned the node during a pause
	}

	if unsafe := o.unsafe(); unsafe != "" {
		return o.blocked(unsafe)
	}

	return Decision{o.State.At(StepReboot, o.Now), Reboot{}}
}

func (o *Operation) reboot() Decision {
	switch {
	case o.rebooted():
		return o.booted()
	case o.Unreachable == "" && !o.Node.GoingDown && o.elapsed() > o.Timing.Grace:
		return store(o.State.At(StepRecheck, o.Now)) // the call never reached the node
	default:
		return o.awaitBoot()
	}
}

func (o *Operation) rollback() Decision {
	switch {
	case o.rebooted():
		return o.booted()
	case o.Unreachable == "" && !o.Node.GoingDown && o.elapsed() > o.Timing.Grace:
		return o.stuck("the rollback did not start, and Ichor does not repeat it; run talosctl rollback, or delete the Machine")
	default:
		return o.awaitBoot()
	}
}

func (o *Operation) awaitBoot() Decision {
	switch {
	case o.elapsed() <= o.Settings.ReadyTimeout:
		return store(o.State)
	case o.Unreachable != "":
		return o.stuck("the node has not returned after %s; check its console and power-cycle it, or delete the Machine", o.Settings.ReadyTimeout)
	default:
		return o.stuck("the reboot still hangs after %s; check talosctl dmesg for a stuck mount, and power-cycle the node", o.Settings.ReadyTimeout)
	}
}

func (o *Operation) booted() Decision {
	s := o.State
	if s.History.Armed != nil {
		s.Record.Unconfirmed, s.History.Armed = s.History.Armed.Unconfirmed, nil
	}

	if s.Record.Work.Kind == KindReboot {
		s.History.Rebooted = s.Record.Work.Goal
	}

	return store(s.At(StepVerify, o.Now))
}
