// SPDX-License-Identifier: Apache-2.0

package nodeops_test

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/internal/etcd"
	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/internal/storage"
)

type event func(*nodeops.Operation)

func late(o *nodeops.Operation) { o.Now = o.Now.Add(time.Hour) }
func soon(o *nodeops.Operation) { o.Now = o.Now.Add(2 * time.Minute) }
func unhealthy(o *nodeops.Operation) {
	o.Health = nodeops.Health{{Name: "Node", Problem: "its Node is not ready"}}
}
func undrained(o *nodeops.Operation) { o.Undrained = "waiting for pod x" }
func unreadable(o *nodeops.Operation) {
	o.Disruption.Storage = storage.Unreadable(errors.New("forbidden"))
}
func rebooted(o *nodeops.Operation)    { o.Node.BootID = "second" }
func unconfirmed(o *nodeops.Operation) { o.State.Record.Unconfirmed = true }
func armed(o *nodeops.Operation) {
	o.State.History.Armed = &nodeops.Armed{BootID: "first", Work: upgrade}
}

func upgraded(o *nodeops.Operation) {
	rebooted(o)
	o.Node.System, o.Assessment.Work = target, nodeops.Work{}
}

func retargeted(o *nodeops.Operation) {
	o.Assessment.Goals[nodeops.KindUpgrade], o.Assessment.Work = "other", nodeops.Work{Kind: nodeops.KindUpgrade, Key: "other"}
}

func unreachable(o *nodeops.Operation) {
	o.Unreachable, o.Node, o.Assessment = "unreachable", nodeops.Node{}, nodeops.Assessment{}
}

// members returns an event that sets up an etcd cluster with one member per character of states: "+" is healthy and "-" is down. The node
// under test is the first member.
func members(states string) event {
	return func(o *nodeops.Operation) {
		list, hosts := make([]etcd.Member, len(states)), make([]etcd.Host, len(states))

		for i, state := range states {
			list[i] = etcd.Member{ID: etcd.MemberID(i + 1), Name: fmt.Sprint("cp", i)}
			hosts[i] = etcd.Host{Name: list[i].Name, Recorded: []etcd.MemberID{list[i].ID}}

			if state == '+' {
				hosts[i].View = etcd.View{Answered: true, Data: etcd.DataPresent, Self: list[i].ID, Members: list, Leader: etcd.MemberID(strings.Index(states, "+") + 1)}
			}
		}

		o.Disruption.Machine, o.Disruption.ControlPlane, o.Disruption.Etcd = "cp0", true, etcd.Assess(hosts)
	}
}

// healthyAfter starts the period for which the node must stay healthy, and advances the clock by ten seconds.
func healthyAfter(delay time.Duration) event {
	return func(o *nodeops.Operation) {
		o.Disruption.APIServers = nodeops.APIServers{{Machine: "cp0", Responded: true}}
		o.Now = o.Now.Add(delay)
		o.State = nodeops.Next(*o).State
		o.Now = o.Now.Add(10 * time.Second)
	}
}

func etcdStorage(version string) event   { return func(o *nodeops.Operation) { o.EtcdStorage = version } }
func deletionWaits(o *nodeops.Operation) { o.DeletionWaits = true }
func downtime(o *nodeops.Operation)      { o.Disruption.Request.AllowDowntime = true }

func upgradeAt(step nodeops.Step) *nodeops.Operation {
	o := &nodeops.Operation{
		Now: now, Timing: nodeops.DefaultTiming(), Settings: nodeops.Settings{DrainTimeout: 30 * time.Minute, ReadyTimeout: 20 * time.Minute},
		Granted: nodeops.OperationID(upgrade, nodeops.History{}), Node: nodeops.Node{System: before, BootID: "first"},
		Assessment: nodeops.Assessment{Current: before, Target: target, Work: upgrade, Goals: map[nodeops.Kind]string{nodeops.KindUpgrade: upgrade.Goal}},
		Disruption: nodeops.Disruption{Work: &upgrade, Request: storage.Request{Policy: storage.PolicyOf(nil)}},
	}

	if step != "" {
		o.State.Record = nodeops.Record{
			ID: o.Granted, Work: upgrade, Step: step, Since: now, Before: nodeops.Before{System: before, BootID: "first", Ready: true, EtcdStorage: "3.6.0"},
		}
	}

	return o
}

