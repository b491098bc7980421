// SPDX-License-Identifier: Apache-2.0

package schedule

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/upgradepath"
	"github.com/maesh-dev/ichor/internal/core/reasons"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// Plan reports the node operations of a cluster. Its JSON form is the output of the plan command.
type Plan struct {
	Summary

	// Nodes are in the order in which they will go.
	Nodes []Row `json:"nodes"`
}

// Summary is the part of a Plan that the TalosControlPlane's status shows.
type Summary struct {
	Reason  string `json:"reason"`
	Message string `json:"message"`

	// TalosVersion is the oldest version that a node runs.
	TalosVersion string `json:"talosVersion,omitempty"`

	UpToDate int `json:"upToDate"`
	Total    int `json:"total"`

	// Path is what remains of the upgrade path.
	Path upgradepath.Route `json:"path,omitzero"`

	// Unapplied names the control-plane Machines with a config change that is impossible in place.
	Unapplied []string `json:"unapplied,omitempty"`

	// TakingBack is true while a failed change is still to be taken back on a node.
	TakingBack bool `json:"takingBack,omitempty"`

	// Aftermath is the part of the Message that reports how far a failed change is undone.
	Aftermath string `json:"aftermath,omitempty"`

	// CARotation describes the phase of a running CA rotation.
	CARotation string `json:"caRotation,omitempty"`

	// WatchedUntil is until when a failure takes the last config change back. It stays once that time has passed.
	WatchedUntil time.Time `json:"watchedUntil,omitzero"`

	// InsistID is the ID to accept in order to keep a change that is taken back.
	InsistID string `json:"insistID,omitempty"`

	// EndpointDown is why the control-plane endpoint does not serve.
	EndpointDown string `json:"endpointDown,omitempty"`

	// Warnings name known problems ahead, and what operations could not verify.
	Warnings []string `json:"warnings,omitempty"`

	// Stage is set for a cluster with nodeOperations.after.
	Stage Stage `json:"stage,omitzero"`

	// Runs tell later stages what the cluster has run. They are not part of the output.
	Runs []controlplanev1.Run `json:"-"`

	// Settings is the revision of the namespace's settings that the nodes were assessed against. It is not part of the output.
	Settings string `json:"-"`

	// Leader is NAMESPACE/NAME of the Lease that the manager renews while it runs, or empty. It is not part of the output either.
	Leader string `json:"-"`
}

// Row reports one node.
type Row struct {
	Machine      string `json:"machine"`
	Node         string `json:"node,omitempty"`
	ControlPlane bool   `json:"controlPlane"`

	Current nodeops.System `json:"current"`
	Target  nodeops.System `json:"target"`

	// Operation is the kind of the running or next operation, and Description its summary.
	Operation   nodeops.Kind `json:"operation,omitempty"`
	Description string       `json:"description,omitempty"`
	Step        nodeops.Step `json:"step,omitempty"`

	// Until is the deadline of the step.
	Until time.Time `json:"until,omitzero"`

	nodeops.Blocker

	// Failure and Recovery are the parts of a failed operation's Message: the cause, and what Ichor is doing about it, if anything.
	Failure  string `json:"failure,omitempty"`
	Recovery string `json:"recovery,omitempty"`
}

