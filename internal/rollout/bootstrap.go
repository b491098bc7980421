// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/etcd"
	"github.com/maesh-dev/ichor/internal/text/prose"
)

// BootstrapWait is how long a node that was asked to bootstrap etcd is left alone. It answers at once and has data only after it has pulled an
// image and started etcd; being asked again in between would stop what it has begun.
const BootstrapWait = 5 * time.Minute

// bootstrap sees to it that etcd is bootstrapped once, however often the controller is killed and whatever of status is lost. The record
// is written before the call; a call is made only on the machine of the record, and only while every machine that ever had an address
// says that it has no etcd data. Who does not answer is not empty.
//
// What it waits for is held: a machine that never comes up may be deleted, or replaced when it is unhealthy.
func (p *planner) bootstrap() *Decision {
	bad := p.badRecord()

	switch {
	case bad != nil && p.initialized: // nothing is bootstrapped any more, whatever the record says
		p.hold(bad)

		return nil
	case bad != nil:
		return bad
	case p.initialized:
		return p.recordDone()
	case len(p.live) == 0:
		return nil // the first machine is made by scale
	}

	d := secretsThere(p, nil)
	if d == nil {
		d = p.bootstrapOnce()
	}

	if d != nil && !acts(d.Action) {
		p.hold(d)

		return nil
	}

	return d
}

func (p *planner) bootstrapOnce() *Decision {
	record, complete := p.record()

	if holder := p.holder(); holder != nil {
		if record == nil || !complete {
			return do(RecordBootstrap{BootstrapRecord{Machine: p.recordedOr(record, holder.Name)}}, controlplanev1.PlanRecordingReason,
				"Machine %s has etcd data: etcd is bootstrapped", holder.Name)
		}

		return p.unanswered(*record)
	}

	if p.ControlPlane.ServedElsewhere {
		return p.served()
	}

	if record != nil {
		return p.callAgain(*record, complete)
	}

	candidate := p.candidate()
	if candidate == nil {
		return wait(controlplanev1.PlanWaitingForMachineReason, "Waiting for Machine %s to start: %s", p.live[0].Name, p.live[0].notUp())
	}

	if d := cmp.Or(p.unproven(), p.unkept(), p.served()); d != nil {
		return d
	}

	return do(RecordBootstrap{BootstrapRecord{Machine: candidate.Name}}, controlplanev1.PlanRecordingReason,
		"Preparing to bootstrap etcd on Machine %s", candidate.Name)
}

// callAgain calls Bootstrap on the machine of the record: for the first time, or because nobody knows whether the call was made.
func (p *planner) callAgain(record BootstrapRecord, complete bool) *Decision {
	m := p.machine(record.Machine)

	switch {
	case m == nil: // a user may remove the record from one place after the other: it is not copied back
		return wait(controlplanev1.PlanBootstrapMachineGoneReason,
			"Machine %s was chosen to bootstrap etcd but no longer exists. If its node and data are permanently gone, %s", record.Machine, p.beginAnew())
	case !complete:
		return do(RecordBootstrap{record}, controlplanev1.PlanRecordingReason, "Preparing to bootstrap etcd on Machine %s", record.Machine)
	case m.Deletion != nil:
		return nil // leave lets it go, and then the user is asked
	case !m.BootstrapCalled.IsZero() && p.Now.Before(m.BootstrapCalled.Add(BootstrapWait)):
		return wait(controlplanev1.PlanBootstrappingReason,
			"Waiting for Machine %s to start etcd; the bootstrap will be retried if it still has no etcd data after %s", m.Name, minutes(BootstrapWait))
	}

	if d := cmp.Or(p.unproven(), p.unkept()); d != nil {
		return d
	}

	if !m.empty() {
		return wait(controlplanev1.PlanWaitingForMachineReason, "Waiting for Machine %s to start before bootstrapping etcd on it: %s", m.Name, m.notUp())
	}

	if d := p.served(); d != nil {
		return d
	}

	if p.ControlPlane.Restoring {
		return wait(controlplanev1.PlanWaitingForRestoreReason,
			"Waiting for clusterctl ichor etcd restore to upload the snapshot to Machine %s. To bootstrap an empty etcd instead, remove annotation %s from TalosControlPlane %s",
			m.Name, controlplanev1.EtcdRestoreAnnotation, p.ControlPlane.Name)
	}

	if !m.BootstrapCalled.IsZero() {
		return do(Bootstrap{m.Name}, controlplanev1.PlanBootstrappingReason,
			"Retrying the etcd bootstrap on Machine %s: after %s, every Machine that ever had an address still reports no etcd data", m.Name, minutes(BootstrapWait))
	}

	return do(Bootstrap{m.Name}, controlplanev1.PlanBootstrappingReason, "Bootstrapping etcd on Machine %s: every Machine that ever had an address reports no etcd data", m.Name)
}

