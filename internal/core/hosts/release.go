// SPDX-License-Identifier: Apache-2.0

package hosts

import (
	"cmp"
	"fmt"
	"time"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/former"
)

// release handles a host that may be a node, and whose TalosHostMachine is being deleted or is gone.
func (s Snapshot) release() Decision {
	claim := s.Record.Claim

	switch {
	case s.Claimant.HostMachine == Missing && s.wiped():
		return s.free()
	case s.Claimant.HostMachine == Missing:
		// The record stays, because a move or a restore may create the TalosHostMachine after its host.
		return s.stay(s.retainedBecause("TalosHostMachine " + claim.HostMachineName + " does not exist"))
	case s.Claimant.Machine != Missing && !s.Claimant.Drained:
		return s.stay(s.status(infrastructurev1.WaitingForMachineDeletionReason,
			"is released only at the end of the deletion of Machine %s; drain its Node and delete it, or see its Deleting condition", claim.MachineName))
	}

	s.Record.Phase = infrastructurev1.HostReleasing
	s.Record.Released = s.Now
	s.Record.Problem = ""

	return s.releasing()
}

// releasing returns the next step of a host that is being released: reset it, free it once wiped, or retain it.
func (s Snapshot) releasing() Decision {
	if s.Record.Wiped || s.wiped() {
		return s.freeAfterMachine()
	}

	if why := s.whyRetain(); why != "" {
		return s.retain(why)
	}

	if s.Record.Container && s.calledSinceRelease() {
		return s.retainOnceStopped()
	}

	if s.unconfigured() {
		return s.finishReset()
	}

	obstacle := cmp.Or(s.duplicate(), s.wrongUUID())

	// A host that returns later is not reset, because its data may then be needed for a recovery.
	if s.releaseTimedOut() {
		return s.retain(fmt.Sprintf("it did not return to maintenance mode within %s (%s)", s.Timing.ReleaseTimeout,
			cmp.Or(obstacle.Message, s.Record.Problem, s.Node.Problem, "it is still running or rebooting")))
	}

	if s.HasSpare && s.UnreachableSinceRelease() {
		return s.retain("it did not respond, and another host was free")
	}

	if obstacle.isSet() {
		return s.stay(obstacle)
	}

	status := s.status(infrastructurev1.ReleasingReason, "is being reset to maintenance mode")
	if s.Record.Problem != "" {
		status = s.status(infrastructurev1.ReleasingReason, "cannot be reset: %s", s.Record.Problem)
	} else if s.Node.Mode == Unreachable {
		deadline := s.Record.Released.Add(s.Timing.ReleaseTimeout).UTC()
		status.Message += ", but does not respond; it is retained unless it returns by " + deadline.Format(time.TimeOnly) + " UTC"
	}

	if s.Node.Mode != Member || s.Node.Busy || !s.lastCallSettled() {
		return s.stay(status)
	}

	return s.reset(status)
}

// UnreachableSinceRelease reports whether a host, released at least Timing.Retry ago, is unreachable and got no reset.
func (s Snapshot) UnreachableSinceRelease() bool {
	waited := s.Now.Sub(s.Record.Released) >= s.Timing.Retry

	return s.Record.Phase == infrastructurev1.HostReleasing && s.Node.Mode == Unreachable && waited && !s.calledSinceRelease() && s.Record.Problem == ""
}

func (s Snapshot) calledSinceRelease() bool { return !s.Record.LastCall.Before(s.Record.Released) }

func (s Snapshot) releaseTimedOut() bool {
	return s.Now.Sub(s.Record.Released) >= s.Timing.ReleaseTimeout
}

// retainOnceStopped waits until a container host has had time to stop, and then retains it. Its Machine must stay that
// long: the API server outlives the Talos API, and without a Machine would look like that of another control plane.
func (s Snapshot) retainOnceStopped() Decision {
	if !s.lastCallSettled() {
		return s.stay(s.stopping())
	}

	return s.retain("Talos cannot wipe a container, and only shuts it down")
}

func (s Snapshot) stopping() Status {
	return s.status(infrastructurev1.ReleasingReason, "is being shut down")
}

