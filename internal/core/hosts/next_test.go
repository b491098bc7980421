// SPDX-License-Identifier: Apache-2.0

package hosts_test

import (
	"cmp"
	"strings"
	"testing"
	"time"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/test/framework/check"
)

const (
	ownUUID   = "11111111-1111-1111-1111-11111111111a"
	otherUUID = "22222222-2222-2222-2222-222222222222"
)

var (
	start = time.Date(2026, time.January, 1, 0, 0, 0, 0, time.UTC)
	claim = infrastructurev1.HostClaim{ClusterName: "c", MachineName: "m", HostMachineName: "hm"}
)

// hostIn returns a snapshot of a TalosHost in the given phase, with nothing that blocks the host's next step.
func hostIn(phase infrastructurev1.HostPhase) hosts.Snapshot {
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
		deletedAndDrained(&s)
	case infrastructurev1.HostRetained:
		s.Claimant = hosts.Claimant{}
		s.Node.Mode = hosts.Foreign
	case infrastructurev1.HostProvisioning, infrastructurev1.HostProvisioned:
	}

	return s
}

type change = func(*hosts.Snapshot)

func deletedAndDrained(s *hosts.Snapshot) {
	s.Claimant.HostMachine = hosts.Deleting
	s.Claimant.Machine = hosts.Deleting
	s.Claimant.Drained = true
}

func inMaintenanceMode(s *hosts.Snapshot) { s.Node.Mode = hosts.Maintenance }
func unreachable(s *hosts.Snapshot)       { s.Node = hosts.Node{Problem: "no route"} }
func nodeOfAnotherCA(s *hosts.Snapshot) {
	s.Node = hosts.Node{Mode: hosts.Foreign, Problem: "another CA"}
}
func otherHardware(s *hosts.Snapshot)     { s.Node.SystemUUID = otherUUID }
func addressUsedByTwin(s *hosts.Snapshot) { s.Duplicate = "TalosHost ns/twin" }
func calledASecondAgo(s *hosts.Snapshot)  { s.Record.LastCall = s.Now.Add(-time.Second) }
func nodeBusy(s *hosts.Snapshot)          { s.Node.Busy = true }
func notInstalled(s *hosts.Snapshot) {
	s.Node.Installed = false
	s.Node.Problem = "no disk"
}
func clusterDeleted(s *hosts.Snapshot)   { s.Claimant.Teardown = true }
func machineGone(s *hosts.Snapshot)      { s.Claimant = hosts.Claimant{} }
func releaseTimedOut(s *hosts.Snapshot)  { s.Now = s.Now.Add(s.Timing.ReleaseTimeout) }
func lastCallRejected(s *hosts.Snapshot) { s.Record.Problem = "it said no" }

func withSpareAMinuteLater(s *hosts.Snapshot) {
	s.HasSpare = true
	s.Now = s.Now.Add(time.Minute)
}

func dataAtRisk(s *hosts.Snapshot) { s.DataAtRisk = "last replica" }

func releasePolicy(releasePolicy infrastructurev1.ReleasePolicy) change {
	return func(s *hosts.Snapshot) { s.Spec.Release.Policy = releasePolicy }
}

func pinsTheNodesFingerprint(s *hosts.Snapshot) { s.Spec.CertificateFingerprint = s.Node.Boot }
func pinsAnotherFingerprint(s *hosts.Snapshot)  { s.Spec.CertificateFingerprint = "other" }

const realUUID = "4c4c4544-0039-3510-8052-b7c04f4e3732"

func inContainer(s *hosts.Snapshot) { s.Node.Platform = "container" }

func withIPv4Link(s *hosts.Snapshot) {
	s.Node.Links = []infrastructurev1.HostLink{{Addresses: []string{"192.0.2.1/24"}}}
}

func atAddress(address string) change { return func(s *hosts.Snapshot) { s.Spec.Address = address } }

