// SPDX-License-Identifier: Apache-2.0

package model_test

import (
	"reflect"
	"slices"
	"strings"
	"time"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/internal/nodeops/steps"
)

// mishap is an injected failure of one call.
type mishap string

const (
	noMishap         mishap = ""
	requestLost      mishap = "the request is lost"
	responseLost     mishap = "the response is lost"
	killedBeforeCall mishap = "the manager is killed before the call"
	killedAfterCall  mishap = "the manager is killed after the call"
)

// restartTime is how long a killed manager takes to become the leader again.
const restartTime = 30 * time.Second

func nameOf(action steps.Action) string { return reflect.TypeOf(action).Name() }

// operate simulates one reconcile of the controller that executes node operations.
func (n *node) operate() {
	o := n.observe()
	decision := steps.Next(o)

	if decision.Action == nil {
		n.save(decision.State)

		return
	}

	if o.Keeps(decision) {
		n.kept = slices.Insert(n.kept[:min(len(n.kept), 3)], 0, n.active)
	}

	if recordedFirst(decision.Action) {
		n.save(decision.State)
		o.State = n.state
	}

	if n.audit.isNew(decision.Action) {
		n.cluster.log(n.name, "  calls %s", nameOf(decision.Action))
	}

	n.checkCall(decision.Action)

	if result, managerSurvived := n.call(decision.Action, &o); managerSurvived {
		n.save(steps.After(o, decision, result))
	} else {
		n.cluster.faults[managerDown] = n.cluster.now.Add(restartTime)
	}
}

func recordedFirst(action steps.Action) bool {
	return slices.Contains([]string{"Install", "Reboot", "Try", "Rollback"}, nameOf(action))
}

func (n *node) observe() steps.Operation {
	c, record := n.cluster, &n.state.Record
	o := steps.Operation{
		Now: c.now, Timing: nodeops.DefaultTiming(), Settings: n.settings(), State: n.state, Granted: c.lease[n.name], Deleting: n.deleting,
		Verdict: c.verdict, Orders: c.verdict.Orders[n.name],
	}
	o.Disruption.ControlPlane = n.controlPlane

	switch {
	case n.deleting:
	case n.answers():
		o.Node, o.Assessment = n.probe(), n.assess()
	default:
		o.Unreachable = "the node is unreachable"
	}

	if !n.state.Running() {
		return o
	}

	var disrupted []string

	for _, other := range c.nodes {
		o.Proven = o.Proven || other.state.History.Verified[record.Work.Kind] == record.Work.Signature

		if other.leased() && (!other.state.Running() || other.state.Record.Work.Reboots()) {
			disrupted = append(disrupted, other.name)
		}
	}

	n.observeHooks(&o)

	reads := o.Reads()
	if o.NeedsOnlyPoll(record.Work) {
		reads &= steps.ReadsHealth
	} else {
		o.Disruption = n.disruption(&record.Work, reads, disrupted)
		o.Disruption.Request.Drained = record.Step == nodeops.StepStopStorage || record.Step == nodeops.StepRecheck
	}

	if reads.Has(steps.ReadsDrain) {
		o.Uncordoned, o.Undrained = c.connected() && !n.cordoned, n.undrained()
	}

	if reads.Has(steps.ReadsHealth) && n.answers() && !o.NeedsOnlyPoll(record.Work) {
		o.Health = n.checks()

		if len(record.Work.Probes) > 0 {
			o.Health = append(o.Health, n.trafficCheck())
		}
	}

	o.Installing = reads.Has(steps.ReadsInstaller) && (!n.answers() || c.now.Before(n.installerEndsAt))
	o.HoldsVIP = reads.Has(steps.ReadsVIP) && c.vip == n && n.reachable() && c.hasSecondVIPCandidate()

	return o
}

func (c *cluster) hasSecondVIPCandidate() bool {
	return slices.ContainsFunc(c.nodes, func(n *node) bool { return n != c.vip && n.canHoldVIP() })
}

func (n *node) undrained() string {
	switch {
	case !n.cluster.connected():
		return "the endpoint does not respond"
	case n.workloads > 0:
		return "waiting for pod app"
	case n.state.Record.Step == nodeops.StepStopStorage && !n.controlPlane && n.instanceManager != "":
		return "waiting for pod instance-manager"
	default:
		return ""
	}
}

// save stores a node's operation state by encoding it in the Machine's annotations.
func (n *node) save(next nodeops.State) {
	if reflect.DeepEqual(n.state, next) {
		return
	}

	previous := n.state

	must(0, next.Store(n.annotations))
	n.load()
	n.checkTransition(previous)
	n.checkHookTransition(previous)
	n.logTransition(previous)
}

func (n *node) load() {
	machine := &clusterv1.Machine{}
	machine.Annotations = n.annotations
	n.state = must(nodeops.StateOf(machine))
}