// unansweredFor is how long a machine that runs etcd may take until its API server answers before it is said what can be done about it.
const unansweredFor = 15 * time.Minute

// unanswered waits for the first API server. Nothing is replaced before it has answered: a config that keeps it from that is for the user to mend.
func (p *planner) unanswered(record BootstrapRecord) *Decision {
	message := fmt.Sprintf("Etcd is bootstrapped on Machine %s; the Kubernetes API server has not responded yet", record.Machine)

	m := p.machine(record.Machine)
	if m == nil || p.Now.Before(m.Created.Add(unansweredFor)) {
		return wait(controlplanev1.PlanWaitingForAPIServerReason, "%s", message)
	}

	if c := meta.FindStatusCondition(m.Conditions, controlplanev1.MachineAPIServerPodHealthyCondition); c != nil && c.Status != metav1.ConditionTrue {
		message = joined(message, strings.Join(strings.Fields(c.Message), " "))
	}

	return wait(controlplanev1.PlanWaitingForAPIServerReason,
		"%s. If the machine config is the cause, correct the spec or the patch and delete Machine %s: rollouts do not start until an API server has responded", message, m.Name)
}

// beginAnew is what a user does who knows that the cluster's etcd is lost.
func (p *planner) beginAnew() string {
	machine := p.ControlPlane.Name
	if record, _ := p.record(); record != nil {
		machine = record.Machine
	}

	return fmt.Sprintf("set the annotation %s of TalosControlPlane %s to %s to bootstrap a new, empty etcd cluster",
		controlplanev1.EtcdLostAnnotation, p.ControlPlane.Name, machine)
}