func withUUID(value string) change {
	return func(s *hosts.Snapshot) {
		s.Node.SystemUUID = value
		s.Record.SystemUUID = value
	}
}

// install returns a change that sets the config for the host's first installation, in a Cluster that uses Talos' default subnets.
func install(install hosts.Install) change {
	install.Cluster = &clusterv1.Cluster{}

	return func(s *hosts.Snapshot) { s.Install = install }
}

var unregisteredSchematic = hosts.Install{
	Config: hosts.Config{Installer: "factory/abc:v1"}, SchematicProblem: "no zsf", Schematics: []string{"abc"}, ToRegister: []string{"abc"},
}

func awaitsSchematic(s *hosts.Snapshot) { s.Record.Schematic = "abc" }

type given []change

// step is an expected decision.
type step struct {
	enters  infrastructurev1.HostPhase // empty if the host stays in its phase
	call    hosts.Call
	reason  string
	message string // a part of it
}

type stepCases map[string]struct {
	given given
	want  step
}

func checkNextStep(t *testing.T, from infrastructurev1.HostPhase, cases stepCases) {
	for name, test := range cases {
		t.Run(name, func(t *testing.T) {
			s := hostIn(from)
			for _, change := range test.given {
				change(&s)
			}

			got := hosts.Next(s)
			check.Equal(t, cmp.Or(test.want.enters, from), got.Record.Phase)
			check.Equal(t, test.want.call, got.Call)
			check.Equal(t, test.want.reason, got.Reason)
			check.Contains(t, got.Message, test.want.message)
		})
	}
}

// An unclaimed host is reported as available only if it responds in maintenance mode, has the recorded or specified
// system UUID, and shares its address with no other host. Each case edits such a host, at 192.0.2.1, and expects a
// reason and part of the message.
func TestHostIsAvailableOnlyInMaintenanceModeWithItsOwnIdentity(t *testing.T) {
	checkNextStep(t, infrastructurev1.HostAvailable, stepCases{
		"in maintenance mode": {given{}, step{reason: infrastructurev1.AvailableReason}},
		"first seen":          {given{func(s *hosts.Snapshot) { s.Record.SystemUUID = "" }}, step{reason: infrastructurev1.AvailableReason}},
		"unreachable":         {given{unreachable}, step{reason: infrastructurev1.UnreachableReason, message: "no route"}},
		"configured":          {given{nodeOfAnotherCA}, step{reason: infrastructurev1.AlreadyConfiguredReason, message: "192.0.2.1"}},
		"other hardware":      {given{otherHardware}, step{reason: infrastructurev1.IdentityMismatchReason, message: "set spec.systemUUID"}},
		"accepted hardware":   {given{otherHardware, func(s *hosts.Snapshot) { s.Spec.SystemUUID = otherUUID }}, step{reason: infrastructurev1.AvailableReason}},
		"UUID in capitals":    {given{func(s *hosts.Snapshot) { s.Spec.SystemUUID = strings.ToUpper(ownUUID) }}, step{reason: infrastructurev1.AvailableReason}},
		"duplicate address":   {given{addressUsedByTwin}, step{reason: infrastructurev1.DuplicateAddressReason, message: "ns/twin"}},
	})
}

