// SPDX-License-Identifier: Apache-2.0

package nodeops

import (
	"cmp"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/schematic"
	"github.com/maesh-dev/ichor/internal/text/prose"
	"github.com/maesh-dev/ichor/internal/version"
)

// MaxLightOperations is how many workers apply a change at once that interrupts nothing.
const MaxLightOperations = 16

type gate struct {
	why   string
	check func(*scheduler, queued) Blocker
}

// gates must all pass before an operation starts. The first that blocks is reported. An unavailable node skips those that its own
// repair would otherwise wait for.
var gates = []gate{
	{"Activation, mode, strategy and the lock label can limit Ichor to reporting.", (*scheduler).notHeld},
	{"A change that failed on one node reaches no other.", (*scheduler).notStopped},
	{"A config change waits while it may have caused a failure.", (*scheduler).notSuspected},
	{"Without the Kubernetes API, only a config change that may repair the control plane starts.", (*scheduler).connected},
	{"An operation that was undone is not retried at once.", (*scheduler).notPostponed},
	{"Operations on a node that has joined start only in a maintenance window.", (*scheduler).inWindow},
	{"The Image Factory serves an installer only for a schematic that it knows.", (*scheduler).schematicRegistered},
	{"All etcd members are recent enough for the next minor version.", (*scheduler).etcdUpgradable},
	{"Kubernetes components are upgraded in order, within the version skew policy.", (*scheduler).componentInOrder},
	{"The control plane goes first, then canaries, then pools in order.", (*scheduler).inTurn},
	{"A worker gets new Talos CAs only once every control-plane node has them.", (*scheduler).trustdUpdated},
	{"A config change proves itself on one node before it reaches several.", (*scheduler).provenOrAlone},
	{"The first node of a pool passes the canary pod before a second one starts.", (*scheduler).canaryPassed},
	{"One control-plane node at a time, and no disruption while the control plane is degraded.", (*scheduler).controlPlaneStable},
	{"The only control-plane node does not reboot while a worker's config change is being checked.", (*scheduler).workersReachable},
	{"Workers that are unavailable for any reason count against maxUnavailableWorkers.", (*scheduler).withinBudget},
	{"The user's gates are open, unless the work may repair the node that closed them.", (*scheduler).gatesOpen},
	{"etcd, the other API servers and all volumes survive if the node never returns.", (*scheduler).safe},
	{"A requested etcd snapshot precedes an upgrade of the control plane.", (*scheduler).snapshotTaken},
}

// urgentGates replace gates for urgent work. None of them depends on anything that a harmful config can break for good.
var urgentGates = []gate{
	{"The user can limit Ichor to reporting.", (*scheduler).notHeld},
	{"Urgent work that had no effect is not retried at once.", (*scheduler).notPostponed},
	{"Control-plane nodes that still serve go one at a time, and before any worker reboots.", (*scheduler).urgentInTurn},
	{"The cluster does not depend on the node's API server, etcd member or replicas.", (*scheduler).safe},
}

func (*scheduler) notHeld(m queued) Blocker { return m.Settings.Hold }

func (s *scheduler) urgentInTurn(m queued) Blocker {
	work := m.Work()
	interrupts := work.Reboot || !work.Light && s.Vitals.APIServers.given(s.Verdict.EndpointDown != "").servedBy(m.Name)

	switch {
	case m.ControlPlane && interrupts && s.controlPlaneRestarting != "":
		return queuedBehind("control-plane Machine %s holds the disruption lease", s.controlPlaneRestarting)
	case work.Reboot && !m.ControlPlane && s.controlPlaneReverting != "":
		return queuedBehind("Machine %s goes first", s.controlPlaneReverting)
	case work.Reboot && !m.ControlPlane && s.Disconnected:
		return Blocked(controlplanev1.NodesUnavailableReason, "the workload cluster's API server is unreachable")
	default:
		return s.withinBudget(m)
	}
}

func queuedBehind(format string, args ...any) Blocker {
	return Blocked(controlplanev1.OperationQueuedReason, format, args...)
}

func (s *scheduler) notStopped(m queued) Blocker {
	stopped := s.stopped[m.Work().Kind]
	if m.Work().Returns {
		stopped = s.returnsStopped
	}

	followsRepair := m.Work().Returns && s.Verdict.Repairing
	final := m.Work().TakesBack || followsRepair

	if stopped != nil && !final {
		return queuedBehind("the rollout is stopped at Machine %s", stopped.Name)
	}

	return Blocker{}
}

func (s *scheduler) notSuspected(m queued) Blocker {
	suspect := cmp.Or(s.Verdict.Failure.Message, s.Verdict.Suspect)

	if suspect != "" && m.Work().Kind == KindConfig && !m.Work().TakesBack {
		return queuedBehind("checking whether the change has done harm: %s", suspect)
	}

	return Blocker{}
}