// badRecord stops everything when the records cannot be trusted.
func (p *planner) badRecord() *Decision {
	own, bundle := p.ControlPlane.Bootstrap, p.ControlPlane.BundleBootstrap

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

// record is the record, and whether both places have it.
func (p *planner) record() (*BootstrapRecord, bool) {
	own, bundle := p.ControlPlane.Bootstrap, p.ControlPlane.BundleBootstrap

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

// recordDone completes the record once the API server has answered: it outlasts status. Without the Secret of the bundle half of it has no
// place; nothing is bootstrapped then either.
func (p *planner) recordDone() *Decision {
	record, complete := p.record()
	if (record != nil && record.Done && complete) || p.ControlPlane.SecretsProblem != "" {
		return nil
	}

	var machine string

	switch holder := p.holder(); {
	case record != nil:
		machine = record.Machine
	case holder != nil:
		machine = holder.Name
	case len(p.ours) > 0:
		machine = p.ours[0].Name
	default:
		return nil
	}

	return do(RecordBootstrap{BootstrapRecord{Machine: machine, Done: true}}, controlplanev1.PlanRecordingReason,
		"Recording that the control plane is initialized, so etcd is never bootstrapped again")
}

func (p *planner) recordedOr(record *BootstrapRecord, machine string) string {
	if record != nil {
		return record.Machine
	}

	return machine
}

// holder is a machine of whoever's that has etcd data for certain.
func (p *planner) holder() *Machine {
	for i := range p.Machines {
		if m := &p.Machines[i]; m.hasData() {
			return m
		}
	}

	return nil
}

// candidate is the oldest machine that can be bootstrapped.
func (p *planner) candidate() *Machine {
	for _, m := range p.live {
		if m.empty() {
			return m
		}
	}

	return nil
}

// unproven names the machines that may have etcd data.
func (p *planner) unproven() *Decision {
	var doubtful []string

	for i := range p.Machines {
		if m := &p.Machines[i]; (m.HadAddress || len(m.RecordedMembers) > 0) && !m.empty() {
			doubtful = append(doubtful, fmt.Sprintf("%s (%s)", m.Name, m.notUp()))
		}
	}

	if len(doubtful) == 0 {
		return nil
	}

	return wait(controlplanev1.PlanBootstrapUnprovenReason,
		"Cannot bootstrap etcd until every Machine that ever had an address reports whether it has etcd data. Fix the node, or delete its Machine "+
			"if the node is gone: %s",
		prose.Named(doubtful))
}

// unkept names the machines that are going and that nothing of ours keeps: with nothing in etcd yet they were let go. As long as such a node
// runs it joins the etcd that is bootstrapped on another, and takes its vote with it when it goes.
func (p *planner) unkept() *Decision {
	var going []string

	for i := range p.Machines {
		if m := &p.Machines[i]; m.Deletion != nil && !m.Hook {
			going = append(going, m.Name)
		}
	}

	if len(going) == 0 {
		return nil
	}

	return wait(controlplanev1.PlanMachineDeletingReason,
		"Cannot bootstrap etcd while a Machine is being deleted, because its node could join and then break quorum. See its Deleting condition: %s", prose.Names(going))
}

// served keeps etcd from being bootstrapped, and the first machine from being made, beside a control plane of this cluster whose Machines are
// not here. That it has answered once is noted down: when it does not the next time it may be out of reach for a moment.
func (p *planner) served() *Decision {
	switch {
	case p.ControlPlane.ServedElsewhere:
		return wait(controlplanev1.PlanServedElsewhereReason,
			"Not bootstrapping etcd: a Kubernetes API server previously responded at this cluster's endpoint, and no known Machine runs it. Move or "+
				"restore that control plane's Machines. If it is permanently gone, remove the annotation %s from TalosControlPlane %s",
			controlplanev1.ServedElsewhereAnnotation, p.ControlPlane.Name)
	case p.ControlPlane.Serving:
		return do(RecordServing{}, controlplanev1.PlanServedElsewhereReason,
			"Not bootstrapping etcd: a Kubernetes API server already responds at this cluster's endpoint, and no known Machine runs it")
	default:
		return nil
	}
}

// Begins says whether the decision is to make the first machine of a cluster or to bootstrap its etcd, or to let a machine go that may run the etcd of a
// cluster which did not begin here. Before that is done the observer asks whether an API server of the cluster answers at the endpoint already. The
// answer of none says nothing.
func Begins(s Snapshot) bool {
	p := newPlanner(&s)
	if p.initialized {
		return false
	}

	action := p.plan().Action
	if record, is := action.(RecordBootstrap); is {
		return !record.Record.Done && p.holder() == nil
	}

	if release, is := action.(ReleaseHook); is {
		return p.mayServe(p.machine(release.Machine))
	}

	_, creates := action.(CreateMachine)
	_, bootstraps := action.(Bootstrap)

	return creates || bootstraps
}

// empty is the node's own word that it has no etcd data.
func (m *Machine) empty() bool {
	return m.Etcd.Answered && m.Etcd.Data == etcd.DataAbsent && m.Etcd.Self == 0
}

// hasData is the node's own word that it has.
func (m *Machine) hasData() bool {
	return m.Etcd.Answered && (m.Etcd.Data == etcd.DataPresent || m.Etcd.Self != 0)
}

// notUp says what keeps a machine from being bootstrapped. One without an address cannot have been asked: what Cluster API says of its config and
// of its infrastructure comes first, since a machine that has no config yet is not made, and has no address for that reason.
func (m *Machine) notUp() string {
	unmade := m.unmade()

	switch {
	case len(m.Addresses) == 0 && unmade != "":
		return unmade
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

// unmade says why a machine has not been made; empty when Cluster API does not say that it is not.
func (m *Machine) unmade() string {
	for _, each := range []struct{ condition, what string }{
		{clusterv1.MachineBootstrapConfigReadyCondition, "its machine config has not been rendered yet"},
		{clusterv1.MachineInfrastructureReadyCondition, "its infrastructure machine is not ready"},
	} {
		if c := meta.FindStatusCondition(m.Conditions, each.condition); c != nil && c.Status == metav1.ConditionFalse {
			return joined(each.what, prose.Shorten(strings.Join(strings.Fields(c.Message), " ")))
		}
	}

	return ""
}