// A config holds secrets and erases a disk, so a claimed host gets it only if it is the expected machine and the config
// can work on it. If the Machine no longer wants the host, it is freed. Each case edits a host in maintenance mode
// whose Machine has current bootstrap data, and expects a step: a new phase, a Talos call, a reason and part of the
// message.
func TestClaimedHostGetsAConfigOnlyIfItsIdentityAndTheConfigAreVerified(t *testing.T) {
	sendsConfig := step{enters: infrastructurev1.HostProvisioning, call: hosts.ApplyConfig, reason: infrastructurev1.ProvisioningReason}

	checkNextStep(t, infrastructurev1.HostClaimed, stepCases{
		"ready":                     {given{}, sendsConfig},
		"matching fingerprint":      {given{pinsTheNodesFingerprint}, sendsConfig},
		"renewed certificate":       {given{pinsAnotherFingerprint}, step{reason: infrastructurev1.IdentityMismatchReason, message: "every 12 hours"}},
		"suitable config":           {given{install(hosts.Install{Config: hosts.Config{NodeIDKey: true}}), withUUID(realUUID)}, sendsConfig},
		"in the service subnet":     {given{install(hosts.Install{}), atAddress("10.100.0.11")}, step{reason: infrastructurev1.ConfigUnsuitableReason, message: "service subnet 10.96.0.0/12"}},
		"only IPv6":                 {given{install(hosts.Install{}), atAddress("2001:db8::11")}, step{reason: infrastructurev1.ConfigUnsuitableReason, message: "no node IP"}},
		"IPv6 beside IPv4":          {given{install(hosts.Install{}), atAddress("2001:db8::11"), withIPv4Link}, sendsConfig},
		"placeholder UUID":          {given{install(hosts.Install{Config: hosts.Config{NodeIDKey: true}}), withUUID("")}, step{reason: infrastructurev1.ConfigUnsuitableReason, message: "nodeID"}},
		"hostname not recorded":     {given{install(hosts.Install{Config: hosts.Config{Hostname: "a"}})}, step{reason: infrastructurev1.WaitingForBootstrapDataReason}},
		"copied hostname":           {given{install(hosts.Install{SameHostname: "twin"})}, step{reason: infrastructurev1.ConfigUnsuitableReason, message: "TalosHost twin"}},
		"unregistered schematic":    {given{install(unregisteredSchematic)}, step{reason: infrastructurev1.WaitingForSchematicReason, message: "no zsf"}},
		"another pool's schematic":  {given{install(hosts.Install{SchematicProblem: "no zsf", ToRegister: []string{"abc"}})}, sendsConfig},
		"registration turned off":   {given{install(hosts.Install{Schematics: []string{"abc"}}), awaitsSchematic}, sendsConfig},
		"schematic replaced":        {given{install(hosts.Install{Schematics: []string{"def"}}), awaitsSchematic}, step{reason: infrastructurev1.ConfigUnsuitableReason, message: "no longer has"}},
		"copied static address":     {given{install(hosts.Install{SameAddress: "twin"})}, step{reason: infrastructurev1.ConfigUnsuitableReason, message: "TalosHost twin"}},
		"IPv4 from the config":      {given{install(hosts.Install{Config: hosts.Config{Addresses: []string{"192.0.2.9"}}}), atAddress("2001:db8::11")}, sendsConfig},
		"node IP from the config":   {given{install(hosts.Install{Config: hosts.Config{SelectsNodeIP: true}}), atAddress("2001:db8::11")}, sendsConfig},
		"needs no installer":        {given{install(unregisteredSchematic), inContainer}, sendsConfig},
		"other fingerprint":         {given{pinsAnotherFingerprint}, step{reason: infrastructurev1.IdentityMismatchReason, message: "spec.certificateFingerprint"}},
		"other hardware":            {given{otherHardware}, step{reason: infrastructurev1.IdentityMismatchReason}},
		"duplicate address":         {given{addressUsedByTwin}, step{reason: infrastructurev1.DuplicateAddressReason}},
		"configured meanwhile":      {given{nodeOfAnotherCA}, step{reason: infrastructurev1.AlreadyConfiguredReason}},
		"Machine names no host yet": {given{func(s *hosts.Snapshot) { s.Claimant.Host = "" }}, step{reason: infrastructurev1.WaitingForBootstrapDataReason}},
		"no bootstrap data yet":     {given{func(s *hosts.Snapshot) { s.Claimant.HasBootstrapData = false }}, step{reason: infrastructurev1.WaitingForBootstrapDataReason}},
		"Machine has another host":  {given{func(s *hosts.Snapshot) { s.Claimant.Host = "other" }}, step{enters: infrastructurev1.HostAvailable, reason: infrastructurev1.AvailableReason}},
		"Machine is being deleted":  {given{func(s *hosts.Snapshot) { s.Claimant.Machine = hosts.Deleting }}, step{enters: infrastructurev1.HostAvailable, reason: infrastructurev1.AvailableReason}},
		"claimant is gone":          {given{machineGone}, step{enters: infrastructurev1.HostAvailable, reason: infrastructurev1.AvailableReason}},
	})
}

