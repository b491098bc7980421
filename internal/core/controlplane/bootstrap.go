// SPDX-License-Identifier: Apache-2.0

package controlplane

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/internal/core/lists"
	"github.com/maesh-dev/ichor/internal/core/reasons"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// BootstrapWait is the delay before retrying Bootstrap. The call returns before etcd has been pulled and started, and
// repeating it would interrupt that.
const BootstrapWait = 5 * time.Minute

// planBootstrap bootstraps etcd exactly once, across restarts and lost status. It writes the record first, calls only
// the recorded Machine, and only while every Machine that ever had an address reports no etcd data.
//
// Its waits do not block later steps, so a Machine that never starts can be deleted or remediated.
func planBootstrap(p *planner) *Decision {
	invalid := invalidRecord(p)

	switch {
	case invalid != nil && p.initialized: // an initialized cluster is never bootstrapped, regardless of the record
		p.hold(invalid)

		return nil
	case invalid != nil:
		return invalid
	case p.initialized:
		return recordDone(p)
	case len(p.live) == 0:
		return nil // scale creates the first Machine
	}

	d := secretsUsable(p, nil)
	if d == nil {
		d = bootstrapOnce(p)
	}

	if d != nil && !Acts(d.Action) {
		p.hold(d)

		return nil
	}

	return d
}

// bootstrapOnce returns the next step toward the first API server: record a Machine, call Bootstrap on it, or wait.
func bootstrapOnce(p *planner) *Decision {
	record, inBothCopies := p.record()

	if withData := p.machineWithEtcdData(); withData != nil {
		if !inBothCopies {
			machine := cmp.Or(record, &BootstrapRecord{Machine: withData.Name}).Machine

			return do(RecordBootstrap{BootstrapRecord{Machine: machine}}, controlplanev1.PlanRecordingReason,
				"Machine %s has etcd data: etcd is bootstrapped", withData.Name)
		}

		return awaitAPIServer(p, *record)
	}

	if p.ControlPlane.ServedElsewhere {
		return servedElsewhere(p)
	}

	if record != nil {
		return callBootstrap(p, *record, inBothCopies)
	}

	candidate := lists.First(p.live, (*Machine).hasNoEtcdData) // the oldest
	if candidate == nil {
		return wait(controlplanev1.PlanWaitingForMachineReason, "Waiting for Machine %s to start: %s", p.live[0].Name, p.live[0].notStartedReason())
	}

	if d := cmp.Or(awaitEtcdDataReports(p), awaitReleasedMachines(p), servedElsewhere(p)); d != nil {
		return d
	}

	return do(RecordBootstrap{BootstrapRecord{Machine: candidate.Name}}, controlplanev1.PlanRecordingReason,
		"Preparing to bootstrap etcd on Machine %s", candidate.Name)
}

// callBootstrap calls Bootstrap on the recorded Machine, for the first time or after an unknown outcome.
func callBootstrap(p *planner, record BootstrapRecord, inBothCopies bool) *Decision {
	m := p.machine(record.Machine)

	switch {
	case m == nil: // do not restore the record: the user may be removing its two copies one at a time
		return wait(controlplanev1.PlanBootstrapMachineGoneReason,
			"Machine %s was chosen to bootstrap etcd but no longer exists. If its node and data are permanently gone, %s", record.Machine, etcdLostAdvice(p))
	case !inBothCopies:
		return do(RecordBootstrap{record}, controlplanev1.PlanRecordingReason, "Preparing to bootstrap etcd on Machine %s", record.Machine)
	case m.Deletion != nil:
		return nil // leave removes its hook, and then the user must confirm the loss of etcd
	case !m.BootstrapCalled.IsZero() && p.Now.Before(m.BootstrapCalled.Add(BootstrapWait)):
		return wait(controlplanev1.PlanBootstrappingReason,
			"Waiting for Machine %s to start etcd; the bootstrap will be retried if it still has no etcd data after %s", m.Name, minutes(BootstrapWait))
	}

	if d := cmp.Or(awaitEtcdDataReports(p), awaitReleasedMachines(p)); d != nil {
		return d
	}

	if !m.hasNoEtcdData() {
		return wait(controlplanev1.PlanWaitingForMachineReason, "Waiting for Machine %s to start before bootstrapping etcd on it: %s", m.Name, m.notStartedReason())
	}

	if d := servedElsewhere(p); d != nil {
		return d
	}

	if p.ControlPlane.Restoring {
		return wait(controlplanev1.PlanWaitingForRestoreReason,
			"Waiting for clusterctl ichor etcd restore to upload the snapshot to Machine %s. To cancel the restore and bootstrap an empty etcd instead, run %s",
			m.Name, p.ControlPlane.restoreCanceled().Command())
	}

	if !m.BootstrapCalled.IsZero() {
		return do(Bootstrap{m.Name}, controlplanev1.PlanBootstrappingReason,
			"Retrying the etcd bootstrap on Machine %s: after %s, every Machine that ever had an address still reports no etcd data", m.Name, minutes(BootstrapWait))
	}

	return do(Bootstrap{m.Name}, controlplanev1.PlanBootstrappingReason, "Bootstrapping etcd on Machine %s: every Machine that ever had an address reports no etcd data", m.Name)
}

