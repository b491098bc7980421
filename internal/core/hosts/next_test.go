// SPDX-License-Identifier: Apache-2.0

package hosts_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/hosts"
)

const (
	ownUUID   = "11111111-1111-1111-1111-11111111111a"
	otherUUID = "22222222-2222-2222-2222-222222222222"
)

var (
	start = time.Date(2026, time.January, 1, 0, 0, 0, 0, time.UTC)
	claim = infrastructurev1.HostClaim{ClusterName: "c", MachineName: "m", HostMachineName: "hm"}
)

// in returns a snapshot of a TalosHost in the given phase, with nothing that blocks the host's next step.
func in(phase infrastructurev1.HostPhase) hosts.Snapshot {
	s := hosts.Snapshot{
		Now: start, Timing: hosts.DefaultTiming(), Name: "h", Spec: infrastructurev1.TalosHostSpec{Address: "192.0.2.1"},
		Record:   hosts.Record{Phase: phase, Claim: claim, SystemUUID: ownUUID, Released: start},
		Claimant: hosts.Claimant{HostMachine: hosts.Present, Machine: hosts.Present, Host: "h", HasBootstrapData: true},
		Node:     hosts.Node{Mode: hosts.Member, SystemUUID: ownUUID, Boot: "boot", Installed: true},
	}

	switch phase {
	case infrastructurev1.HostAvailable, infrastructurev1.HostClaimed:
		s.Node.Mode = hosts.Maintenance
	case infrastructurev1.HostReleasing:
		drained(&s)
	case infrastructurev1.HostRetained:
		s.Claimant, s.Node.Mode = hosts.Claimant{}, hosts.Foreign
	case infrastructurev1.HostProvisioning, infrastructurev1.HostProvisioned:
	}

	return s
}

type change = func(*hosts.Snapshot)

func drained(s *hosts.Snapshot) {
	s.Claimant.HostMachine, s.Claimant.Machine, s.Claimant.Drained = hosts.Deleting, hosts.Deleting, true
}

func maintenance(s *hosts.Snapshot)  { s.Node.Mode = hosts.Maintenance }
func unreachable(s *hosts.Snapshot)  { s.Node = hosts.Node{Problem: "no route"} }
func foreign(s *hosts.Snapshot)      { s.Node = hosts.Node{Mode: hosts.Foreign, Problem: "another CA"} }
func swapped(s *hosts.Snapshot)      { s.Node.SystemUUID = otherUUID }
func duplicate(s *hosts.Snapshot)    { s.Duplicate = "ns/twin" }
func justCalled(s *hosts.Snapshot)   { s.Record.LastCall = s.Now.Add(-time.Second) }
func starting(s *hosts.Snapshot)     { s.Node.Busy = true }
func notInstalled(s *hosts.Snapshot) { s.Node.Installed, s.Node.Problem = false, "no disk" }
func teardown(s *hosts.Snapshot)     { s.Claimant.Teardown = true }
func gone(s *hosts.Snapshot)         { s.Claimant = hosts.Claimant{} }
func timedOut(s *hosts.Snapshot)     { s.Now = s.Now.Add(s.Timing.ReleaseTimeout) }
func rejected(s *hosts.Snapshot)     { s.Record.Problem = "it said no" }

func dataAtRisk(s *hosts.Snapshot) { s.DataAtRisk = "last replica" }

func policy(policy infrastructurev1.ReleasePolicy) change {
	return func(s *hosts.Snapshot) { s.Spec.Release.Policy = policy }
}

func fingerprint(value string) change {
	return func(s *hosts.Snapshot) { s.Spec.CertificateFingerprint = value }
}

const realUUID = "4c4c4544-0039-3510-8052-b7c04f4e3732"

func container(s *hosts.Snapshot) { s.Node.Platform = "container" }

func withIPv4Link(s *hosts.Snapshot) {
	s.Node.Links = []infrastructurev1.HostLink{{Addresses: []string{"192.0.2.1/24"}}}
}

func at(address string) change { return func(s *hosts.Snapshot) { s.Spec.Address = address } }

