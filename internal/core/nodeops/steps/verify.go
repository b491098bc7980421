// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"cmp"
	"slices"
	"time"

	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
)

// allChecks returns the checks that the executor has read (o.Health), and those that follow from the other facts.
func (o *Operation) allChecks() health.Checks {
	checks := slices.Clone(o.Health)

	if d := &o.Disruption; d.ControlPlane {
		checks = append(checks, d.APIServers.Check(d.Machine, o.State.Record.Before.DirectAPI))
	}

	talos := health.Check{Name: health.CheckTalos, Problem: o.Node.NotReady, Starting: o.Node.AwaitsComponents}

	return append(checks, talos, volumesCheck(o), workloadsCheck(o))
}

// withBaseline returns the state with the node's health and config before the change.
func withBaseline(o *Operation) nodeops.State {
	s := o.State
	s.Record.Before.FailingChecks = o.allChecks().Failing()
	s.Record.Before.DirectAPI = o.Disruption.APIServers.Routable()
	s.Record.Before.ConfigHash = nodeops.Hash(o.Node.Active)
	s.Record.Before.Manifests = o.Manifests

	return s
}

// requiredChecks returns the checks that the node must pass. A config change does not have to repair what was already failing.
func (o *Operation) requiredChecks() health.Checks {
	switch record := &o.State.Record; {
	case record.Work.Urgent() && record.Step == nodeops.StepTry:
		return nil // urgent work in try mode is undone only if the node becomes unreachable
	case record.Work.Urgent(): // it is meant to repair the node, so earlier failures count too
		return o.allChecks()
	case record.Work.Kind == nodeops.KindConfig:
		return o.allChecks().Except(record.Before.FailingChecks)
	default:
		return o.allChecks()
	}
}

// worstProblem returns the most severe failure of the required checks. It is empty for a reachable node that passes.
func (o *Operation) worstProblem() health.Check {
	if o.Unreachable != "" {
		return health.Check{Problem: o.Unreachable}
	}

	return o.requiredChecks().Worst()
}

// afterPassing continues after the node has passed its required checks: with the manifests, if they are still to be
// applied, and otherwise by returning the node to service.
func afterPassing(o *Operation, s nodeops.State) nodeops.State {
	if !o.runsCanaryDuringHold() {
		s.Record.Canary.Hold = time.Time{}
	}

	s.Record.PassedNodeChecks = !s.Record.Work.Urgent() // urgent work skips the tests that follow
	// Verified lets later nodes get the change with fewer checks, so set it only if no doubt remains.
	workloadsUnchecked := s.Record.Before.WorkloadsUnknown && s.Record.Work.Kind == nodeops.KindConfig
	outagesUnexplained := o.isSecondAttempt() && len(s.Record.Trial.Investigation.Unexplained) > 0
	s.Record.Verified = len(o.allChecks().Failing()) == 0 && !workloadsUnchecked && !outagesUnexplained

	if !s.Record.Cordons() { // nothing was evicted, so only the workloads that are unavailable now need a wait
		s.Record.Workloads = o.Outages.Workloads()
	}

	alreadySynced := s.Record.Manifests.QueuedForWork == s.Record.Work.Key && !s.History.Sync.Pending()

	apiReachable := !slices.ContainsFunc(o.Health, func(check health.Check) bool { return check.Severity == health.Unreadable })
	if apiReachable && s.Record.Work.SyncsManifests() && !alreadySynced {
		return s.At(nodeops.StepSync, o.Now)
	}

	return returnToService(o, s)
}

