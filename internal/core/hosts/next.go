// SPDX-License-Identifier: Apache-2.0

package hosts

import (
	"cmp"
	"fmt"
	"strings"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
)

// Call is a call that changes a host.
type Call string

// The calls that change a host.
const (
	ApplyConfig Call = "ApplyConfig"
	Reset       Call = "Reset"
	Reboot      Call = "Reboot"
	ShutDown    Call = "ShutDown"

	// Wipe erases the Devices that a reset has left.
	Wipe Call = "Wipe"

	// DiscardData deletes the Machine's bootstrap data, which the bootstrap provider then renders again.
	DiscardData Call = "DiscardData"
)

// Decision is the next step of a host. The record is stored first, and the call is made only if that succeeds.
type Decision struct {
	Record Record

	// Call is empty if there is nothing to do.
	Call Call

	// Devices are the disks and partitions for Wipe.
	Devices []string

	Status
}

// After returns the record to store after the call. rejection is the host's error if it rejected the call, or else "".
// The next probe shows any other outcome. A shutdown leaves the recorded problem unchanged.
func (d Decision) After(rejection string) Record {
	if d.Call != ShutDown {
		d.Record.Problem = rejection
	}

	return d.Record
}

var handlers = map[infrastructurev1.HostPhase]func(Snapshot) Decision{
	infrastructurev1.HostAvailable:    Snapshot.available,
	infrastructurev1.HostClaimed:      Snapshot.claimed,
	infrastructurev1.HostProvisioning: Snapshot.provisioning,
	infrastructurev1.HostProvisioned:  Snapshot.provisioned,
	infrastructurev1.HostReleasing:    Snapshot.releasing,
	infrastructurev1.HostRetained:     Snapshot.retained,
}

// Next returns the next step of a host. Only Claim takes a host out of phase Available.
func Next(s Snapshot) Decision { return handlers[s.Record.Phase](s) }

func (s Snapshot) available() Decision {
	if problem := s.notConfigurable(); problem.isSet() {
		return s.stay(problem)
	}

	s.Record.SystemUUID = s.Node.SystemUUID

	return s.stay(Status{Reason: infrastructurev1.AvailableReason})
}

// claimed returns the next step of a claimed host: free it, adopt it, or install Talos once its config is checked.
func (s Snapshot) claimed() Decision {
	hasOtherHost := s.Claimant.Host != "" && s.Claimant.Host != s.Name
	if !s.Claimant.wantsHost() || hasOtherHost {
		return s.free()
	}

	if s.Record.Adopted {
		return s.adopting()
	}

	if problem := s.notConfigurable(); problem.isSet() {
		return s.stay(problem)
	}

	if s.Claimant.Host == "" || !s.Claimant.HasBootstrapData || s.Install.Data == DataMissing {
		return s.stay(s.waitingForData())
	}

	// The hostname is recorded first, so that of two hosts that are claimed at once, the later one sees the other's.
	if hostname := s.Install.Config.Hostname; s.Record.Hostname != hostname {
		s.Record.Hostname = hostname

		return s.stay(s.status(infrastructurev1.WaitingForBootstrapDataReason, "is checking the config of Machine %s", s.Record.Claim.MachineName))
	}

	s.Record.Schematic = cmp.Or(s.Record.Schematic, s.Install.awaitedSchematic())

	if problem := cmp.Or(s.unsuitableImage(), s.whyInstallWouldFail()); problem.isSet() {
		return s.stay(problem)
	}

	return s.install()
}

// install decides to send the config. It first discards bootstrap data that may predate an edit, such as a fixed disk.
func (s Snapshot) install() Decision {
	waiting := s.waitingForData()
	if s.Record.Problem != "" {
		waiting = s.starting()
	}

	if s.Install.Data == DataMissing {
		return s.stay(waiting)
	}

	if s.Install.Data == DataOld {
		return Decision{Record: s.Record, Call: DiscardData, Status: waiting}
	}

	if problem := s.Install.Unconfirmed; problem.isSet() {
		return s.stay(s.status(problem.Reason, "gets no config for Machine %s, because %s", s.Record.Claim.MachineName, problem.Message))
	}

	s.Record.Phase = infrastructurev1.HostProvisioning
	s.Record.SystemUUID = s.Node.SystemUUID
	s.Record.Container = s.Node.InContainer()
	s.Record.Disks = s.Install.Disks
	s.Record.InstallDisk = s.Install.Target.Selector
	s.Record.Attempts.Boot = s.Node.Boot

	return s.call(ApplyConfig, s.starting())
}

func (s Snapshot) waitingForData() Status {
	return s.status(infrastructurev1.WaitingForBootstrapDataReason,
		"is waiting for the bootstrap data of Machine %s; if this lasts, see its TalosConfig", s.Record.Claim.MachineName)
}

// provisioning waits for a configured host to run the installed Talos, and retries if it stays in maintenance mode.
func (s Snapshot) provisioning() Decision {
	if s.Claimant.HostMachine != Present {
		return s.release()
	}

	if s.Node.Mode == Member && s.Node.Installed && !s.Node.Busy && !s.wrongUUID().isSet() {
		s.Record.Phase = infrastructurev1.HostProvisioned
		s.Record.Problem = ""
		s.Record.Attempts = Attempts{}

		return s.provisioned()
	}

	if s.Node.Mode != Maintenance || !s.lastCallSettled() || !s.Claimant.wantsHost() {
		return s.stay(cmp.Or(s.wrongUUID(), s.starting()))
	}

	return s.retryInstall()
}