// A provisioning host becomes provisioned once its own node runs. While it stays in maintenance mode, the config is
// sent again, unless one was just sent, the hardware differs, or the Machine is being deleted. Each case edits a host
// whose node has installed Talos and started, and expects a step: a new phase, a Talos call, a reason and part of the
// message.
func TestProvisioningRetriesTheConfigUntilTheHostsOwnNodeHasStarted(t *testing.T) {
	checkNextStep(t, infrastructurev1.HostProvisioning, stepCases{
		"started":                         {given{}, step{enters: infrastructurev1.HostProvisioned, reason: infrastructurev1.ProvisionedReason}},
		"installing":                      {given{nodeBusy}, step{reason: infrastructurev1.ProvisioningReason, message: "is starting"}},
		"installation failed":             {given{notInstalled}, step{reason: infrastructurev1.ProvisioningReason, message: "no disk"}},
		"deleted after a failed install":  {given{notInstalled, deletedAndDrained}, step{enters: infrastructurev1.HostReleasing, call: hosts.Reboot, reason: infrastructurev1.ReleasingReason}},
		"another node responds":           {given{otherHardware}, step{reason: infrastructurev1.IdentityMismatchReason}},
		"another cluster responds":        {given{nodeOfAnotherCA}, step{reason: infrastructurev1.ProvisioningReason, message: "another CA"}},
		"config is on its way":            {given{inMaintenanceMode, calledASecondAgo}, step{reason: infrastructurev1.ProvisioningReason}},
		"config was lost":                 {given{inMaintenanceMode}, step{call: hosts.ApplyConfig, reason: infrastructurev1.ProvisioningReason}},
		"config was rejected":             {given{inMaintenanceMode, lastCallRejected}, step{call: hosts.ApplyConfig, reason: infrastructurev1.ConfigRejectedReason, message: "it said no"}},
		"other hardware on a retry":       {given{inMaintenanceMode, otherHardware}, step{reason: infrastructurev1.IdentityMismatchReason}},
		"no retry in a deletion":          {given{inMaintenanceMode, func(s *hosts.Snapshot) { s.Claimant.Machine = hosts.Deleting }}, step{reason: infrastructurev1.ProvisioningReason}},
		"deletion awaits the sent config": {given{deletedAndDrained, inMaintenanceMode, calledASecondAgo}, step{enters: infrastructurev1.HostReleasing, reason: infrastructurev1.ReleasingReason, message: "is being reset"}},
	})
}