// verifyStep waits until the node runs the work's image or config, and has stayed healthy with it.
func verifyStep(o *Operation) Decision {
	record := &o.State.Record
	record.EtcdWritten = record.EtcdWritten || o.EtcdWrites == etcd.Written
	record.EtcdServer = cmp.Or(o.Etcd.Server, record.EtcdServer)
	problem := o.worstProblem().Problem

	// A wrong Talos version shows at once that the upgrade failed. The schematic counts only once the node is ready,
	// because extensions load later.
	upgrade := record.Work.Kind == nodeops.KindUpgrade && o.Unreachable == ""
	wrongVersion := upgrade && o.Node.Version != record.Work.Target.Version

	switch {
	case problem != "" && !wrongVersion && mustDropFallback(o):
		return dropFallback(whileUnhealthy(o, "waiting for the node to become ready: %s", problem))
	case problem != "" && !wrongVersion:
		return restartKubeletIfNeeded(o, whileUnhealthy(o, "waiting for the node to become ready: %s%s", problem, fallbackWarning(o)))
	case upgrade && !o.Node.Meets(record.Work.Target):
		return handleWrongImage(o)
	case record.Work.Kind == nodeops.KindConfig && !o.keepsNewConfig() && !o.Assessment.InSync:
		return storeOnly(returnToService(o, o.State.WithFailure("failed to %s: the node runs another config; check whether another tool manages it", record.Work.Summary)))
	}

	s, longEnough := trackHealthyPeriod(o)
	if longEnough {
		return storeOnly(afterPassing(o, s))
	}

	return storeOnly(s)
}

// recoverStep waits until the node has stayed healthy with its previous config or image.
func recoverStep(o *Operation) Decision {
	if problem := o.worstProblem().Problem; problem != "" {
		if o.elapsed() > o.Timing.RecoveryTime(o.State.Record.Work) { // the undo has not helped
			o.State = failIfAddedObjectsRemain(o.State, problem)
		}

		return restartKubeletIfNeeded(o, whileUnhealthy(o, "waiting for the node to recover: %s", problem))
	}

	switch s, longEnough := trackHealthyPeriod(o); {
	case !longEnough:
		return storeOnly(s)
	case s.Record.Work.Urgent() && (o.keepsNewConfig() || s.Record.Work.Kind == nodeops.KindReboot): // urgent work has succeeded
		return storeOnly(afterPassing(o, withRepairNoted(o, s)))
	default:
		return storeOnly(returnToService(o, s))
	}
}

// maxKubeletRestarts is how often one operation restarts the kubelet for one purpose.
const maxKubeletRestarts = 3

// restartKubeletIfNeeded restarts the kubelet, a few times and with pauses, if its Node is missing or it has rejected a
// static pod. A kubelet registers its Node and admits static pods only when it starts.
func restartKubeletIfNeeded(o *Operation, s nodeops.State) Decision {
	attempt := s.Record.RestartsForStaticPods + 1
	due := attempt <= maxKubeletRestarts && o.elapsed() >= time.Duration(attempt)*o.Timing.Stability

	// The kubelet may reject a pod because the Node still shows the allocatable resources of a harmful config.
	needsRestart := func(check health.Check) bool {
		return check.PodRejected || (check.Unregistered && !slices.Contains(s.Record.Before.FailingChecks, check.Name))
	}

	if !due || !slices.ContainsFunc(o.Health, needsRestart) {
		return storeOnly(s)
	}

	s.Record.RestartsForStaticPods = attempt

	return Decision{s, RestartKubelet{}}
}

// handleNotReady handles a node that did not pass StepVerify in time: it rolls an upgrade back, has a config change
// taken back, or leaves it stuck.
func handleNotReady(o *Operation, cause string) nodeops.State {
	problem := o.worstProblem().Problem
	if problem == "" { // it passes its checks now, but has not stayed healthy for long enough
		return o.State.Stuck("%s", cause)
	}

	switch obstacle := rollbackObstacle(o); {
	case obstacle == "":
		s := o.State.WithFailure("the node was not ready on Talos %s and was rolled back: %s", o.State.Record.Work.Target, problem)

		return startRollback(o, s).State
	case lostOtherVolume(o): // the change is not the cause, and taking it back would reboot the other nodes
		return o.State.Stuck("the node is not ready: %s", volumesCheck(o).Problem)
	case o.Assessment.Work.GoesBack() && o.nextWorkMayRepair(): // a revert or a take-back is waiting
		return goBack(o, o.State)
	case o.canTakeBack() && !o.superseded():
		return investigateOrBlame(o, o.State, nodeops.HarmOf(o.worstProblem())).Stuck("the node is not ready: %s. %s", problem, obstacle)
	case o.nextWorkMayRepair(): // end the operation, so that the repair can start
		return o.fail("the node did not become ready: %s", problem)
	default:
		return o.State.Stuck("the node is not ready: %s. %s", problem, obstacle)
	}
}