// NewPlan returns a plan with one row for each Machine. Its reason and message are those of the most urgent row.
func NewPlan(admissions []Admission) Plan {
	plan := Plan{Nodes: make([]Row, 0, len(admissions))}

	var oldest version.Talos

	for _, admission := range admissions {
		row := withDeletion(rowOf(admission), admission.Machine)
		row.Message = prose.ShortenForStatus(row.Message)
		plan.Nodes = append(plan.Nodes, row)

		if row.Reason == controlplanev1.PlanUpToDateReason {
			plan.UpToDate++
		}

		if row.ControlPlane && row.Reason == controlplanev1.ConfigNotApplicableReason {
			plan.Unapplied = append(plan.Unapplied, row.Machine)
		}

		talos, err := version.ParseTalos(row.Current.Version)
		if err == nil && (oldest.IsZero() || talos.Compare(oldest) < 0) {
			oldest = talos
		}
	}

	plan.Warnings = warningsOf(admissions)
	plan.Total = len(plan.Nodes)
	plan.TalosVersion = oldest.String()
	plan.Reason = controlplanev1.PlanUpToDateReason
	plan.Message = "All nodes are up to date"

	if plan.Total == 0 {
		plan.Reason = controlplanev1.NodesUnknownReason
		plan.Message = "The Cluster has no Machines"
	}

	if plan.UpToDate < plan.Total {
		row := slices.MaxFunc(plan.Nodes, func(a, b Row) int { return cmp.Compare(reasons.Of(a.Reason).Urgency, reasons.Of(b.Reason).Urgency) })
		plan.Reason = row.Reason
		plan.Message = row.Sentence()
	}

	return plan
}

// ForCluster returns a copy in which every clusterctl command that a message suggests names the Cluster.
func (p Plan) ForCluster(namespace, cluster string) Plan {
	complete := func(messages ...*string) {
		for _, message := range messages {
			*message = prose.ForCluster(*message, namespace, cluster)
		}
	}

	p.Warnings, p.Nodes = slices.Clone(p.Warnings), slices.Clone(p.Nodes)
	complete(&p.Message, &p.Aftermath, &p.CARotation, &p.EndpointDown)

	for i := range p.Warnings {
		complete(&p.Warnings[i])
	}

	for i := range p.Nodes {
		complete(&p.Nodes[i].Message, &p.Nodes[i].Failure, &p.Nodes[i].Recovery)
	}

	return p
}

// maxWarnings keeps the plan of a large cluster readable. The Machines' events have all warnings.
const maxWarnings = 10

// warningsOf lists each warning once, with its Machines.
func warningsOf(admissions []Admission) []string {
	machines := map[string][]string{}

	for _, admission := range admissions {
		for _, warning := range warningsAbout(admission.Machine) {
			machines[warning] = append(machines[warning], admission.Machine.Name)
		}
	}

	var warnings []string
	for warning, names := range machines {
		warnings = append(warnings, "Machine "+prose.Names(names)+": "+warning)
	}

	slices.Sort(warnings)

	return warnings[:min(len(warnings), maxWarnings)]
}

func warningsAbout(m *nodeops.Machine) (warnings []string) {
	history := &m.State.History
	reboot := prose.Command("reboot", m.Name)

	if history.Warnings() != "" && !m.Deleting {
		warnings = append(warnings, history.Warnings())
	}

	if history.InstalledUpgrade != nil && history.InstalledUpgrade.Failed {
		warnings = append(warnings, "its next boot may start Talos "+history.InstalledUpgrade.Work.Target.Version+", although the installer failed")
	}

	if history.ReplacedImage.NotDefault && !m.State.Running() {
		warnings = append(warnings, "its default boot entry is still the image that did not start. To make the running one the default, run "+reboot)
	}

	if expires := m.KubeletCertificateExpires; !expires.IsZero() {
		warnings = append(warnings, "its kubelet's serving certificate is valid only until "+expires.UTC().Format(time.DateOnly)+". To renew it, run "+reboot)
	}

	if !m.Deleting {
		warnings = append(warnings, m.Ineffective...)
	}

	return warnings
}

// operationDelete is the Operation of a deleted Machine's row. No executor runs it.
const operationDelete nodeops.Kind = "Delete"

// The descriptions of a deletion that has begun, and of one that Ichor holds before that.
const (
	deleting         = "delete the Machine"
	awaitingDeletion = "let Cluster API delete the Machine"
)