// starting describes a host that has been sent its config.
func (s Snapshot) starting() Status {
	switch {
	case s.Record.Problem != "":
		return s.status(infrastructurev1.ConfigRejectedReason, "is not configured: %s; correct the config, then delete Machine %s",
			s.Record.Problem, s.Record.Claim.MachineName)
	case s.Node.Mode != Unreachable && s.Node.Problem != "":
		return s.status(infrastructurev1.ProvisioningReason, "has been sent its config, but %s", s.Node.Problem)
	default:
		return s.status(infrastructurev1.ProvisioningReason, "has been sent its config and is starting. A worker responds only once the "+
			"control plane runs. If this lasts, check the console, and that the host has address %s", s.Spec.Address)
	}
}

func (s Snapshot) provisioned() Decision {
	if s.Claimant.HostMachine != Present {
		return s.release()
	}

	// A config is never sent again, because the bootstrap data may be outdated, and etcd still lists the old member.
	if s.Node.Mode == Maintenance {
		return s.stay(s.status(infrastructurev1.ConfigLostReason,
			"is in maintenance mode again; delete Machine %s to release the host", s.Record.Claim.MachineName))
	}

	if problem := cmp.Or(s.notIn(Member), s.wrongUUID()); problem.isSet() {
		return s.stay(problem)
	}

	s.Record.NodeName = cmp.Or(s.Node.NodeName, s.Record.NodeName)

	return s.stay(Status{Reason: infrastructurev1.ProvisionedReason})
}

// notConfigurable returns why the host must not receive a config, or the zero Status.
func (s Snapshot) notConfigurable() Status {
	return cmp.Or(s.duplicate(), s.notIn(Maintenance), s.wrongUUID(), s.wrongFingerprint())
}

func (s Snapshot) duplicate() Status {
	// A node with its cluster's certificate is certainly this host, even if another TalosHost has the same address.
	authenticated := s.Node.Mode == Member && s.Record.Phase != infrastructurev1.HostClaimed

	if s.Duplicate == "" || authenticated {
		return Status{}
	}

	return s.status(infrastructurev1.DuplicateAddressReason, "shares an address with %s; %s", s.Duplicate, s.duplicateRemedy())
}

// notIn returns the problem if the host is not in the given mode, and otherwise the zero Status.
func (s Snapshot) notIn(mode Mode) Status {
	switch {
	case s.Node.Mode == mode:
		return Status{}
	case s.Node.Mode == Unreachable:
		return s.status(infrastructurev1.UnreachableReason, "is unreachable: %s", s.Node.Problem)
	case mode == Maintenance:
		return s.status(infrastructurev1.AlreadyConfiguredReason, "already has a config, and may belong to another cluster; correct its "+
			"address (%s), or reset the machine to maintenance mode", s.Spec.AddressInMaintenance())
	default:
		return s.status(infrastructurev1.IdentityMismatchReason, "does not respond as the node of Machine %s: %s. Check its address (%s) first",
			s.Record.Claim.MachineName, s.Node.Problem, s.Spec.Address)
	}
}

func (s Snapshot) wrongUUID() Status {
	expected := cmp.Or(s.Spec.SystemUUID, s.Record.SystemUUID)
	identified := s.Node.Mode == Maintenance || s.Node.Mode == Member

	if !identified || expected == "" || strings.EqualFold(expected, s.Node.SystemUUID) {
		return Status{}
	}

	return s.status(infrastructurev1.IdentityMismatchReason, "reports system UUID %q instead of %s; correct its address, or set spec.systemUUID "+
		"if the hardware was replaced", s.Node.SystemUUID, expected)
}

func (s Snapshot) wrongFingerprint() Status {
	if expected := s.Spec.CertificateFingerprint; expected == "" || expected == s.Node.Boot { // Boot is the fingerprint here.
		return Status{}
	}

	return s.status(infrastructurev1.IdentityMismatchReason,
		"has another certificate than expected. Talos replaces it at each boot, every 12 hours, and when the host's time or address changes; "+
			"copy spec.certificateFingerprint from the console again, shortly before the host is claimed")
}

// lastCallSettled reports whether the last call has had time to take effect.
func (s Snapshot) lastCallSettled() bool { return s.Now.Sub(s.Record.LastCall) >= s.Timing.Retry }

func (s Snapshot) status(reason, format string, args ...any) Status {
	return Status{Reason: reason, Message: "TalosHost " + s.Name + " " + fmt.Sprintf(format, args...)}
}

func (s Snapshot) stay(status Status) Decision { return Decision{Record: s.Record, Status: status} }

func (s Snapshot) call(call Call, status Status) Decision {
	s.Record.LastCall = s.Now

	return Decision{Record: s.Record, Call: call, Status: status}
}

func (s Snapshot) free() Decision {
	s.Record = Record{Phase: infrastructurev1.HostAvailable, SystemUUID: s.Record.SystemUUID, InstallDisk: s.Record.InstallDisk}

	return s.available()
}