// describe returns the next step with its action and flags, and all messages.
func describe(d nodeops.Decision) (outcome, messages string) {
	outcome, messages = string(d.State.Record.Step), d.State.Record.Message+d.State.Failure.Message

	if d.Action != nil {
		outcome += " " + strings.TrimPrefix(fmt.Sprintf("%T()", d.Action), "nodeops.")
	}

	if postponed := d.State.History.Postponed; postponed != nil {
		outcome, messages = outcome+" postponed", messages+postponed.Message
	}

	outcome += map[bool]string{true: " stuck"}[d.State.Record.Stuck] + map[bool]string{true: " failed"}[d.State.Failed()]

	return strings.TrimSpace(outcome), messages
}

func TestOperationAdvancesToItsNextStep(t *testing.T) {
	tests := map[string]struct {
		step          nodeops.Step
		events        []event
		want, message string
	}{
		"granted":                {"", nil, "Pull", ""},
		"granted for other work": {"", []event{retargeted}, "", ""},
		"grant already used":     {"", []event{func(o *nodeops.Operation) { o.State.History.Last = o.Granted }}, "", ""},
		"rolled back later":      {"", []event{func(o *nodeops.Operation) { o.State.History.Upgraded = upgrade.Goal }}, "failed", "now runs v1.13.9"},
		"upgraded and still there": {"", []event{func(o *nodeops.Operation) {
			o.State.History.Upgraded, o.Granted, o.Assessment.Current = upgrade.Goal, "", target
		}}, "", ""},
		"rebooted by other means":    {"Recheck", []event{upgraded}, "Verify", ""},
		"rebooted during the drain":  {"Drain", []event{upgraded}, "Restore", ""},
		"withdrawn before reboot":    {"Recheck", []event{retargeted}, "Restore", ""},
		"healthy just in time":       {"Verify", []event{upgraded, members("+++"), healthyAfter(20*time.Minute - time.Second)}, "Verify", "stays healthy"},
		"healthy too late":           {"Verify", []event{upgraded, members("+++"), healthyAfter(20*time.Minute + time.Second)}, "Verify stuck", "stays healthy"},
		"Longhorn unreadable":        {"Prepare", []event{unreadable}, "postponed", "forbidden"},
		"draining":                   {"Drain", []event{undrained}, "Drain Drain()", "pod x"},
		"drain times out":            {"Drain", []event{undrained, late}, "Restore postponed", "drain.timeoutSeconds"},
		"target changes":             {"Drain", []event{retargeted}, "Restore", ""},
		"lease lost":                 {"Drain", []event{func(o *nodeops.Operation) { o.Granted = "" }}, "Restore", ""},
		"drained":                    {"StopStorage", nil, "Install Install()", ""},
		"already installed":          {"StopStorage", []event{armed}, "Reboot Reboot()", ""},
		"unsafe keeps storage pods":  {"StopStorage", []event{undrained, unreadable}, "StopStorage", "not safe"},
		"timeout is no permission":   {"StopStorage", []event{unreadable, late}, "Restore postponed", "drain was undone"},
		"install may be in flight":   {"Install", nil, "Install", ""},
		"installer still runs":       {"Install", []event{soon, func(o *nodeops.Operation) { o.Installing = true }}, "Install", ""},
		"stream lost":                {"Install", []event{soon}, "Recheck", ""},
		"deleted":                    {"Install", []event{func(o *nodeops.Operation) { o.Deleting = true }}, "Restore", ""},
		"uncordoned meanwhile":       {"Recheck", []event{func(o *nodeops.Operation) { o.Uncordoned = true }}, "Drain", ""},
		"etcd healthy":               {"Recheck", []event{members("+++")}, "Reboot Reboot()", ""},
		"own member down":            {"Recheck", []event{members("-++")}, "Reboot Reboot()", ""},
		"other member down":          {"Recheck", []event{armed, members("++++-")}, "Recheck", "the next boot starts Talos v1.14.1"},
		"two members":                {"Recheck", []event{members("++"), downtime}, "Recheck", "scale the control plane to 3"},
		"one member":                 {"Recheck", []event{members("+")}, "Recheck", "allowDowntime"},
		"one member with downtime":   {"Recheck", []event{members("+"), downtime}, "Reboot Reboot()", ""},
		"manager's only node":        {"Recheck", []event{func(o *nodeops.Operation) { o.Disruption.SoleHost = true }}, "Recheck", "allowDowntime"},
		"yields to a deletion":       {"Recheck", []event{members("++-"), soon, deletionWaits}, "Restore postponed", ""},
		"reboot call lost":           {"Reboot", []event{soon}, "Recheck", ""},
		"never returns":              {"Reboot", []event{unreachable, late}, "Reboot stuck", "delete the Machine"},
		"reboot hangs":               {"Reboot", []event{late, func(o *nodeops.Operation) { o.Node.GoingDown = true }}, "Reboot stuck", "power-cycle"},
		"verified":                   {"Verify", []event{upgraded}, "Restore", ""},
		"rolled back":                {"Verify", []event{rebooted}, "Recover failed", "rolled back"},
		"install call lost":          {"Verify", []event{rebooted, unconfirmed}, "Recover", ""},
		"not ready yet":              {"Verify", []event{upgraded, unhealthy, soon}, "Verify", "waiting"},
		"never ready":                {"Verify", []event{upgraded, unhealthy, late}, "Rollback Rollback() failed", "Node is not ready"},
		"withdrawn while unready":    {"Verify", []event{upgraded, unhealthy, retargeted, soon}, "Rollback Rollback() failed", ""},
		"health unreadable":          {"Verify", []event{upgraded, late, func(o *nodeops.Operation) { o.Health = nodeops.Health{{Problem: "x", Severity: nodeops.Unreadable}} }}, "Verify stuck", ""},
		"down after the upgrade":     {"Verify", []event{unreachable, late}, "Verify stuck", "delete the Machine"},
		"wrong schematic":            {"Verify", []event{upgraded, unhealthy, late, func(o *nodeops.Operation) { o.State.Record.Work.Target.Schematic = "own" }}, "Verify stuck", ""},
		"same etcd release":          {"Verify", []event{upgraded, unhealthy, late, members("-++"), func(o *nodeops.Operation) { o.State.Record.Before.System = target }}, "Rollback Rollback() failed", ""},
		"etcd storage unchanged":     {"Verify", []event{upgraded, unhealthy, late, members("+++"), etcdStorage("3.6.0")}, "Rollback Rollback() failed", ""},
		"etcd storage rose":          {"Verify", []event{upgraded, unhealthy, late, members("+++"), etcdStorage("3.7.0")}, "Verify stuck", "storage version"},
		"etcd storage unknown":       {"Verify", []event{upgraded, unhealthy, late, members("-++")}, "Verify stuck", "storage version"},
		"rollback risks quorum":      {"Verify", []event{upgraded, unhealthy, late, members("++-"), etcdStorage("3.6.0")}, "Verify stuck", "must be healthy"},
		"rollback is not repeated":   {"Rollback", []event{late}, "Rollback stuck", "run talosctl reboot, and talosctl rollback only if"},
		"uncordon before healing":    {"Restore", []event{hasStorage}, "Restore Restore()", ""},
		"container cannot reboot":    {"Prepare", []event{func(o *nodeops.Operation) { o.Node.Platform = "container" }}, "failed", "replace the Machine"},
		"storage may still heal":     {"Heal", []event{hasStorage, unreadable, soon}, "Heal", "waiting for storage"},
		"storage never heals":        {"Heal", []event{hasStorage, upgraded, unreadable, late}, "Heal stuck", "abort the operation"},
		"a deletion may heal it":     {"Heal", []event{hasStorage, upgraded, unreadable, late, deletionWaits}, "failed", "did not recover"},
		"but it waits for a while":   {"Heal", []event{hasStorage, upgraded, unreadable, soon, deletionWaits}, "Heal", "waiting for storage"},
		"aborted before uncordoning": {"Restore", []event{func(o *nodeops.Operation) { o.State.Abort = true }}, "Restore failed", "aborted at step Restore"},
		"aborted":                    {"Reboot", []event{func(o *nodeops.Operation) { o.State.Abort = true }}, "Restore failed", "aborted at step Reboot"},
		"desired state unreadable":   {"Recheck", []event{func(o *nodeops.Operation) { o.Unassessed, o.Assessment = "forbidden", nodeops.Assessment{} }}, "Recheck", "forbidden"},
	}

	for name, test := range tests {
		o := upgradeAt(test.step)
		for _, happen := range test.events {
			happen(o)
		}

		if got, message := describe(nodeops.Next(*o)); got != test.want || !strings.Contains(message, test.message) {
			t.Errorf("%s: got %q with message %q, want %q and %q", name, got, message, test.want, test.message)
		}
	}
}