// reset returns the call that ends the node: a reset, a container's shutdown, or a reboot if nothing is installed.
func (s Snapshot) reset(status Status) Decision {
	// A host that is released while it is still provisioning may register a Node before the reset.
	s.Record.NodeName = cmp.Or(s.Node.NodeName, s.Record.NodeName)

	// Left running, a container could keep the virtual IP, or serve an etcd that a restore has replaced.
	if s.Node.InContainer() {
		s.Record.Container = true

		return s.call(ShutDown, s.stopping())
	}

	// Without an installation, the config is only in memory, and there is nothing that Talos could wipe.
	if !s.Node.Installed {
		return s.call(Reboot, status)
	}

	if s.DataAtRisk != "" {
		s.Record.Problem = s.DataAtRisk

		return s.stay(s.status(infrastructurev1.ReleasingReason, "cannot be reset: %s", s.DataAtRisk))
	}

	s.Record.Erasure = s.erasure()
	s.Record.Erasure.Sent = true

	return s.call(Reset, status)
}

// WillBeReset reports whether a normal deletion of the host's Machine erases the host. teardown is as in Claimant.
func (r Record) WillBeReset(policy infrastructurev1.ReleasePolicy, teardown bool) bool {
	s := Snapshot{Record: r, Claimant: Claimant{Machine: Deleting, Teardown: teardown}}
	s.Spec.Release.Policy = policy

	return r.MayBeNode() && !r.Container && s.whyRetain() == ""
}

// whyRetain returns why the host must not be reset, or "". It is checked again before every attempt.
func (s Snapshot) whyRetain() string {
	switch policy := s.Spec.Release.Policy; {
	case policy == infrastructurev1.ReleaseRetain:
		return "spec.release.policy is Retain"
	case s.Record.Adopted && policy != infrastructurev1.ReleaseReset:
		return "it was adopted, and spec.release.policy is not Reset"
	case s.Claimant.Machine != Deleting:
		return "Machine " + s.Record.Claim.MachineName + " was removed before its deletion had finished"
	case s.Claimant.Teardown && policy != infrastructurev1.ReleaseReset:
		return "Cluster " + s.Record.Claim.ClusterName + " or its control plane was deleted"
	case s.Claimant.DrainSkipped && !s.Claimant.Teardown:
		return "Cluster API did not drain Machine " + s.Record.Claim.MachineName + " before its TalosHostMachine was deleted"
	default:
		return ""
	}
}

func (s Snapshot) retain(why string) Decision {
	s.Record.Phase = infrastructurev1.HostRetained
	s.Record.Problem = why
	s.Record.Container = s.Record.Container || s.Node.InContainer()

	if s.Node.Mode == Member && !s.Record.Erasure.Sent {
		s.Record.Erasure = s.erasure()
	}

	return s.stay(s.retainedBecause(why))
}

func (s Snapshot) retained() Decision {
	if s.wiped() && s.Claimant.Machine != Deleting {
		return s.free()
	}

	return s.stay(cmp.Or(s.wrongUUID(), s.retainedBecause(s.Record.Problem)))
}

func (s Snapshot) retainedBecause(why string) Status {
	if left := s.leftovers(); s.unconfigured() && len(left.findings) > 0 {
		return s.retainedWith(left, why)
	}

	if s.Record.Container {
		return s.status(infrastructurev1.RetainedReason, "may still hold secrets and data, because %s. To reuse it, delete the container and "+
			"its volumes, and create it again with address %s", why, s.Spec.Address)
	}

	if s.Claimant.FormerMember {
		return s.status(infrastructurev1.RetainedReason, "may still hold secrets and etcd's data, because %s. Ichor shuts it down whenever it responds. "+
			"To reuse it, run %s, and then switch it on", why, former.Erasure(s.Record.Claim.MachineName).Command())
	}

	return s.status(infrastructurev1.RetainedReason, "may still hold secrets and data, because %s. To reuse it, save what you need, "+
		"and %s", why, s.resetAdvice())
}

// wiped reports whether the host is unconfigured, and has nothing left that a reset was to erase.
func (s Snapshot) wiped() bool { return s.unconfigured() && len(s.leftovers().findings) == 0 }

// unconfigured reports whether the expected host is in maintenance mode, and the last call has had time to take effect.
func (s Snapshot) unconfigured() bool {
	return s.Node.Mode == Maintenance && s.lastCallSettled() && !s.wrongUUID().isSet()
}

// freeAfterMachine frees a wiped host once its Machine and Node are gone. The next Machine would reuse the Node's name.
func (s Snapshot) freeAfterMachine() Decision {
	if s.Claimant.Machine != Deleting {
		return s.free()
	}

	s.Record.Wiped = true

	return s.stay(s.status(infrastructurev1.ReleasingReason, "has been reset, and becomes available when Machine %s is gone", s.Record.Claim.MachineName))
}