func (s *scheduler) connected(m queued) Blocker {
	mayRepair := m.Unjoined || m.ControlPlane && m.Unavailable
	needsAPI := m.Work().Reboot && !s.Unused

	if s.Disconnected && (!mayRepair || needsAPI) {
		return Blocked(controlplanev1.NodesUnavailableReason, "the workload cluster's API server is unreachable")
	}

	return Blocker{}
}

// notPostponed makes postponed reboots wait for each other, so that blocked drains do not evict pods in turns without a pause.
func (s *scheduler) notPostponed(m queued) Blocker {
	postponed := m.State.History.Postponed
	until := m.postponedUntil()

	switch work := m.Work(); {
	case until.IsZero(), work.Urgent && !postponed.Urgent:
		return Blocker{}
	case work.Reboot && !work.Urgent:
		until = s.retryAt
	}

	if s.Now.Before(until) {
		return Blocked(controlplanev1.OperationPostponedReason, "%s; retrying at %s", postponed.Message, until.UTC().Format(time.RFC3339))
	}

	return Blocker{}
}

func (s *scheduler) inWindow(m queued) Blocker {
	if m.Unjoined {
		return Blocker{}
	}

	blocker, known := s.windows[m.Settings.Pool]
	if !known {
		blocker = CheckWindows(m.Settings.Windows, s.Now)
		s.windows[m.Settings.Pool] = blocker
	}

	return blocker
}

func (s *scheduler) schematicRegistered(m queued) Blocker {
	if m.Work().Kind == KindUpgrade {
		return s.Checks.Schematics
	}

	return Blocker{}
}

// CheckSchematics blocks until the schematics of a TalosClusterConfig's current generation are registered. The config may be nil.
func CheckSchematics(config *bootstrapv1.TalosClusterConfig) Blocker {
	if config == nil || len(schematic.ToRegister(&config.Spec.Talos)) == 0 {
		return Blocker{}
	}

	registered := meta.FindStatusCondition(config.Status.Conditions, bootstrapv1.SchematicsRegisteredCondition)

	switch {
	case registered == nil || registered.ObservedGeneration != config.Generation:
		return Blocked(controlplanev1.WaitingForSchematicReason, "the schematics of TalosClusterConfig %s are being registered", config.Name)
	case registered.Status != metav1.ConditionTrue:
		return Blocked(controlplanev1.WaitingForSchematicReason, "TalosClusterConfig %s: %s", config.Name, registered.Message)
	default:
		return Blocker{}
	}
}

func (s *scheduler) etcdUpgradable(m queued) Blocker {
	if !m.ControlPlane || m.Work().Kind != KindUpgrade {
		return Blocker{}
	}

	target, _ := version.ParseTalos(m.Work().Target.Version) // the assessments report invalid versions

	for i := range s.Machines {
		if other := &s.Machines[i]; other.ControlPlane {
			running, _ := version.ParseTalos(other.Assessment.Current.Version)
			if err := version.CheckEtcdUpgrade(running, target); err != nil {
				return Blocked(controlplanev1.UpgradeUnsupportedReason, "Machine %s: %v", other.Name, err)
			}
		}
	}

	return Blocker{}
}

func (s *scheduler) componentInOrder(m queued) Blocker {
	switch {
	case m.Work().Component == "":
		return Blocker{}
	case s.slowest != nil && s.slowest.Assessment.Component < m.Assessment.Component:
		return queuedBehind("%s on Machine %s goes first", s.slowest.Assessment.Component, s.slowest.Name)
	default:
		return m.Skew
	}
}

func (s *scheduler) inTurn(m queued) Blocker {
	switch first := s.first[class{m.Work().Kind, m.Work().Reboot}]; {
	case m.Unavailable, m.Work().TakesBack, s.mayReopenGates(m):
		return Blocker{}
	case first.tier < m.tier:
		return queuedBehind("Machine %s goes first", first.Name)
	case m.tier == tierCanary && s.pools[m.Settings.Pool].holders > 0:
		return queuedBehind("the pool's canary goes first")
	default:
		return Blocker{}
	}
}

func (s *scheduler) provenOrAlone(m queued) Blocker {
	if m.Work().Kind == KindConfig && !s.verified[m.Work().Signature] && s.configHolder != "" {
		return queuedBehind("Machine %s goes first", s.configHolder)
	}

	return Blocker{}
}

func (s *scheduler) canaryPassed(m queued) Blocker {
	if tester := s.testers[m.Proof(m.Work().Signature)]; tester != "" && !m.ControlPlane && !m.Unavailable && s.runsCanary(m) {
		return queuedBehind("Machine %s goes first", tester)
	}

	return Blocker{}
}

// runsCanary reports whether the Machine's operation runs the canary pod, or would if it started now.
func (s *scheduler) runsCanary(m queued) bool {
	if m.State.Running() {
		return m.State.Record.Canary.wanted() && !m.Deleting
	}

	return !m.Deleting && !s.proofs[m.Proof(m.Work().Signature)] && m.Settings.Canary.tests(m.Work(), &s.Verdict)
}