// A reset erases data, so a host is reset only after its Machine was deleted and drained. It is retained with its data
// if the drain was skipped, the policy is Retain, or the whole Cluster is deleted without the policy Reset. Each case
// edits a running host of Machine m in Cluster c, and expects a step: a new phase, a Talos call, a reason and part of
// the message.
func TestProvisionedHostIsResetOnlyAfterItsDrainAndIfItsPolicyAllows(t *testing.T) {
	retainedBecause := func(message string) step {
		return step{enters: infrastructurev1.HostRetained, reason: infrastructurev1.RetainedReason, message: message}
	}
	resets := step{enters: infrastructurev1.HostReleasing, call: hosts.Reset, reason: infrastructurev1.ReleasingReason}

	checkNextStep(t, infrastructurev1.HostProvisioned, stepCases{
		"running":                      {given{}, step{reason: infrastructurev1.ProvisionedReason}},
		"rebooting":                    {given{unreachable}, step{reason: infrastructurev1.UnreachableReason}},
		"another node responds":        {given{nodeOfAnotherCA}, step{reason: infrastructurev1.IdentityMismatchReason, message: "another CA"}},
		"reset by hand":                {given{inMaintenanceMode}, step{reason: infrastructurev1.ConfigLostReason, message: "delete Machine m"}},
		"Machine is draining":          {given{func(s *hosts.Snapshot) { s.Claimant.Machine = hosts.Deleting }}, step{reason: infrastructurev1.ProvisionedReason}},
		"deleted before the drain":     {given{deletedAndDrained, func(s *hosts.Snapshot) { s.Claimant.Drained = false }}, step{reason: infrastructurev1.WaitingForMachineDeletionReason}},
		"drained":                      {given{deletedAndDrained}, resets},
		"drain was skipped":            {given{deletedAndDrained, func(s *hosts.Snapshot) { s.Claimant.DrainSkipped = true }}, retainedBecause("did not drain")},
		"Cluster is deleted":           {given{deletedAndDrained, clusterDeleted}, retainedBecause("Cluster c")},
		"a container's Cluster is too": {given{deletedAndDrained, clusterDeleted, inContainer}, retainedBecause("delete the container")},
		"Cluster is deleted, Reset":    {given{deletedAndDrained, clusterDeleted, releasePolicy(infrastructurev1.ReleaseReset)}, resets},
		"Retain":                       {given{deletedAndDrained, releasePolicy(infrastructurev1.ReleaseRetain)}, retainedBecause("policy is Retain")},
		"container":                    {given{deletedAndDrained, inContainer}, step{enters: infrastructurev1.HostReleasing, call: hosts.ShutDown, reason: infrastructurev1.ReleasingReason, message: "shut down"}},
		"Machine was removed by force": {given{func(s *hosts.Snapshot) { s.Claimant = hosts.Claimant{HostMachine: hosts.Deleting} }}, retainedBecause("was removed")},
		"moved ahead of its Machine":   {given{machineGone}, step{reason: infrastructurev1.RetainedReason, message: "hm does not exist"}},
		"abandoned, then reset":        {given{machineGone, inMaintenanceMode}, step{enters: infrastructurev1.HostAvailable, reason: infrastructurev1.AvailableReason}},
	})
}