func uuid(value string) change {
	return func(s *hosts.Snapshot) { s.Node.SystemUUID, s.Record.SystemUUID = value, value }
}

// install returns a change that sets the config for the host's first installation, in a Cluster that uses Talos' default subnets.
func install(install hosts.Install) change {
	install.Cluster = &clusterv1.Cluster{}

	return func(s *hosts.Snapshot) { s.Install = install }
}

var unregistered = hosts.Install{
	Config: hosts.Config{Installer: "factory/abc:v1"}, SchematicProblem: "no zsf", Schematics: []string{"abc"}, ToRegister: []string{"abc"},
}

func awaited(s *hosts.Snapshot) { s.Record.Schematic = "abc" }

func TestHostAdvancesThroughItsLifecyclePhases(t *testing.T) {
	// row is a test case. want holds the next phase, the call if there is one, and the reason. Any text after a colon must be in the
	// message.
	type row struct {
		changes []change
		want    string
	}

	given := func(want string, changes ...change) row { return row{changes, want} }

	for phase, rows := range map[infrastructurev1.HostPhase]map[string]row{
		infrastructurev1.HostAvailable: {
			"in maintenance mode": given("Available Available"),
			"first seen":          given("Available Available", func(s *hosts.Snapshot) { s.Record.SystemUUID = "" }),
			"unreachable":         given("Available Unreachable: no route", unreachable),
			"configured":          given("Available AlreadyConfigured: 192.0.2.1", foreign),
			"other hardware":      given("Available IdentityMismatch: set spec.systemUUID", swapped),
			"accepted hardware":   given("Available Available", swapped, func(s *hosts.Snapshot) { s.Spec.SystemUUID = otherUUID }),
			"UUID in capitals":    given("Available Available", func(s *hosts.Snapshot) { s.Spec.SystemUUID = strings.ToUpper(ownUUID) }),
			"duplicate address":   given("Available DuplicateAddress: ns/twin", duplicate),
		},
		infrastructurev1.HostClaimed: {
			"ready":                    given("Provisioning ApplyConfig Provisioning"),
			"matching fingerprint":     given("Provisioning ApplyConfig Provisioning", fingerprint("boot")),
			"renewed certificate":      given("Claimed IdentityMismatch: every 12 hours", fingerprint("other")),
			"suitable config":          given("Provisioning ApplyConfig Provisioning", install(hosts.Install{Config: hosts.Config{NodeIDKey: true}}), uuid(realUUID)),
			"in the service subnet":    given("Claimed ConfigUnsuitable: service subnet 10.96.0.0/12", install(hosts.Install{}), at("10.100.0.11")),
			"only IPv6":                given("Claimed ConfigUnsuitable: no node IP", install(hosts.Install{}), at("2001:db8::11")),
			"IPv6 beside IPv4":         given("Provisioning ApplyConfig Provisioning", install(hosts.Install{}), at("2001:db8::11"), withIPv4Link),
			"placeholder UUID":         given("Claimed ConfigUnsuitable: nodeID", install(hosts.Install{Config: hosts.Config{NodeIDKey: true}}), uuid("")),
			"hostname not recorded":    given("Claimed WaitingForBootstrapData", install(hosts.Install{Config: hosts.Config{Hostname: "a"}})),
			"copied hostname":          given("Claimed ConfigUnsuitable: TalosHost twin", install(hosts.Install{SameHostname: "twin"})),
			"unregistered schematic":   given("Claimed WaitingForSchematic: no zsf", install(unregistered)),
			"another pool's schematic": given("Provisioning ApplyConfig Provisioning", install(hosts.Install{SchematicProblem: "no zsf", ToRegister: []string{"abc"}})),
			"registration turned off":  given("Provisioning ApplyConfig Provisioning", install(hosts.Install{Schematics: []string{"abc"}}), awaited),
			"schematic replaced":       given("Claimed ConfigUnsuitable: no longer has", install(hosts.Install{Schematics: []string{"def"}}), awaited),
			"copied static address":    given("Claimed ConfigUnsuitable: TalosHost twin", install(hosts.Install{SameAddress: "twin"})),
			"IPv4 from the config":     given("Provisioning ApplyConfig Provisioning", install(hosts.Install{Config: hosts.Config{Addresses: []string{"192.0.2.9"}}}), at("2001:db8::11")),
			"node IP from the config":  given("Provisioning ApplyConfig Provisioning", install(hosts.Install{Config: hosts.Config{SelectsNodeIP: true}}), at("2001:db8::11")),
			"needs no installer":       given("Provisioning ApplyConfig Provisioning", install(unregistered), container),
			"other fingerprint":        given("Claimed IdentityMismatch: spec.certificateFingerprint", fingerprint("other")),
			"other hardware":           given("Claimed IdentityMismatch", swapped),
			"duplicate address":        given("Claimed DuplicateAddress", duplicate),
			"configured meanwhile":     given("Claimed AlreadyConfigured", foreign),
			"no label yet":             given("Claimed WaitingForBootstrapData", func(s *hosts.Snapshot) { s.Claimant.Host = "" }),
			"no data yet":              given("Claimed WaitingForBootstrapData", func(s *hosts.Snapshot) { s.Claimant.HasBootstrapData = false }),
			"Machine has another host": given("Available Available", func(s *hosts.Snapshot) { s.Claimant.Host = "other" }),
			"Machine is being deleted": given("Available Available", func(s *hosts.Snapshot) { s.Claimant.Machine = hosts.Deleting }),
			"claimant is gone":         given("Available Available", gone),
		},
		infrastructurev1.HostProvisioning: {
			"started":                   given("Provisioned Provisioned"),
			"installing":                given("Provisioning Provisioning: is starting", starting),
			"installation failed":       given("Provisioning Provisioning: no disk", notInstalled),
			"deleted after that":        given("Releasing Reboot Releasing", notInstalled, drained),
			"another node responds":     given("Provisioning IdentityMismatch", swapped),
			"another cluster responds":  given("Provisioning Provisioning: another CA", foreign),
			"config is on its way":      given("Provisioning Provisioning", maintenance, justCalled),
			"config was lost":           given("Provisioning ApplyConfig Provisioning", maintenance),
			"config was rejected":       given("Provisioning ApplyConfig ConfigRejected: it said no", maintenance, rejected),
			"other hardware on a retry": given("Provisioning IdentityMismatch", maintenance, swapped),
			"no retry in a deletion":    given("Provisioning Provisioning", maintenance, func(s *hosts.Snapshot) { s.Claimant.Machine = hosts.Deleting }),
			"deleted after the call":    given("Releasing Releasing: is being reset", drained, maintenance, justCalled),
		},
		infrastructurev1.HostProvisioned: {
			"running":                      given("Provisioned Provisioned"),
			"rebooting":                    given("Provisioned Unreachable", unreachable),
			"another node responds":        given("Provisioned IdentityMismatch: another CA", foreign),
			"reset by hand":                given("Provisioned ConfigLost: delete Machine m", maintenance),
			"Machine is draining":          given("Provisioned Provisioned", func(s *hosts.Snapshot) { s.Claimant.Machine = hosts.Deleting }),
			"deleted before the drain":     given("Provisioned WaitingForMachineDeletion", drained, func(s *hosts.Snapshot) { s.Claimant.Drained = false }),
			"drained":                      given("Releasing Reset Releasing", drained),
			"drain was skipped":            given("Retained Retained: did not drain", drained, func(s *hosts.Snapshot) { s.Claimant.DrainSkipped = true }),
			"Cluster is deleted":           given("Retained Retained: Cluster c", drained, teardown),
			"a container's Cluster is too": given("Retained Retained: delete the container", drained, teardown, container),
			"Cluster is deleted, Reset":    given("Releasing Reset Releasing", drained, teardown, policy(infrastructurev1.ReleaseReset)),
			"Retain":                       given("Retained Retained: policy is Retain", drained, policy(infrastructurev1.ReleaseRetain)),
			"container":                    given("Retained ShutDown Retained: container", drained, func(s *hosts.Snapshot) { s.Node.Platform = "container" }),
			"Machine was removed by force": given("Retained Retained: was removed", func(s *hosts.Snapshot) { s.Claimant = hosts.Claimant{HostMachine: hosts.Deleting} }),
			"moved ahead of its Machine":   given("Provisioned Retained: hm does not exist", gone),
			"abandoned, then reset":        given("Available Available", gone, maintenance),
		},
		infrastructurev1.HostReleasing: {
			"call was lost":            given("Releasing Reset Releasing"),
			"call was just made":       given("Releasing Releasing", justCalled),
			"it has a last replica":    given("Releasing Releasing: cannot be reset: last replica", dataAtRisk),
			"resetting":                given("Releasing Releasing", starting),
			"rejected":                 given("Releasing Reset Releasing: cannot be reset: it said no", rejected),
			"other hardware":           given("Releasing IdentityMismatch", swapped),
			"other hardware, no state": given("Releasing IdentityMismatch", swapped, maintenance),
			"another cluster":          given("Releasing Releasing", foreign),
			"duplicate address":        given("Releasing DuplicateAddress", duplicate),
			"policy changed":           given("Retained Retained", policy(infrastructurev1.ReleaseRetain)),
			"never came back":          given("Retained Retained: within 5m0s (no route)", unreachable, timedOut),
			"does not respond":         given("Releasing Releasing: retained unless it returns within 5m0s", unreachable),
			"came back too late":       given("Retained Retained", timedOut),
			"wiped, old Node exists":   given("Releasing Releasing: when Machine m is gone", maintenance),
			"wiped, Machine is gone":   given("Available Available", maintenance, gone),
		},
		infrastructurev1.HostRetained: {
			"still configured":       given("Retained Retained: talosctl reset --nodes 192.0.2.1 "),
			"reset by hand":          given("Available Available", maintenance),
			"reset, old Node exists": given("Retained Retained", maintenance, drained),
			"other hardware":         given("Retained IdentityMismatch", maintenance, swapped),
		},
	} {
		for name, row := range rows {
			t.Run(fmt.Sprint(phase, "/", name), func(t *testing.T) {
				s := in(phase)
				for _, change := range row.changes {
					change(&s)
				}

				decision := hosts.Next(s)
				got := strings.Join(strings.Fields(fmt.Sprintf("%s %s %s", decision.Record.Phase, decision.Call, decision.Reason)), " ")

				if want, part, _ := strings.Cut(row.want, ": "); got != want || !strings.Contains(decision.Message, part) {
					t.Errorf("got %s: %s\nwant %s", got, decision.Message, row.want)
				}
			})
		}
	}
}