func (s *scheduler) controlPlaneStable(m queued) Blocker {
	rebootsOrUpgrades := m.Work().Reboot || m.Work().Component != ""

	switch {
	case m.ControlPlane && s.controlPlaneHolder != "":
		return queuedBehind("control-plane Machine %s holds the disruption lease", s.controlPlaneHolder)
	case m.Unavailable || m.Work().Light:
		return Blocker{}
	case s.controlPlaneDown != "":
		return Blocked(controlplanev1.NodesUnavailableReason, "control-plane Machine %s is unavailable; repair or delete it", s.controlPlaneDown)
	case m.ControlPlane && s.ControlPlaneChanging && rebootsOrUpgrades:
		return queuedBehind("control-plane Machines are being added, removed or replaced")
	default:
		return Blocker{}
	}
}

func (s *scheduler) workersReachable(m queued) Blocker {
	if s.sole == nil || !s.sole.Work().Reboot {
		return Blocker{}
	}

	rebooting := s.controlPlaneHolder != "" && !s.sole.State.Record.Stuck

	switch {
	case m.ControlPlane && s.configHolder != "":
		return queuedBehind("Machine %s goes first", s.configHolder)
	case rebooting && m.Work().Kind == KindConfig:
		return queuedBehind("control-plane Machine %s holds the disruption lease", s.sole.Name)
	default:
		return Blocker{}
	}
}

func (s *scheduler) withinBudget(m queued) Blocker {
	if m.ControlPlane {
		return Blocker{}
	}

	if m.Work().Light || m.urgentWithoutReboot() {
		if s.light >= MaxLightOperations {
			return queuedBehind("other workers go first")
		}

		return Blocker{}
	}

	if blocker := s.all.admits(m, s.Spec.MaxUnavailableWorkers); blocker.Blocks() || m.Settings.PoolMaxUnavailable == nil {
		return blocker
	}

	return s.pools[m.Settings.Pool].admits(m, m.Settings.PoolMaxUnavailable)
}

func (u *usage) admits(m queued, maxUnavailable *intstr.IntOrString) Blocker {
	const named = 5

	limit, _ := intstr.GetScaledValueFromIntOrPercent(maxUnavailable, u.workers, false) // unset gives 0
	limit = max(limit, 1)

	// The config that the work leaves may be why other workers are unavailable.
	repairs := m.Work().TakesBack || m.Work().Urgent || m.returnsLive()

	switch {
	case repairs && u.holders-u.stuck < limit:
		return Blocker{}
	case u.holders >= limit:
		return queuedBehind("other workers go first (maxUnavailableWorkers is %d)", limit)
	case !m.Unavailable && u.holders+len(u.unavailable) >= limit:
		return Blocked(controlplanev1.NodesUnavailableReason,
			"maxUnavailableWorkers is %d, with %d already unavailable (%s); repair or delete those Machines, or raise the limit",
			limit, len(u.unavailable), prose.Names(u.unavailable[:min(len(u.unavailable), named)]))
	default:
		return Blocker{}
	}
}

func (s *scheduler) gatesOpen(m queued) Blocker {
	servesNothing := m.NodeDown || m.Unjoined
	mayRepairLive := m.Unavailable && !m.Work().Reboot

	if servesNothing || mayRepairLive || m.returnsLive() || s.mayReopenGates(m) {
		return Blocker{}
	}

	return s.Checks.Gates
}

// mayReopenGates reports whether work goes back on a node since whose change the gates have stayed closed. Other nodes still wait, because
// the gates were open with their change, and may now be closed by this node's reboot.
func (s *scheduler) mayReopenGates(m queued) bool {
	return s.Checks.Gates.Blocks() && m.Work().GoesBack() && !s.GatesOpenAt.IsZero() && m.State.History.Changed.After(s.GatesOpenAt)
}

// AwaitsOpenGates reports whether a node has had a config change since the gates were last recorded as open.
func (c *Cluster) AwaitsOpenGates() bool {
	return len(c.Spec.Gates) > 0 && slices.ContainsFunc(c.Machines, func(m Machine) bool { return m.State.History.Changed.After(c.GatesOpenAt) })
}

func (s *scheduler) safe(m queued) Blocker {
	if s.Checks.Safety == nil {
		return Blocker{}
	}

	return s.Checks.Safety(m.Machine, s.disrupted)
}

func (s *scheduler) snapshotTaken(m queued) Blocker {
	if m.NeedsSnapshot() {
		return s.Checks.Snapshot
	}

	return Blocker{}
}

func (m *Machine) returnsLive() bool { return m.Work().Returns && !m.Work().Reboot }

func (m *Machine) urgentWithoutReboot() bool { return m.Work().Urgent && !m.Work().Reboot }

// NeedsSnapshot reports whether the Machine's work upgrades Talos or Kubernetes on the control plane.
func (m *Machine) NeedsSnapshot() bool {
	return m.ControlPlane && (m.Work().Kind == KindUpgrade || m.Work().Component != "")
}