// apiServerAdviceAfter is how long to wait for the first API server before suggesting a fix.
const apiServerAdviceAfter = 15 * time.Minute

// awaitAPIServer waits for the first API server. No rollout starts before then, so the user must fix a broken config.
func awaitAPIServer(p *planner, record BootstrapRecord) *Decision {
	message := fmt.Sprintf("Etcd is bootstrapped on Machine %s; the Kubernetes API server has not responded yet", record.Machine)

	m := p.machine(record.Machine)
	if m != nil && m.ServiceError != "" {
		return wait(controlplanev1.PlanWaitingForAPIServerReason, "Machine %s cannot start the Kubernetes API server: %s", m.Name, m.failingService())
	}

	if m == nil || p.Now.Before(m.Created.Add(apiServerAdviceAfter)) {
		return wait(controlplanev1.PlanWaitingForAPIServerReason, "%s", message)
	}

	if c := meta.FindStatusCondition(m.Conditions, controlplanev1.MachineAPIServerPodHealthyCondition); c != nil && c.Status != metav1.ConditionTrue {
		message = prose.WithCause(message, strings.Join(strings.Fields(c.Message), " "))
	}

	return wait(controlplanev1.PlanWaitingForAPIServerReason,
		"%s. If the machine config is the cause, correct the patch, or correct the spec and delete Machine %s: rollouts do not start until an API server has responded", message, m.Name)
}

// invalidRecord returns a wait if a copy of the bootstrap record is invalid or the copies name different Machines.
func invalidRecord(p *planner) *Decision {
	own := p.ControlPlane.Bootstrap
	bundle := p.ControlPlane.BundleBootstrap

	switch {
	case own.Problem != "":
		return wait(controlplanev1.PlanBootstrapRecordInvalidReason, "The annotation %s on TalosControlPlane %s is invalid: %s. Correct it, or remove it if etcd was never bootstrapped",
			controlplanev1.BootstrapAnnotation, p.ControlPlane.Name, own.Problem)
	case bundle.Problem != "":
		return wait(controlplanev1.PlanBootstrapRecordInvalidReason, "The annotation %s on the secrets bundle Secret is invalid: %s. Correct it, or remove it if etcd was never bootstrapped",
			controlplanev1.BootstrapAnnotation, bundle.Problem)
	case own.Set && bundle.Set && own.Record.Machine != bundle.Record.Machine:
		return wait(controlplanev1.PlanBootstrapRecordInvalidReason, "The annotation %s names Machine %s on TalosControlPlane %s but Machine %s on the secrets bundle Secret. Correct the one that is wrong",
			controlplanev1.BootstrapAnnotation, own.Record.Machine, p.ControlPlane.Name, bundle.Record.Machine)
	default:
		return nil
	}
}

// record returns the bootstrap record, or nil, and whether its copies on the TalosControlPlane and on the secrets
// bundle both exist and match. With two copies, it is done only if both are.
func (p *planner) record() (*BootstrapRecord, bool) {
	own := p.ControlPlane.Bootstrap
	bundle := p.ControlPlane.BundleBootstrap

	switch {
	case own.Set && bundle.Set:
		return &BootstrapRecord{Machine: own.Record.Machine, Done: own.Record.Done && bundle.Record.Done}, own.Record == bundle.Record
	case own.Set:
		return &own.Record, false
	case bundle.Set:
		return &bundle.Record, false
	default:
		return nil, false
	}
}

// recordDone marks the bootstrap record as done, so that the API server's first response survives a loss of status. It
// returns nil if that is recorded, or if the bundle Secret is unusable, which prevents a bootstrap as well.
func recordDone(p *planner) *Decision {
	record, inBothCopies := p.record()
	if (record != nil && record.Done && inBothCopies) || p.ControlPlane.SecretsProblem != "" {
		return nil
	}

	var machine string

	switch withData := p.machineWithEtcdData(); {
	case record != nil:
		machine = record.Machine
	case withData != nil:
		machine = withData.Name
	case len(p.ours) > 0:
		machine = p.ours[0].Name
	default:
		return nil
	}

	return do(RecordBootstrap{BootstrapRecord{Machine: machine, Done: true}}, controlplanev1.PlanRecordingReason,
		"Recording that the control plane is initialized, so etcd is never bootstrapped again")
}

// machineWithEtcdData returns a Machine known to have etcd data, regardless of owner.
func (p *planner) machineWithEtcdData() *Machine {
	for i := range p.Machines {
		if m := &p.Machines[i]; m.hasEtcdData() {
			return m
		}
	}

	return nil
}

