// SPDX-License-Identifier: Apache-2.0

package power

import (
	"fmt"
	"maps"
	"slices"
	"time"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/admission"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Boot is what a node reports about its current boot. It is the zero value for a node that does not respond.
type Boot struct {
	Responds  bool
	ID        string
	GoingDown bool
	Platform  string
}

// Runs reports whether the node has reported its boot ID, and is not shutting down.
func (b Boot) Runs() bool { return b.ID != "" && !b.GoingDown }

// Machine is one Machine of the Cluster.
type Machine struct {
	Name, NodeName string

	// Kind is that of its infrastructure machine.
	Kind string

	// Covered is true if node operations apply to it.
	Covered, ControlPlane, RunsManager bool

	// Operates is true while an operation or a deletion makes progress on it.
	Operates bool

	// Excused is true if a start does not wait for it: it is in maintenance, is being deleted, or is no node of Ichor's.
	Excused bool

	Boot Boot
}

// MachineOf returns what a Machine object shows.
func MachineOf(object *clusterv1.Machine) Machine {
	_, controlPlane := object.Labels[clusterv1.MachineControlPlaneLabel]

	return Machine{
		Name: object.Name, NodeName: object.Status.NodeRef.Name, Kind: object.Spec.InfrastructureRef.Kind,
		Covered: nodeops.Covers(object), ControlPlane: controlPlane, Excused: !object.DeletionTimestamp.IsZero() || !nodeops.Covers(object),
	}
}

// Input is what a shutdown and a start decide from.
type Input struct {
	Now      time.Time
	Spec     controlplanev1.ShutdownSpec
	Machines []Machine

	RestartTimeout, ReadyTimeout time.Duration
}

func (in *Input) names(selects func(*Machine) bool) (names []string) {
	for i := range in.Machines {
		if m := &in.Machines[i]; selects(m) {
			names = append(names, m.Name)
		}
	}

	return names
}

// Rejection returns why the cluster cannot be shut down, or the zero value.
func (in *Input) Rejection() admission.Blocker {
	for i := range in.Machines {
		m := &in.Machines[i]

		if rejection := StaysOn(m.Kind, m.Boot.Platform); rejection.Blocks() {
			return admission.Blocked(rejection.Reason, "Cannot shut the cluster down, because of Machine %s: %s", m.Name, rejection.Message)
		}
	}

	return admission.Blocker{}
}

// Redirect returns the record after what can interrupt any step: nodes that have booted, a new request, and its removal.
func Redirect(r Record, in *Input) Record {
	if r.Step.Before(StepAwaitNodes) {
		r = r.followingBoots(in)
	}

	due := r.Due(in.Spec, in.Now)
	if due {
		r.Request = in.Spec.Time.UTC()
	}

	switch {
	case due && !r.Step.Before(StepAwaitNodes):
		return r.begin(StepFinishOperations, in)
	case r.Step.Stops() && !in.Spec.Time.Time.Equal(r.Request):
		return r.canceled(in)
	default:
		return r
	}
}

// followingBoots starts the cluster once the control plane has been switched on. It also does so in the middle of a
// shutdown, which a power failure has then overtaken.
func (r Record) followingBoots(in *Input) Record {
	if r.Step == StepFinishOperations && in.Operating() != "" { // an operation may reboot the only control-plane node
		return r.withBoots(in)
	}

	switch sameBoot, newBoot := r.compareBoots(in); {
	case newBoot && !sameBoot:
		return r.begin(StepAwaitNodes, in)
	case r.Step == StepOff && sameBoot: // the nodes were only unreachable
		return r.at(StepWorkers, in)
	default:
		return r
	}
}

// canceled undoes the shutdown from where it is. Once a control-plane node is going down, it is too late.
func (r Record) canceled(in *Input) Record {
	switch {
	case r.Step.Before(StepStopCeph) && r.ChangedCeph: // it had interrupted a start
		return r.begin(StepAwaitNodes, in)
	case r.Step.Before(StepWorkers):
		return r.begin(StepUncordon, in)
	case r.Step == StepControlPlane && len(in.names(func(m *Machine) bool { return r.Boots[m.Name] != "" && !m.Boot.Runs() })) > 0:
		return r
	default:
		return r.begin(StepAwaitNodes, in)
	}
}

// compareBoots reports whether a control-plane node still runs its boot from before the shutdown, and whether one runs another.
func (r Record) compareBoots(in *Input) (sameBoot, newBoot bool) {
	for i := range in.Machines {
		if m := &in.Machines[i]; m.ControlPlane && m.Boot.Runs() {
			before, known := r.Boots[m.Name]
			sameBoot = sameBoot || before == m.Boot.ID
			newBoot = newBoot || (before != m.Boot.ID && (known || r.Step == StepOff))
		}
	}

	return sameBoot, newBoot
}

// begin starts a shutdown or a start at a step.
func (r Record) begin(step Step, in *Input) Record {
	return Record{Request: r.Request, Started: in.Now.UTC().Truncate(time.Second), ChangedCeph: r.ChangedCeph}.at(step, in)
}

func (r Record) at(step Step, in *Input) Record {
	if step == "" {
		return Record{Request: r.Request}
	}

	r.Step = step
	r.Since = in.Now.UTC().Truncate(time.Second)
	r.ChangedCeph = r.ChangedCeph || step == StepStopCeph

	if step.Stops() {
		return r.withBoots(in)
	}

	return r
}

// withBoots records the boots of the control-plane nodes that run.
func (r Record) withBoots(in *Input) Record {
	r.Boots = maps.Clone(r.Boots)

	for i := range in.Machines {
		if m := &in.Machines[i]; m.ControlPlane && m.Boot.Runs() {
			if r.Boots == nil {
				r.Boots = map[string]string{}
			}

			r.Boots[m.Name] = m.Boot.ID
		}
	}

	return r
}

// Hurries reports whether the step must no longer wait, because of the deadline or of its own limit.
func (r Record) Hurries(in *Input) bool {
	rules := All[r.Step.index()]

	if deadline := in.Spec.Deadline.Time; rules.share > 0 && !deadline.IsZero() {
		start := slices.MaxFunc([]time.Time{r.Started, r.Request}, time.Time.Compare) // a later request may have added the deadline

		if !in.Now.Before(start.Add(deadline.Sub(start) / 100 * time.Duration(rules.share))) {
			return true
		}
	}

	return rules.limit != nil && in.Now.Sub(r.Since) > rules.limit(in)
}

// maxSkipped limits the description of one skipped wait.
const maxSkipped = 200

// Advance returns the record after its step has been performed. waitsFor is what the step still lacks, or "".
func Advance(r Record, in *Input, waitsFor string) Record {
	switch {
	case waitsFor == "":
	case r.Hurries(in):
		r.Skipped = append(slices.Clone(r.Skipped), prose.ShortenTo(fmt.Sprintf("step %s (%s)", r.Step, waitsFor), maxSkipped))
	default:
		return r
	}

	if r.Step == StepOff {
		return r // only a boot ends it
	}

	return r.at(r.Step.following(), in)
}

// Operating returns the wait of StepFinishOperations.
func (in *Input) Operating() string {
	return waitingFor("the operation or deletion of Machine ", in.names(func(m *Machine) bool { return m.Operates }))
}

// ToPowerOff returns the Machines that StepWorkers or StepControlPlane shuts down now, and what the step waits for. The
// manager's own Machine comes last, and is in the second step.
func (r Record) ToPowerOff(in *Input) (machines []Machine, waitsFor string) {
	concerned := func(m *Machine) bool {
		if r.Step == StepWorkers {
			return m.Boot.Responds && !m.ControlPlane && !m.RunsManager
		}

		switchedOnAgain := m.Boot.Runs() && r.Boots[m.Name] != "" && r.Boots[m.Name] != m.Boot.ID

		return m.Boot.Responds && (m.ControlPlane || m.RunsManager) && !switchedOnAgain
	}

	for _, manager := range []bool{false, true} {
		for i := range in.Machines {
			if m := &in.Machines[i]; concerned(m) && m.Boot.Runs() && m.RunsManager == manager {
				machines = append(machines, *m)
			}
		}
	}

	return machines, waitingFor("the shutdown of Machine ", in.names(concerned))
}

// Missing returns the wait of StepAwaitNodes. readyBoots holds the boot ID of each ready Node, and is nil if the
// Kubernetes API does not respond. A Node that was not updated since the shutdown has the old boot ID.
func (in *Input) Missing(readyBoots map[string]string) string {
	awaited := func(m *Machine) bool { return !m.Excused && m.NodeName != "" }
	off := in.names(func(m *Machine) bool { return awaited(m) && !m.Boot.Runs() })
	starting := in.names(func(m *Machine) bool { return awaited(m) && m.Boot.Runs() && readyBoots[m.NodeName] != m.Boot.ID })

	var switchOn string
	if len(off) > 0 {
		switchOn = "switch on Machine " + prose.Names(off)
	}

	switch {
	case readyBoots == nil:
		return prose.JoinNonEmpty("; ", "waiting for etcd's quorum and the Kubernetes API", switchOn)
	case len(off) > 0:
		return switchOn + ". To go on without one, and keep it, run " + prose.Command("maintenance", "start", off[0])
	default:
		return waitingFor("the Node of Machine ", starting)
	}
}

func waitingFor(what string, names []string) string {
	if len(names) == 0 {
		return ""
	}

	return "waiting for " + what + prose.Names(names)
}
