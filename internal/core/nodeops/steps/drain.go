// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"time"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/storage"
)

// prepareStep repeats the safety checks, because the pull may have taken long, and records the state that the node must
// return to after its reboot.
func prepareStep(o *Operation) Decision {
	if o.Node.Platform == "container" && o.State.Record.Work.Kind != nodeops.KindMaintenance {
		return storeOnly(o.fail("cannot %s: Talos cannot reboot in a container; replace the Machine", o.State.Record.Work.Summary))
	}

	if unsafe := o.whyUnsafe(); unsafe != "" {
		return o.wait("%s", unsafe)
	}

	s := withWorkloads(o, withBaseline(o), recreatable(o.Workloads))
	d := o.Disruption

	checksStorage := d.Longhorn != nil && d.Request.Policy.Reboot.Strategy != bootstrapv1.StorageStrategyNone
	if checksStorage && d.Longhorn.Installed() {
		s.Record.StorageBaseline = new(d.Longhorn.Baseline(d.Request.Node))
		s.Record.StorageNamespace = d.Longhorn.Namespace()
	}

	if d.Evicts() {
		s.Record.Evicting = true

		return storeOnly(s.At(nodeops.StepEvict, o.Now))
	}

	return storeOnly(withAbsence(o, s).At(nodeops.StepDrain, o.Now))
}

// evictStep has Longhorn move the node's replicas, and goes on to the drain once they are gone.
func evictStep(o *Operation) Decision {
	if !o.Disruption.Evicts() {
		return storeOnly(o.postpone("Longhorn can no longer evict the node's replicas"))
	}

	switch verdict := o.Disruption.Longhorn.Evacuation(o.Disruption.Request); {
	case verdict.OK():
		// The eviction may have taken hours, so check again that every storage system allows the reboot.
		if all := o.Disruption.Storage.Reboot(o.Disruption.Request); !all.OK() {
			return o.wait("%s", all.Message())
		}

		return Decision{withAbsence(o, o.State).At(nodeops.StepDrain, o.Now), EvictReplicas{}}
	case verdict.Eviction == storage.EvictionInfeasible:
		return storeOnly(o.postpone("%s", verdict.Message()))
	default:
		return Decision{withProgress(o, verdict).WithMessage("%s", verdict.Message()), EvictReplicas{}}
	}
}

// drainStep cordons the Node and evicts its pods until none is left to wait for.
func drainStep(o *Operation) Decision {
	switch {
	case o.NodeMissing:
		return registerNode(o)
	case o.Uncordoned:
		return Decision{o.State.At(nodeops.StepDrain, o.Now), Drain{}} // Drain cordons it, and the timeout starts now
	case podsRemain(o):
		return evictPods(o)
	default:
		return storeOnly(o.State.At(nodeops.StepStopStorage, o.Now))
	}
}

// registerNode handles a deleted Node. It restarts the kubelet a few times, with pauses, because a kubelet registers
// only at its start. If that fails, the operation goes on once Kubernetes has removed the Node's pods.
func registerNode(o *Operation) Decision {
	s := o.State.WithMessage("its Node has been deleted; restarting the kubelet, so that it registers again")

	switch due := o.elapsed() >= time.Duration(s.Record.RestartsToRegister)*o.Timing.Stability; {
	case !due:
		return storeOnly(s)
	case s.Record.RestartsToRegister < maxKubeletRestarts:
		s.Record.RestartsToRegister++

		return Decision{s, RestartKubelet{}}
	case podsRemain(o):
		return o.wait("%s", o.DrainWaitsFor)
	default:
		return storeOnly(s.At(nodeops.StepStopStorage, o.Now))
	}
}

func podsRemain(o *Operation) bool { return o.DrainWaitsFor != "" }

// evictPods evicts the remaining pods. Once the drain is overdue, it only keeps the last message, so that the timeout
// reports the error of the last eviction, such as a blocking PodDisruptionBudget.
func evictPods(o *Operation) Decision {
	overdue := o.elapsed() > o.Settings.DrainTimeout
	causeRecorded := o.State.Record.Message != ""

	if overdue && causeRecorded {
		return storeOnly(o.State)
	}

	return Decision{o.State.WithMessage("%s", o.DrainWaitsFor), Drain{}}
}

// stopStorageStep evicts Longhorn's own pods while the safety rules allow it, and then starts the install or reboot.
func stopStorageStep(o *Operation) Decision {
	switch {
	case o.Uncordoned, o.NodeMissing && podsRemain(o):
		return storeOnly(o.State.At(nodeops.StepDrain, o.Now)) // workloads may have returned
	case o.whyUnsafe() != "":
		return awaitSafety(o)
	case podsRemain(o):
		return evictPods(o)
	}

	s := o.State
	s.Record.Before.BootID = o.Node.BootID // a different one will show that the node has rebooted

	if installsBeforeReboot(o) {
		return Decision{s.At(nodeops.StepInstall, o.Now), Install{}}
	}

	return takeDown(o, s)
}

// takeDown reboots a drained node, or takes it out of service for a maintenance.
func takeDown(o *Operation, s nodeops.State) Decision {
	switch work := &s.Record.Work; {
	case work.PowersOff:
		return Decision{s.At(nodeops.StepPowerOff, o.Now), PowerOff{}}
	case work.Kind == nodeops.KindMaintenance:
		return Decision{s.At(nodeops.StepOutOfService, o.Now), HandOver{}}
	default:
		return Decision{s.At(nodeops.StepReboot, o.Now), Reboot{}}
	}
}

// installsBeforeReboot reports whether the installer has yet to run as a step of its own.
func installsBeforeReboot(o *Operation) bool {
	work := o.State.Record.Work
	hasInstaller := work.Installer != ""
	installsWhileRebooting := work.Impact == nodeops.ImpactLegacyUpgrade

	return hasInstaller && !installsWhileRebooting && !o.upgradeInstalled()
}

// awaitSafety waits with the reason why the reboot is unsafe, and warns if any reboot would start a new Talos version.
func awaitSafety(o *Operation) Decision {
	if o.upgradeInstalled() {
		return o.wait("the reboot is not safe: %s; the next boot starts Talos %s", o.whyUnsafe(), o.State.Record.Work.Target)
	}

	return o.wait("the reboot is not safe: %s", o.whyUnsafe())
}
