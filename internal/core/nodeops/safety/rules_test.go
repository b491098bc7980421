// SPDX-License-Identifier: Apache-2.0

package safety_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/util/intstr"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/nodeops/safety"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

// rebootOf returns the safe reboot of the worker w1, or of cp0, which is one of three control-plane nodes.
func rebootOf(machine string) safety.Disruption {
	d := safety.Disruption{
		Facts: nodeopstest.Facts(), Machine: machine, ControlPlane: machine == "cp0", Work: &nodeops.Work{Kind: nodeops.KindReboot, Impact: nodeops.ImpactReboot},
		Request: storage.Request{Node: machine, Policy: storage.PolicyOf(nil)},
	}
	d.Etcd = nodeopstest.Etcd(up, up, up)
	d.APIServers = health.APIServers{{Machine: "cp0", Responded: true}, {Machine: "cp1", Responded: true}}

	return d
}

// rebootOf returns a safe reboot of the worker w1, or of cp0 in a control plane with three healthy etcd members. Each
// case changes that situation, and expects the reason with which the safety rules block the reboot. By default, only
// one worker may be unavailable.
func TestEachRuleBlocksTheRebootThatItMust(t *testing.T) {
	for name, test := range map[string]struct {
		machine string
		given   func(*safety.Disruption)
		reason  string // empty if the node may reboot
	}{
		"a safe worker":             {machine: "w1", given: func(*safety.Disruption) {}},
		"a safe control-plane node": {machine: "cp0", given: func(*safety.Disruption) {}},
		"an etcd member is down":    {machine: "cp0", given: func(d *safety.Disruption) { d.Etcd = nodeopstest.Etcd(up, up, down) }, reason: controlplanev1.EtcdUnsafeReason},
		"an API server is down":     {machine: "cp0", given: func(d *safety.Disruption) { d.APIServers[1].NotReady = "refused" }, reason: controlplanev1.NodesUnavailableReason},
		"the manager's only node":   {machine: "w1", given: func(d *safety.Disruption) { d.Manager = safety.Manager{Node: "w1", Pinned: true} }, reason: controlplanev1.DowntimeNotAllowedReason},
		"the manager can move":      {machine: "w1", given: func(d *safety.Disruption) { d.Manager = safety.Manager{Node: "w1"} }},
		"the manager is elsewhere":  {machine: "w1", given: func(d *safety.Disruption) { d.Manager = safety.Manager{Node: "w2", Pinned: true} }},
		"another worker is down":    {machine: "w1", given: func(d *safety.Disruption) { d.Workers.Add("", "w2", true) }, reason: controlplanev1.NodesUnavailableReason},
		"its own lease entry":       {machine: "w1", given: func(d *safety.Disruption) { d.Workers.AddLeased("", "w1", false) }},
		"two workers may be down": {machine: "w1", given: func(d *safety.Disruption) {
			d.Budget.Limit = new(intstr.FromInt32(2))
			d.Workers.AddLeased("", "w1", false)
			d.Workers.Add("", "w2", true)
		}},
		"a system other than Longhorn blocks": {machine: "w1", given: func(d *safety.Disruption) {
			d.Storage = append(d.Storage, unreadableSystem{})
		}, reason: controlplanev1.StorageUnsafeReason},
		"the storage checks are missing": {machine: "w1", given: func(d *safety.Disruption) { d.Storage = nil }, reason: controlplanev1.NodesUnavailableReason},
	} {
		t.Run(name, func(t *testing.T) {
			d := rebootOf(test.machine)
			test.given(&d)

			NewWithT(t).Expect(d.Check().Reason).To(Equal(test.reason), name)
		})
	}
}

// A fact is an input of the safety rules, such as the state of etcd or Longhorn. A reboot is blocked if a fact that it
// needs was not read or its read failed, but not if the check for that fact is turned off.
func TestUnreadFactBlocksAndOneThatIsOffDoesNot(t *testing.T) {
	g := NewWithT(t)
	needed := map[safety.Fact]bool{}

	for _, machine := range []string{"w1", "cp0"} {
		for _, fact := range safety.Needs(machine == "cp0", rebootOf(machine).Work) {
			d := rebootOf(machine)
			needed[fact] = true

			delete(d.Readings, fact)
			g.Expect(d.Check().Message).To(Equal("Ichor has not read " + string(fact)))

			d.Readings[fact] = safety.Reading{Problem: "the read failed"}
			g.Expect(d.Check().Message).To(Equal("the read failed"))

			d.Readings[fact] = safety.Reading{State: safety.Off}
			g.Expect(d.Check()).To(BeZero())
		}
	}

	for _, rule := range safety.Rules {
		g.Expect(needed).To(HaveKey(rule.Fact), "a reboot needs every fact")
	}
}

// A failed read of a safety fact normally blocks a reboot. The exception is the repair of a control-plane node whose
// own API server is down, because the read may not succeed until that repair is done.
func TestFailedReadLetsOnlyTheRepairOfANodeWithoutAnAPIServerPass(t *testing.T) {
	g := NewWithT(t)
	d := rebootOf("cp0")
	d.Work.Purpose = nodeops.PurposeRepair
	d.Readings[safety.FactManager] = safety.Reading{Problem: "unreachable"}
	g.Expect(d.Check().Message).To(Equal("unreachable"))

	d.APIServers[0].NotReady = "refused"
	g.Expect(d.Check()).To(BeZero())

	delete(d.Readings, safety.FactManager)
	g.Expect(d.Check().Blocks()).To(BeTrue(), "the read must at least be tried")
}

// The age of a safety decision is that of its oldest input. Checks that are turned off and reads that failed do not
// count, so the oldest one here is that of the manager, a minute ago.
func TestVerdictIsAsOldAsItsOldestFactThatIsRead(t *testing.T) {
	now := nodeopstest.Now
	readings := safety.Readings{
		safety.FactStorage:      {State: safety.Off, Time: now.Add(-time.Hour)},
		safety.FactManager:      {State: safety.Read, Time: now.Add(-time.Minute)},
		safety.FactControlPlane: {State: safety.Read, Time: now.Add(-time.Second)},
		safety.FactWorkers:      {Problem: "unreachable"},
	}

	NewWithT(t).Expect(readings.Oldest()).To(Equal(now.Add(-time.Minute)))
}