// withDeletion returns the row of a Machine's deletion if that matters more than its operation, and otherwise row.
func withDeletion(row Row, m *nodeops.Machine) Row {
	deletion := Row{Machine: m.Name, Node: m.NodeName, ControlPlane: m.ControlPlane, Operation: operationDelete, Description: deleting, Blocker: m.Deletion}

	switch {
	case m.Deleting && !m.State.Record.Hooks.InProgress(): // unless its operation still has to run the after-reboot hook
		return deletion // without versions, because the node is no longer assessed
	case !m.Deleting && m.Deletion.Blocks() && reasons.Of(m.Deletion.Reason).Urgency >= reasons.Of(row.Reason).Urgency:
		deletion.Description = awaitingDeletion
		deletion.Current = row.Current
		deletion.Target = row.Target

		return deletion
	default:
		return row
	}
}

// rowOf describes a Machine's running or next operation. Its Blocker is the first that applies of: unreadable,
// stuck, failed, running, waiting, up to date.
func rowOf(admission Admission) Row {
	m := admission.Machine
	record := &m.State.Record
	row := Row{
		Machine: m.Name, Node: m.NodeName, ControlPlane: m.ControlPlane, Current: m.Assessment.Current, Target: m.Assessment.Target,
		Operation: m.Work().Kind, Description: m.Work().Summary, Step: record.Step, Until: record.WaitsUntil(),
	}

	if m.State.Running() && row.Current.Version == "" { // the node is down, so use the versions in the record
		row.Current = record.Before.System
		row.Target = cmp.Or(record.Work.Target, record.Before.System)
	}

	switch {
	case len(m.State.Unreadable) > 0:
		row.Blocker = m.Settings.Prohibition
	case m.State.OutOfService():
		row.Blocker = maintenanceBlocker(m)
	case record.Stuck:
		row.Blocker = nodeops.Blocker{Reason: controlplanev1.OperationStuckReason, Message: record.Message}
	case m.State.Failed() && record.Step == nodeops.StepRetest:
		row.fail(m, prose.WithCause("Repeating the check with the previous config", record.Message))
	case m.Leased && m.State.Failed() && isRecovering(m):
		row.fail(m, prose.WithCause("Waiting for the node to recover", m.State.History.Sync.Problem))
	case m.Leased || admission.Granted:
		row.Blocker = nodeops.Blocker{Reason: controlplanev1.PlanOperationRunningReason, Message: record.Message}
	case hasCurrentFailure(m) && m.Work().TakesBack():
		row.fail(m, "Waiting to take the change back: "+admission.Blocker.Message)
	case hasCurrentFailure(m):
		row.fail(m, "")
	default:
		upToDate := nodeops.Blocker{Reason: controlplanev1.PlanUpToDateReason, Message: m.Unhealthy}
		row.Blocker = cmp.Or(deferredCleanup(m), admission.Blocker, problemOf(m), pendingSync(m), pausedRebuilds(m), upToDate)
	}

	return row
}

func isRecovering(m *nodeops.Machine) bool {
	return m.State.Record.Step == nodeops.StepUndo || m.State.Record.Step == nodeops.StepRecover || m.Work().TakesBack()
}

// hasCurrentFailure reports whether the Machine stores a failure of work that the user has not edited since. After an
// edit, the failure stays stored until the executor removes it.
func hasCurrentFailure(m *nodeops.Machine) bool {
	return m.State.Failed() && !m.Assessment.Supersedes(m.State.Failure.Kind, m.State.Failure.Goal)
}

// fail marks the row as failed. recovery says what Ichor is doing about the failure. If it is empty, the message gives
// the user's remedy instead.
func (r *Row) fail(m *nodeops.Machine, recovery string) {
	remedy := "The rollout is stopped: correct the desired version or config, or run " + m.State.Failure.RetryAdvice(m.Name)

	r.Failure = m.State.Failure.Message
	r.Recovery = recovery
	r.Blocker = nodeops.Blocked(controlplanev1.OperationFailedReason, "%s. %s", r.Failure, cmp.Or(recovery, remedy))
}