func (n *node) logTransition(previous nodeops.State) {
	before, after := &previous.Record, &n.state.Record

	switch {
	case before.Step == after.Step && before.Message == after.Message:
	case !previous.Running():
		n.cluster.log(n.name, "%s, to %s", after.Step, after.Work.Summary)
	case !n.state.Running():
		n.cluster.log(n.name, "ends: %s", n.state.Outcome(before.Work))
	case before.Step != after.Step:
		n.cluster.log(n.name, "%s", after.Step)
	case after.Stuck:
		n.cluster.log(n.name, "  is stuck")
	default:
		n.cluster.log(n.name, "  %s", after.Message)
	}
}

func (n *node) call(action steps.Action, o *steps.Operation) (result steps.Result, managerSurvived bool) {
	mishap := n.cluster.mishap(nameOf(action))
	if mishap != noMishap {
		n.cluster.log("##", "%s", mishap)
	}

	if mishap != requestLost && mishap != killedBeforeCall {
		result = n.perform(action, o)
	}

	// The Talos installer keeps running after the caller loses its stream.
	if _, installs := action.(steps.Install); installs && (mishap == responseLost || mishap == killedAfterCall) {
		n.installerEndsAt = n.cluster.now.Add(installTime)
	}

	if mishap == requestLost || mishap == responseLost {
		result = steps.Result{Error: "the call timed out"}
	}

	return result, mishap != killedBeforeCall && mishap != killedAfterCall
}

func rejected(why string) steps.Result { return steps.Result{Error: why, Rejected: true} }

func (n *node) perform(action steps.Action, o *steps.Operation) steps.Result {
	if slices.Contains([]string{"EvictReplicas", "Drain", "SyncManifests", "Restore", "StartHook", "StopHook"}, nameOf(action)) {
		return steps.Result{Error: n.performInKubernetes(action)}
	}

	if !n.answers() {
		return steps.Result{Error: "the node is unreachable"}
	}

	work := &o.State.Record.Work

	switch action := action.(type) {
	case steps.Pull:
		if n.has(registryDown) {
			return rejected("the registry does not respond")
		}
	case steps.Install:
		return n.install(work)
	case steps.Reboot:
		return n.reboot(work, o.Assessment.Config)
	case steps.Rollback:
		n.rolledBack = !n.rolledBack
		n.shutDown()
	case steps.MoveVIP:
		if !n.has(keepsVIP) {
			n.cluster.moveVIP()
		}
	case steps.Try:
		n.try(parseConfig(o.Assessment.Config), action.Timeout)
	case steps.Confirm:
		n.apply(n.active)
	case steps.Undo:
		n.apply(parseConfig(o.Node.Persistent))
	case steps.Revert:
		n.apply(parseConfig(o.Assessment.Config))
	case steps.EvictReplicas, steps.Drain, steps.SyncManifests, steps.Restore, steps.StartHook, steps.StopHook,
		steps.StartCanary, steps.StopCanary:
	}

	return steps.Result{}
}

func (n *node) install(work *nodeops.Work) steps.Result {
	if n.has(installFails) {
		return rejected("no space left on device")
	}

	n.nextImage = strings.TrimPrefix(work.Installer, installerTag)

	return steps.Result{}
}

func (n *node) reboot(work *nodeops.Work, staged []byte) steps.Result {
	if n.has(rebootRejected) {
		return steps.Result{Error: "the method is not supported", Rejected: true, Permanent: true}
	}

	if work.Impact == nodeops.ImpactLegacyUpgrade && !n.has(rebootIgnored) {
		if result := n.install(work); result.Rejected {
			return result
		}
	}

	if staged != nil {
		n.persistent, n.persisted = parseConfig(staged), true
	}

	n.shutDown()

	return steps.Result{}
}

// performInKubernetes simulates an action on the workload cluster's API, and returns its error.
func (n *node) performInKubernetes(action steps.Action) string {
	if !n.cluster.connected() {
		return "the endpoint does not respond"
	}

	switch nameOf(action) {
	case "EvictReplicas":
		n.evicting = true
	case "Drain":
		return n.drain()
	case "SyncManifests":
		if n.cluster.has(manifestsDenied) {
			return "an admission webhook denied the request"
		}
	case "StartHook", "StopHook":
		return n.changeJob(action)
	case "Restore":
		n.cordoned = false
		n.evicting = n.evicting && !n.state.Record.Evicting
	}

	return ""
}

func (n *node) drain() string {
	switch {
	case !n.cordoned:
		n.cordoned = true
	case n.workloads > 0 && n.has(budgetBlocks):
		return "PodDisruptionBudget app allows no eviction"
	case n.workloads > 0:
		n.workloads--
	default:
		n.checkStorageSurvives("evicting Longhorn's pods")
		n.instanceManager = ""
	}

	return ""
}
