// SPDX-License-Identifier: Apache-2.0

package schedule

import (
	"cmp"
	"math"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/schematic"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// MaxLightOperations is how many workers apply a change at once that interrupts nothing.
const MaxLightOperations = 16

// precondition is a built-in safety rule, with its reason.
type precondition struct {
	why   string
	check func(*scheduler, queued) nodeops.Blocker
}

// preconditions must all pass before an operation starts. The first that blocks is reported. An unavailable node skips those that its own
// repair would otherwise wait for.
var preconditions = []precondition{
	{"Node operations must be activated, and no mode, strategy or lock label may forbid them.", (*scheduler).notHeld},
	{"A change that has failed on one node must not reach another.", (*scheduler).notStopped},
	{"A config change must wait until it is known whether it has caused a failure.", (*scheduler).notSuspected},
	{"The Kubernetes API must be reachable. A config change that may repair the control plane is exempt.", (*scheduler).connected},
	{"A node that an aborted operation has left cordoned must be back in service before another is drained.", (*scheduler).cleanedUp},
	{"A postponed operation must wait for its retry delay.", (*scheduler).notPostponed},
	{"A maintenance window must be open, unless the node has not joined or an operation has left it unavailable.", (*scheduler).inWindow},
	{"The schematic must be registered, or the Image Factory serves no installer for it.", (*scheduler).schematicRegistered},
	{"All etcd members must run a patch release from which etcd can go to its next minor version.", (*scheduler).etcdUpgradable},
	{"Kubernetes components must be upgraded in order, within the version skew policy.", (*scheduler).componentInOrder},
	{"The control plane must go first, then each pool's canary node, and then the pools in order.", (*scheduler).inTurn},
	{"The manager's node must get a change last in its pool, so that the manager can still take it back.", (*scheduler).managerLast},
	{"Every control-plane node must have new Talos CAs before a worker gets them.", (*scheduler).trustdUpdated},
	{"Every worker must have new Kubernetes CAs before the control plane gets them.", (*scheduler).kubeletsUpdated},
	{"A config change must succeed on one node before several get it at once.", (*scheduler).provenOrAlone},
	{"The first node of a pool must pass the canary pod's checks before a second one starts.", (*scheduler).canaryPassed},
	{"Control-plane nodes must go one at a time, and no node may be disrupted while the control plane is degraded.", (*scheduler).controlPlaneStable},
	{"The only control-plane node must not reboot while a worker's config change is being checked.", (*scheduler).workersReachable},
	{"Workers that are unavailable for any reason count against maxUnavailableWorkers.", (*scheduler).withinBudget},
	{"The user's gates must be open. Work that may reopen them is exempt, such as a revert or the repair of a node.", (*scheduler).gatesOpen},
	{"etcd, the other API servers and all volumes must survive if the node never returns.", (*scheduler).safe},
	{"If the user wants an etcd snapshot before upgrades, it must be taken before the control plane is upgraded.", (*scheduler).snapshotTaken},
}

// urgentPreconditions replace preconditions for urgent work. None of them depends on anything that a harmful config can break for good.
var urgentPreconditions = []precondition{
	{"No mode, strategy or lock label may forbid node operations.", (*scheduler).notHeld},
	{"A reboot without a drain, to bring the Kubernetes API back, must not start while a failure has stopped the rollout.", (*scheduler).repairNotStopped},
	{"Urgent work that had no effect must wait for its retry delay.", (*scheduler).notPostponed},
	{"Control-plane nodes that still serve the API must go one at a time, and before any worker reboots.", (*scheduler).urgentInTurn},
	{"The cluster must not depend on the node's API server, etcd member or replicas.", (*scheduler).safe},
}

func (*scheduler) notHeld(m queued) nodeops.Blocker { return m.Settings.Hold }

func (s *scheduler) urgentInTurn(m queued) nodeops.Blocker {
	work := m.Work()
	interrupts := work.Reboots() || !work.Light() && s.Vitals.APIServers.Given(s.Verdict.EndpointDown != "").ServedBy(m.Name)

	switch {
	case m.ControlPlane && interrupts && s.controlPlaneRestarting != "":
		return holdsLease(s.controlPlaneRestarting)
	case work.Reboots() && !m.ControlPlane && s.controlPlaneReverting != "":
		return goesFirst(s.controlPlaneReverting)
	case work.Reboots() && !m.ControlPlane && s.Disconnected:
		return apiUnreachable
	default:
		return s.withinBudget(m)
	}
}

// blockIf returns the blocker if it applies, and else the zero value.
func blockIf(applies bool, blocker nodeops.Blocker) nodeops.Blocker {
	if applies {
		return blocker
	}

	return nodeops.Blocker{}
}

var apiUnreachable = nodeops.Blocked(controlplanev1.NodesUnavailableReason, "the workload cluster's API server is unreachable")

func goesFirst(machine string) nodeops.Blocker {
	return nodeops.Queued("Machine %s goes first", machine)
}

func holdsLease(machine string) nodeops.Blocker {
	return nodeops.Queued("control-plane Machine %s holds the disruption lease", machine)
}

func (s *scheduler) notStopped(m queued) nodeops.Blocker {
	stopped := s.stopped[m.Work().Kind]
	if m.Work().Reverts() {
		stopped = s.revertsStopped
	}

	if stopped != nil && !s.Verdict.IsFinal(m.Work()) {
		return nodeops.Queued("the rollout is stopped at Machine %s", stopped.Name)
	}

	return nodeops.Blocker{}
}

func (s *scheduler) repairNotStopped(m queued) nodeops.Blocker {
	return blockIf(m.Work().Purpose == nodeops.PurposeRepair, s.notStopped(m))
}

func (s *scheduler) cleanedUp(m queued) nodeops.Blocker {
	if s.cleaningUp != "" && m.Work().Reboots() {
		return nodeops.Queued("Machine %s must first be returned to service after its last operation", s.cleaningUp)
	}

	return nodeops.Blocker{}
}

func (s *scheduler) notSuspected(m queued) nodeops.Blocker {
	suspect := cmp.Or(s.Verdict.Failure.Message, s.Verdict.Suspect)

	if suspect != "" && m.Work().Kind == nodeops.KindConfig && !m.Work().TakesBack() {
		return nodeops.Queued("checking whether the change has done harm: %s", suspect)
	}

	return nodeops.Blocker{}
}

func (s *scheduler) connected(m queued) nodeops.Blocker {
	mayRepair := m.Unjoined || m.ControlPlane && m.Unavailable
	needsAPI := m.Work().Reboots() && !s.Unused

	return blockIf(s.Disconnected && (!mayRepair || needsAPI), apiUnreachable)
}

// notPostponed blocks postponed work until its retry is due. Postponed reboots all wait for the last of them, so that blocked drains do not take
// turns at evicting pods without a pause.
func (s *scheduler) notPostponed(m queued) nodeops.Blocker {
	postponed := m.State.History.Postponed
	until := m.PostponedUntil()

	switch work := m.Work(); {
	case until.IsZero(), work.Urgent() && !postponed.Urgent:
		return nodeops.Blocker{}
	case work.Reboots() && !work.Urgent():
		until = s.retryAt
	}

	if s.Now.Before(until) {
		return nodeops.Blocked(controlplanev1.OperationPostponedReason, "%s; retrying at %s, or at once after %s",
			postponed.Message, until.UTC().Format(time.RFC3339), prose.Command("retry"))
	}

	return nodeops.Blocker{}
}

func (s *scheduler) inWindow(m queued) nodeops.Blocker {
	if leftBroken := m.Unavailable && m.State.Interrupted(); m.Unjoined || leftBroken {
		return nodeops.Blocker{}
	}

	blocker, known := s.windows[m.Settings.Pool]
	if !known {
		blocker = CheckWindows(m.Settings.Windows, s.Now)
		s.windows[m.Settings.Pool] = blocker
	}

	return blocker
}

func (s *scheduler) schematicRegistered(m queued) nodeops.Blocker {
	return blockIf(m.Work().Kind == nodeops.KindUpgrade, s.Checks.Schematics)
}

// CheckSchematics blocks until the schematics of a TalosClusterConfig's current generation are registered. The config may be nil.
func CheckSchematics(config *bootstrapv1.TalosClusterConfig) nodeops.Blocker {
	if config == nil || len(schematic.ToRegister(&config.Spec.Talos)) == 0 {
		return nodeops.Blocker{}
	}

	registered := meta.FindStatusCondition(config.Status.Conditions, bootstrapv1.SchematicsRegisteredCondition)

	switch {
	case registered == nil || registered.ObservedGeneration != config.Generation:
		return nodeops.Blocked(controlplanev1.WaitingForSchematicReason, "the schematics of TalosClusterConfig %s are being registered with the Image Factory", config.Name)
	case registered.Status != metav1.ConditionTrue:
		return nodeops.Blocked(controlplanev1.WaitingForSchematicReason, "TalosClusterConfig %s: %s", config.Name, registered.Message)
	default:
		return nodeops.Blocker{}
	}
}

func (s *scheduler) etcdUpgradable(m queued) nodeops.Blocker {
	if !m.ControlPlane || m.Work().Kind != nodeops.KindUpgrade {
		return nodeops.Blocker{}
	}

	target, _ := version.ParseTalos(m.Work().Target.Version) // the assessments report invalid versions

	for i := range s.Machines {
		if other := &s.Machines[i]; other.ControlPlane {
			running, _ := version.ParseTalos(other.Assessment.Current.Version)
			if err := version.CheckEtcdUpgrade(running, target); err != nil {
				return nodeops.Blocked(controlplanev1.UpgradeUnsupportedReason, "Machine %s: %v", other.Name, err)
			}
		}
	}

	return nodeops.Blocker{}
}

func (s *scheduler) componentInOrder(m queued) nodeops.Blocker {
	switch {
	case m.Work().Component == "":
		return nodeops.Blocker{}
	case s.slowest != nil && s.slowest.Assessment.Component < m.Assessment.Component:
		return nodeops.Queued("%s on Machine %s goes first", s.slowest.Assessment.Component, s.slowest.Name)
	default:
		return m.Skew
	}
}

func (s *scheduler) inTurn(m queued) nodeops.Blocker {
	switch first := s.first[class{m.Work().Kind, m.Work().Reboots()}]; {
	case m.Unavailable, m.Work().TakesBack(), s.mayReopenGates(m):
		return nodeops.Blocker{}
	case first.tier < m.tier:
		return goesFirst(first.Name)
	case m.tier == tierCanary && s.pools[m.Settings.Pool].holders > 0:
		return nodeops.Queued("another node of its pool must finish first, as the pool's canary")
	default:
		return nodeops.Blocker{}
	}
}

// managerLast makes the manager's own node wait while another node of its pool runs the same change, unless it needs a repair or a take-back.
func (s *scheduler) managerLast(m queued) nodeops.Blocker {
	if ahead := s.ahead[m.Proof(m.Work().Signature)]; m.RunsManager && ahead != "" && !m.Unavailable && !m.Work().TakesBack() {
		return nodeops.Queued("it runs Ichor's manager, so Machine %s goes first", ahead)
	}

	return nodeops.Blocker{}
}

func (s *scheduler) provenOrAlone(m queued) nodeops.Blocker {
	if m.Work().Kind == nodeops.KindConfig && !s.verified[m.Work().Signature] && s.configHolder != "" {
		return goesFirst(s.configHolder)
	}

	return nodeops.Blocker{}
}

func (s *scheduler) canaryPassed(m queued) nodeops.Blocker {
	if tester := s.canaryMachines[m.Proof(m.Work().Signature)]; tester != "" && !m.ControlPlane && !m.Unavailable && s.runsCanary(m) {
		return goesFirst(tester)
	}

	return nodeops.Blocker{}
}

// runsCanary reports whether the Machine's operation runs the canary pod, or would if it started now.
func (s *scheduler) runsCanary(m queued) bool {
	if m.State.Running() {
		return m.State.Record.Canary.Wanted() && !m.Deleting
	}

	return !m.Deleting && !s.proofs[m.Proof(m.Work().Signature)] && s.Verdict.RunsCanary(m.Settings.Canary, m.Work())
}

func (s *scheduler) controlPlaneStable(m queued) nodeops.Blocker {
	rebootsOrUpgrades := m.Work().Reboots() || m.Work().Component != ""

	switch {
	case m.ControlPlane && s.controlPlaneHolder != "":
		return holdsLease(s.controlPlaneHolder)
	case m.Unavailable || m.Work().Light():
		return nodeops.Blocker{}
	case s.controlPlaneDown != "":
		return nodeops.Blocked(controlplanev1.NodesUnavailableReason, "control-plane Machine %s is unavailable; repair it first", s.controlPlaneDown)
	case m.ControlPlane && s.ControlPlaneChanging && rebootsOrUpgrades:
		return nodeops.Queued("control-plane Machines are being added, removed or replaced")
	default:
		return nodeops.Blocker{}
	}
}

func (s *scheduler) workersReachable(m queued) nodeops.Blocker {
	if s.sole == nil || !s.sole.Work().Reboots() {
		return nodeops.Blocker{}
	}

	rebooting := s.controlPlaneHolder != "" && !s.sole.State.Record.Stuck

	switch {
	case m.ControlPlane && s.configHolder != "":
		return goesFirst(s.configHolder)
	case rebooting && m.Work().Kind == nodeops.KindConfig:
		return holdsLease(s.sole.Name)
	default:
		return nodeops.Blocker{}
	}
}

var noFreeSlot = nodeops.Queued("other workers go first")

func (s *scheduler) withinBudget(m queued) nodeops.Blocker {
	if m.ControlPlane {
		return nodeops.Blocker{}
	}

	if m.Work().Light() || m.urgentWithoutReboot() {
		return blockIf(len(s.light) >= MaxLightOperations, noFreeSlot)
	}

	if blocker := s.all.admits(m, s.Spec.MaxUnavailableWorkers); blocker.Blocks() || m.Settings.PoolMaxUnavailable == nil {
		return blocker
	}

	return s.pools[m.Settings.Pool].admits(m, m.Settings.PoolMaxUnavailable)
}

// admits blocks a worker's operation if too many workers are disrupted or unavailable. A repair ignores the unavailable and the stuck ones.
func (u *usage) admits(m queued, maxUnavailable *intstr.IntOrString) nodeops.Blocker {
	const named = 5

	limit, _ := intstr.GetScaledValueFromIntOrPercent(maxUnavailable, u.workers, false) // unset gives 0
	limit = max(limit, 1)

	// The config that the work leaves may be why other workers are unavailable.
	repairs := m.Work().TakesBack() || m.Work().Urgent() || m.revertsLive()

	switch {
	case repairs && u.holders-u.stuck < limit:
		return nodeops.Blocker{}
	case u.holders >= limit:
		return nodeops.Queued("other workers go first (maxUnavailableWorkers is %d)", limit)
	case !m.Unavailable && u.holders+len(u.unavailable) >= limit:
		return nodeops.Blocked(controlplanev1.NodesUnavailableReason,
			"maxUnavailableWorkers is %d, with %d already unavailable (%s); repair those Machines, or raise the limit",
			limit, len(u.unavailable), prose.Names(u.unavailable[:min(len(u.unavailable), named)]))
	default:
		return nodeops.Blocker{}
	}
}

func (s *scheduler) gatesOpen(m queued) nodeops.Blocker {
	servesNothing := m.NodeDown || m.Unjoined
	mayRepairLive := m.Unavailable && !m.Work().Reboots()
	exempt := servesNothing || mayRepairLive || m.revertsLive() || s.mayReopenGates(m) || s.completesCASwitch(m)

	return blockIf(!exempt, s.Checks.Gates)
}

// mayReopenGates reports whether work reverts the change that may have closed the gates: they have not been open since this node got it.
func (s *scheduler) mayReopenGates(m queued) bool {
	return s.Checks.Gates.Blocks() && m.Work().GoesBack() && !s.GatesOpenAt.IsZero() && m.State.History.Changed.After(s.GatesOpenAt)
}

// AwaitsOpenGates reports whether a node has had a config change since the gates were last recorded as open.
func (c *Input) AwaitsOpenGates() bool {
	return len(c.Spec.Gates) > 0 && slices.ContainsFunc(c.Machines, func(m nodeops.Machine) bool { return m.State.History.Changed.After(c.GatesOpenAt) })
}

func (s *scheduler) safe(m queued) nodeops.Blocker {
	if s.Checks.Safety == nil {
		return nodeops.Blocker{}
	}

	return s.Checks.Safety(m.Machine, s.disrupted)
}

func (s *scheduler) snapshotTaken(m queued) nodeops.Blocker {
	return blockIf(m.NeedsSnapshot(), s.Checks.Snapshot)
}

func (m queued) revertsLive() bool { return m.Work().Reverts() && !m.Work().Reboots() }

func (m queued) urgentWithoutReboot() bool { return m.Work().Urgent() && !m.Work().Reboots() }

// tierAfterWorkers is the control plane's tier while the Kubernetes CA is rotated.
const tierAfterWorkers = math.MaxInt

// trustdUpdated makes workers wait for the control plane in a rotation of the Talos CA. A worker requests its new certificate and CAs from any
// control-plane node, and keeps the response for hours.
func (s *scheduler) trustdUpdated(m queued) nodeops.Blocker {
	rotatesTalosCA := m.Work().Purpose == nodeops.PurposeRotateCA && !m.Work().RotatesKubernetesCA()

	if rotatesTalosCA && !m.ControlPlane && s.controlPlaneOutdated != "" {
		return nodeops.Queued("control-plane Machine %s goes first", s.controlPlaneOutdated)
	}

	return nodeops.Blocker{}
}

// kubeletsUpdated makes the control plane wait for the workers in a rotation of the Kubernetes CA. A kubelet keeps its client certificate until its
// own node drops the old CA, so an API server must not drop it first. Source: Talos, refreshKubeletCerts in controllers/k8s/kubelet_service.go.
func (s *scheduler) kubeletsUpdated(m queued) nodeops.Blocker {
	if m.tier != tierAfterWorkers || s.completesCASwitch(m) {
		return nodeops.Blocker{}
	}

	for _, other := range s.queue {
		if !other.ControlPlane && !other.Deleting && (other.Leased || !other.Assessment.InSync) {
			return goesFirst(other.Name)
		}
	}

	return nodeops.Blocker{}
}

// completesCASwitch reports whether another control-plane node already has the Kubernetes CAs that the work brings. No pod can reach
// all API servers while they differ, which may itself close a gate.
func (s *scheduler) completesCASwitch(m queued) bool {
	return m.tier == tierAfterWorkers && slices.ContainsFunc(s.queue, func(other queued) bool { return other.ControlPlane && other.Assessment.InSync })
}