// deferredCleanup reports a Node that is still cordoned, because the Kubernetes API was down when its operation ended.
// It returns the zero value if a config change or a reboot is pending, whose blocker says more.
func deferredCleanup(m *nodeops.Machine) nodeops.Blocker {
	repairPending := m.Work().Pending() && m.Work().Kind != nodeops.KindUpgrade
	if m.State.History.DeferredCleanup == nil || repairPending {
		return nodeops.Blocker{}
	}

	message := "its Node stays cordoned until the Kubernetes API is back"
	if m.ControlPlane && m.Unhealthy != "" {
		message += ". " + m.Unhealthy + ". " + nodeops.RepairHint(m.Name)
	}

	return nodeops.Blocker{Reason: controlplanev1.EndpointDownReason, Message: message}
}

// pendingSync reports that the node's manifests are still to be applied, or the setting that forbids applying them.
func pendingSync(m *nodeops.Machine) nodeops.Blocker {
	sync := &m.State.History.Sync
	if !sync.Pending() {
		return nodeops.Blocker{}
	}

	message := prose.WithCause("its manifests are still to be applied", sync.Problem)

	return cmp.Or(m.Settings.Prohibition, nodeops.Blocker{Reason: controlplanev1.OperationPostponedReason, Message: message})
}

// Wait returns the row's message, or else what its step waits for, with the step's deadline in a time zone.
func (r Row) Wait(zone *time.Location) string {
	message := cmp.Or(r.Message, r.Step.Awaits())
	if r.Until.IsZero() {
		return message
	}

	deadline := "step " + string(r.Step) + " times out at " + r.Until.In(zone).Format("15:04:05 MST")
	if r.Step == nodeops.StepOutOfService {
		deadline = "planned until " + r.Until.In(zone).Format("2006-01-02 15:04 MST")
	}

	if message == "" {
		return deadline
	}

	return message + " (" + deadline + ")"
}

// Sentence describes the row for a condition or an event.
func (r Row) Sentence() string {
	sentence := "Machine " + r.Machine

	switch {
	case r.Reason == controlplanev1.OperationFailedReason: // the message names the work
	case r.Description == awaitingDeletion:
		sentence = "Waiting to delete Machine " + r.Machine
	case r.Operation == operationDelete:
		sentence += " is being deleted"
	case r.Step == nodeops.StepOutOfService:
		sentence += " is in maintenance"
	case r.Step != "":
		sentence = fmt.Sprintf("Machine %s: %s, step %s", r.Machine, r.Description, r.Step)
	case r.Reason == controlplanev1.PlanOperationRunningReason:
		sentence = fmt.Sprintf("Machine %s: %s", r.Machine, cmp.Or(r.Description, "finishing its operation"))
	case r.Description != "":
		sentence = fmt.Sprintf("Waiting to %s on Machine %s", r.Description, r.Machine)
	}

	if r.Message != "" {
		sentence += ": " + r.Message
	}

	return sentence
}

// WithPath adds the upgrade path to a plan, with warnings about the releases ahead, and about unavailable workers that
// Cluster API does not replace during the upgrade.
func (p Plan) WithPath(path *upgradepath.Path, machines []nodeops.Machine, upgradeWaits bool) Plan {
	p.Path = path.Route

	var problems, lost []string

	for i := range machines {
		m := &machines[i]
		if !m.ControlPlane && m.Unavailable && !m.Leased {
			lost = append(lost, m.Name)
		}

		problems = append(problems, m.Assessment.Warnings...)
	}

	slices.Sort(problems)
	problems = slices.Compact(problems)

	if warning := path.LostWorkersWarning(lost); warning != "" && !upgradeWaits { // while it waits, package unblock handles them
		problems = append(problems, warning)
	}

	p.Warnings = append(problems, p.Warnings...)

	return p
}