func TestNodeNameIsRecordedBeforeAProvisioningHostIsReset(t *testing.T) {
	s := in(infrastructurev1.HostProvisioning)
	s.Node.NodeName = "node"
	drained(&s)

	if decision := hosts.Next(s); decision.Call != hosts.Reset || decision.Record.NodeName != "node" {
		t.Errorf("got %+v, want a reset and the Node's name", decision)
	}
}

func TestStoredHostRecordIsDecodedAndValidated(t *testing.T) {
	const stored = `{"phase":"Releasing","claim":{"clusterName":"c","machineName":"m","hostMachineName":"hm"},"systemUUID":"u","nodeName":"n",` +
		`"lastCall":"2026-01-01T00:00:00Z","released":"2026-01-01T00:00:00Z","wiped":true,"problem":"p"}`

	host := &infrastructurev1.TalosHost{}
	host.Annotations = map[string]string{infrastructurev1.RecordAnnotation: stored}

	want := hosts.Record{
		Phase: infrastructurev1.HostReleasing, Claim: claim, SystemUUID: "u", NodeName: "n", LastCall: start, Released: start, Wiped: true, Problem: "p",
	}
	if got, err := hosts.RecordOf(host); got != want || err != nil {
		t.Errorf("got %+v, %v", got, err)
	}

	for _, invalid := range []string{"", "{}", `{"phase":"Later"}`} {
		host.Annotations[infrastructurev1.RecordAnnotation] = invalid

		if err := hosts.Claim(host, claim, infrastructurev1.HostClaimed); err == nil {
			t.Errorf("a host with record %q was claimed", invalid)
		}
	}
}