func TestOperationRecordsNoStorageBaselineWithoutLonghorn(t *testing.T) {
	o := upgradeAt(nodeops.StepPrepare)
	o.Disruption.Storage = storage.NotInstalled()

	if record := nodeops.Next(*o).State.Record; record.Step != nodeops.StepDrain || record.Storage != nil {
		t.Errorf("got %+v", record)
	}
}

func TestEarlierFailureIsKeptWhenTheSameOperationFailsAgain(t *testing.T) {
	for _, earlier := range []nodeops.Failure{
		{Kind: nodeops.KindUpgrade, Goal: upgrade.Goal, Message: "earlier"},
		{Kind: nodeops.KindUpgrade, Goal: "other", Message: "earlier"},
		{Kind: nodeops.KindConfig, Goal: upgrade.Goal, Message: "earlier"},
	} {
		o := upgradeAt(nodeops.StepVerify)
		o.State.Failure, o.State.Abort = earlier, true

		sameGoal := earlier.Kind == upgrade.Kind && earlier.Goal == upgrade.Goal
		if got := nodeops.Next(*o).State.Failure; (got == earlier) != sameGoal {
			t.Errorf("after %+v: got %+v", earlier, got)
		}
	}
}

// The config hash is recorded as soon as the node may run the new config. That config then does not count as drift, even if the change is
// later reverted.
func TestConfigHashIsRecordedAsAppliedAtTheTryAndRebootSteps(t *testing.T) {
	for step, want := range map[nodeops.Step]string{nodeops.StepApply: "", nodeops.StepDrain: "", nodeops.StepTry: "hash", nodeops.StepReboot: "hash"} {
		state := nodeops.State{Record: nodeops.Record{Work: nodeops.Work{ConfigHash: "hash"}}}

		if got := state.At(step, now).History.Applied; got != want {
			t.Errorf("at %s: got %q, want %q", step, got, want)
		}
	}
}

func TestRunningOperationSuspendsRemediation(t *testing.T) {
	state := upgradeAt(nodeops.StepDrain).State

	for _, own := range []map[string]string{{}, {clusterv1.MachineSkipRemediationAnnotation: ""}} {
		machine := &clusterv1.Machine{}
		machine.Annotations = maps.Clone(own)
		must(0, state.Store(machine.Annotations))

		if _, suspended := machine.Annotations[clusterv1.MachineSkipRemediationAnnotation]; !suspended || !cmp.Equal(must(nodeops.StateOf(machine)), state) {
			t.Errorf("during the operation: %v", machine.Annotations)
		}

		if must(0, nodeops.State{}.Store(machine.Annotations)); !maps.Equal(own, machine.Annotations) {
			t.Errorf("after the operation: got %v, want %v", machine.Annotations, own)
		}
	}
}