// A releasing host is sent the reset again until it is back in maintenance mode, unless it is another machine or has
// data at risk. It becomes available once its Machine is gone, or is retained after five minutes. Each case edits a
// host that was released at 00:00, whose Machine m is deleted and drained, and whose node still runs.
func TestReleaseRetriesASafeResetUntilTheHostIsWipedOrTimesOut(t *testing.T) {
	containerWasShutDown := func(s *hosts.Snapshot) {
		s.Record.Container = true
		s.Record.LastCall = s.Record.Released
	}
	aMinuteLater := func(s *hosts.Snapshot) { s.Now = s.Now.Add(time.Minute) }

	checkNextStep(t, infrastructurev1.HostReleasing, stepCases{
		"call was lost":          {given{}, step{call: hosts.Reset, reason: infrastructurev1.ReleasingReason}},
		"call was just made":     {given{calledASecondAgo}, step{reason: infrastructurev1.ReleasingReason}},
		"it has a last replica":  {given{dataAtRisk}, step{reason: infrastructurev1.ReleasingReason, message: "cannot be reset: last replica"}},
		"resetting":              {given{nodeBusy}, step{reason: infrastructurev1.ReleasingReason}},
		"rejected":               {given{lastCallRejected}, step{call: hosts.Reset, reason: infrastructurev1.ReleasingReason, message: "cannot be reset: it said no"}},
		"other hardware":         {given{otherHardware}, step{reason: infrastructurev1.IdentityMismatchReason}},
		"other hardware, wiped":  {given{otherHardware, inMaintenanceMode}, step{reason: infrastructurev1.IdentityMismatchReason}},
		"another cluster":        {given{nodeOfAnotherCA}, step{reason: infrastructurev1.ReleasingReason}},
		"a later twin":           {given{addressUsedByTwin}, step{call: hosts.Reset, reason: infrastructurev1.ReleasingReason}},
		"policy changed":         {given{releasePolicy(infrastructurev1.ReleaseRetain)}, step{enters: infrastructurev1.HostRetained, reason: infrastructurev1.RetainedReason}},
		"never came back":        {given{unreachable, releaseTimedOut}, step{enters: infrastructurev1.HostRetained, reason: infrastructurev1.RetainedReason, message: "within 5m0s (no route)"}},
		"does not respond":       {given{unreachable}, step{reason: infrastructurev1.ReleasingReason, message: "retained unless it returns by 00:05:00 UTC"}},
		"dead, with a spare":     {given{unreachable, withSpareAMinuteLater}, step{enters: infrastructurev1.HostRetained, reason: infrastructurev1.RetainedReason}},
		"resets, with a spare":   {given{unreachable, withSpareAMinuteLater, calledASecondAgo}, step{reason: infrastructurev1.ReleasingReason}},
		"container stops":        {given{unreachable, containerWasShutDown}, step{reason: infrastructurev1.ReleasingReason, message: "shut down"}},
		"container has stopped":  {given{unreachable, containerWasShutDown, aMinuteLater}, step{enters: infrastructurev1.HostRetained, reason: infrastructurev1.RetainedReason, message: "delete the container"}},
		"came back too late":     {given{releaseTimedOut}, step{enters: infrastructurev1.HostRetained, reason: infrastructurev1.RetainedReason}},
		"wiped, old Node exists": {given{inMaintenanceMode}, step{reason: infrastructurev1.ReleasingReason, message: "when Machine m is gone"}},
		"wiped, Machine is gone": {given{inMaintenanceMode, machineGone}, step{enters: infrastructurev1.HostAvailable, reason: infrastructurev1.AvailableReason}},
	})
}

// Ichor never resets a retained host, and only tells the user how to. The host becomes available once the same hardware
// is in maintenance mode and its old Machine is gone. Each case edits a retained host that still has its config and no
// Machine.
func TestRetainedHostIsFreedOnlyAfterAManualResetOnceItsMachineIsGone(t *testing.T) {
	checkNextStep(t, infrastructurev1.HostRetained, stepCases{
		"still configured":       {given{}, step{reason: infrastructurev1.RetainedReason, message: "talosctl reset --nodes 192.0.2.1 "}},
		"reset by hand":          {given{inMaintenanceMode}, step{enters: infrastructurev1.HostAvailable, reason: infrastructurev1.AvailableReason}},
		"reset, old Node exists": {given{inMaintenanceMode, deletedAndDrained}, step{reason: infrastructurev1.RetainedReason}},
		"other hardware":         {given{inMaintenanceMode, otherHardware}, step{reason: infrastructurev1.IdentityMismatchReason}},
	})
}

// A host that is released during provisioning may already have registered a Node. Its name must be recorded with the
// reset, because the host cannot report it afterward and the Node is still to be deleted.
func TestNodeNameIsRecordedBeforeAProvisioningHostIsReset(t *testing.T) {
	s := hostIn(infrastructurev1.HostProvisioning)
	s.Node.NodeName = "node"
	deletedAndDrained(&s)

	if decision := hosts.Next(s); decision.Call != hosts.Reset || decision.Record.NodeName != "node" {
		t.Errorf("got %+v, want a reset and the Node's name", decision)
	}
}

// A host's state is stored as JSON in an annotation, and this stored form must stay readable. A host whose record is
// empty or has no known phase must not be claimed, because it may be in use.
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