// awaitEtcdDataReports waits for each Machine that may have run etcd to report that it has no etcd data.
func awaitEtcdDataReports(p *planner) *Decision {
	var uncertain []string

	for i := range p.Machines {
		if m := &p.Machines[i]; (m.HadAddress || len(m.RecordedMembers) > 0) && !m.hasNoEtcdData() {
			uncertain = append(uncertain, fmt.Sprintf("%s (%s)", m.Name, m.notStartedReason()))
		}
	}

	if len(uncertain) == 0 {
		return nil
	}

	return wait(controlplanev1.PlanBootstrapUnprovenReason,
		"Cannot bootstrap etcd until every Machine that ever had an address reports whether it has etcd data. Fix the node, or delete its Machine "+
			"if the node is gone: %s",
		prose.Named(uncertain))
}

// awaitReleasedMachines returns a wait while a Machine without the etcd hook is being deleted, or else nil. Its node
// could join a new etcd and then break the quorum when it is switched off.
func awaitReleasedMachines(p *planner) *Decision {
	going := p.namesWhere(func(m *Machine) bool { return m.Deletion != nil && !m.Hook })
	if len(going) == 0 {
		return nil
	}

	return wait(controlplanev1.PlanMachineDeletingReason,
		"Cannot bootstrap etcd while a Machine is being deleted, because its node could join and then break quorum. See its Deleting condition: %s", prose.Names(going))
}

// servedElsewhere returns a decision that blocks bootstrap and the first Machine if an unknown control plane serves
// this cluster, or else nil. The first response is recorded for good, because a later probe may fail only transiently.
func servedElsewhere(p *planner) *Decision {
	switch {
	case p.ControlPlane.ServedElsewhere:
		return wait(controlplanev1.PlanServedElsewhereReason,
			"Not bootstrapping etcd: a Kubernetes API server previously responded at this cluster's endpoint, and no known Machine runs it. Move or "+
				"restore that control plane's Machines. If it is permanently gone, run %s", p.ControlPlane.serverGone().Command())
	case p.ControlPlane.Serving:
		return do(RecordServing{}, controlplanev1.PlanServedElsewhereReason,
			"Not bootstrapping etcd: a Kubernetes API server already responds at this cluster's endpoint, and no known Machine runs it")
	default:
		return nil
	}
}

// NeedsEndpointProbe reports whether the decision creates the first Machine, bootstraps etcd, or releases a Machine
// that may run a preexisting etcd. The observer must then probe the endpoint for an API server. A missing response
// does not prove that there is none.
func NeedsEndpointProbe(s Snapshot) bool {
	p := newPlanner(&s)
	if p.initialized {
		return false
	}

	switch action := any(runPhases(p).Action).(type) {
	case RecordBootstrap:
		return !action.Record.Done && p.machineWithEtcdData() == nil
	case ReleaseHook:
		return p.mayRunAPIServer(p.machine(action.Machine))
	case CreateMachine, Bootstrap:
		return true
	default:
		return false
	}
}

// hasNoEtcdData is true if the node itself reports no etcd data.
func (m *Machine) hasNoEtcdData() bool {
	return m.Etcd.Answered && m.Etcd.Data == etcd.DataAbsent && m.Etcd.Self == 0
}

// hasEtcdData is true if the node itself reports etcd data.
func (m *Machine) hasEtcdData() bool {
	return m.Etcd.Answered && (m.Etcd.Data == etcd.DataPresent || m.Etcd.Self != 0)
}

// notStartedReason explains why a Machine cannot be bootstrapped yet. Config and infrastructure problems come first,
// because they cause a missing address.
func (m *Machine) notStartedReason() string {
	notProvisioned := m.notProvisioned()

	switch {
	case len(m.Addresses) == 0 && notProvisioned != "":
		return notProvisioned
	case m.ServiceError != "":
		return m.failingService()
	case m.Etcd.Problem != "":
		return m.Etcd.Problem
	case len(m.Addresses) == 0:
		return "it has no address yet (its infrastructure machine reports none in status.addresses)"
	case !m.Etcd.Answered:
		return "its Talos API is not responding yet"
	default:
		return "it has not yet reported whether it has etcd data"
	}
}

// notProvisioned returns Cluster API's reason why a Machine is not provisioned, or "".
func (m *Machine) notProvisioned() string {
	steps := []struct{ condition, what string }{
		{clusterv1.MachineBootstrapConfigReadyCondition, "its machine config has not been rendered yet"},
		{clusterv1.MachineInfrastructureReadyCondition, "its infrastructure machine is not ready"},
	}

	// The config may itself wait for the infrastructure, such as a TalosHost, so report a problem there first.
	if c := meta.FindStatusCondition(m.Conditions, clusterv1.MachineInfrastructureReadyCondition); c != nil && reasons.Of(c.Reason).Class == reasons.NeedsUser {
		slices.Reverse(steps)
	}

	for _, each := range steps {
		if c := meta.FindStatusCondition(m.Conditions, each.condition); c != nil && c.Status == metav1.ConditionFalse {
			return prose.WithCause(each.what, prose.Shorten(strings.Join(strings.Fields(c.Message), " ")))
		}
	}

	return ""
}
