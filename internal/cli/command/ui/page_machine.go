// SPDX-License-Identifier: Apache-2.0

package ui

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/siderolabs/gen/xslices"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/command/ui/fleet"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/lists"
	"github.com/maesh-dev/ichor/internal/core/reasons"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

type machineView struct {
	Name  string
	Facts []fact

	// Plan is nil if the plan does not list the machine.
	Plan    *nodeRow
	Notices []fleet.Notice

	// Running is nil if the machine has no node to compare with.
	Running *runningView

	Failing, Passing []conditionRow
	ConditionNotices []fleet.Notice

	History *historyView
	Config  configView
}

type runningView struct {
	fleet.Reading[analysis.MachineDiff]

	Diff diffView
}

type conditionRow struct {
	Object, Type, Value, Reason, Message string
	Status                               status
	Since                                time.Time
}

// expected returns the row's status, but no failure that a Machine must have while it joins or is deleted.
func (c conditionRow) expected(machines readiness, name string) status {
	summarizes := c.Type == clusterv1.MachineReadyCondition || c.Type == clusterv1.MachineAvailableCondition

	switch {
	case c.Status.Tone != toneBad, c.Object != fleet.KindMachine, reasons.Of(c.Reason).Class == reasons.NeedsUser:
		return c.Status
	case machines.joining.Has(name):
		return statusJoining
	case machines.leaving.Has(name) && summarizes:
		return statusDeleting
	default:
		return c.Status
	}
}

// machine is what the URL of a machine names. Either field may be nil.
type machine struct {
	object  *clusterv1.Machine
	subject *inventory.Subject
}

// findMachine looks up the Machine that the URL names and its render subject, or else a subject from a template.
func findMachine(r *request) (found machine, ok bool) {
	name := r.PathValue("machine")
	found.object = manifest.Find(r.MachinesOf(r.cluster), r.cluster.Namespace, name)

	subjects, _ := r.Subjects() // explain reports unresolved references.

	for _, subject := range subjects {
		if subject.Cluster == r.cluster && subjectName(subject) == name && (found.object != nil) == (subject.Ref.Kind == fleet.KindMachine) {
			found.subject = subject
		}
	}

	return found, found != machine{}
}

func machineNotFound(r *request) page {
	return notFound(fmt.Sprintf("Cluster %s has no machine %s.", r.cluster.Name, r.PathValue("machine")), r.Notices(fleet.KindMachine))
}

func (s *server) machinePage(r *request) page {
	m, ok := findMachine(r)
	if !ok {
		return machineNotFound(r)
	}

	explained := s.explain(r, m)
	plan := readPlan(r, r.cluster)
	view := machineView{
		Name: r.PathValue("machine"), Facts: m.facts(r, explained, plan), Notices: append(plan.staleNotices(), r.Notices(planKinds...)...),
		Config: newConfigView(r, explained), ConditionNotices: r.Notices(fleet.KindMachine, fleet.KindConfig, fleet.KindStorage, fleet.KindHost),
	}

	if m.object != nil {
		view.History = newHistoryView(r, func(entry *controlplanev1.HistoryEntry) bool { return entry.Machine == view.Name })
	}

	for _, row := range nodeRows(r, plan) {
		if row.Order > 0 && row.Machine == view.Name {
			view.Plan = &row
		}
	}

	for _, row := range m.conditions(r) {
		if row.Status = row.expected(plan.readiness, view.Name); row.Status.Tone == toneOK || row.Status.Tone == toneIdle {
			view.Passing = append(view.Passing, row)
		} else {
			view.Failing = append(view.Failing, row)
		}
	}

	if live, ok := s.Source.(*fleet.Live); ok && m.object != nil && m.subject != nil {
		ctx, cancel := r.wait(panelWait)
		defer cancel()

		reading := live.Running(ctx, r.Objects, m.subject)
		reading.Notices = append(reading.Notices, r.Notices(fleet.ConfigKinds...)...)
		view.Running = &runningView{reading, newDiffView(reading.Value)}
	}

	return page{Template: "machine", Title: view.Name, Tab: "nodes", View: view}
}

func (m machine) labels() map[string]string {
	if m.subject != nil {
		return m.subject.Machine.Labels
	}

	return m.object.Labels
}

func (m machine) facts(r *request, explained explanation, plan clusterPlan) []fact {
	facts := []fact{{Label: "Pool", Value: fleet.PoolOf(m.labels())}, {Label: "Host", Value: m.labels()[infrastructurev1.HostLabel]}}

	if m.object != nil {
		facts[0].Value = poolOf(r.ControlPlane(r.cluster), m.object)

		var address string
		if addresses := m.object.Status.Addresses; len(addresses) > 0 {
			internal := lists.First(addresses, func(a clusterv1.MachineAddress) bool { return a.Type == clusterv1.MachineInternalIP })
			address = cmp.Or(internal, addresses[0]).Address
		}

		facts = append(facts, fact{Label: "Node", Value: m.object.Status.NodeRef.Name}, fact{Label: "Address", Value: address},
			fact{Label: "Phase", Value: m.object.Status.Phase}, fact{Label: "Kubernetes", Value: plan.kubernetes[m.object.Name].String()})
	} else {
		facts = append(facts, fact{Label: "Template of", Value: m.subject.Owner().String()}, fact{Label: "Kubernetes", Value: m.subject.Machine.KubernetesVersion})
	}

	return nonEmptyFacts(append(facts, fact{Label: "Config contract", Value: explained.contract})...)
}

// conditions returns those of the Machine, and of the objects that prepare its node.
func (m machine) conditions(r *request) []conditionRow {
	var rows []conditionRow

	if m.object != nil {
		rows = conditionRows(fleet.KindMachine, m.object.Status.Conditions)
	}

	if m.subject != nil {
		rows = append(rows, conditionRows("TalosConfig", m.subject.TalosConfig.Status.Conditions)...)

		if host := m.subject.Host(r.Set); host != nil {
			rows = append(rows, conditionRows("TalosHost "+host.Name, host.Status.Conditions)...)
		}
	}

	// The render reports a selection error.
	if governing, _ := storage.Select(r.cluster, r.Storages(r.cluster.Namespace), m.labels()); governing != nil {
		rows = append(rows, conditionRows("TalosStorage "+governing.Name, governing.Status.Conditions)...)
	}

	return rows
}

func conditionRows(object string, all []metav1.Condition) []conditionRow {
	return xslices.Map(all, func(condition metav1.Condition) conditionRow {
		return conditionRow{
			Object: object, Type: condition.Type, Value: string(condition.Status), Reason: condition.Reason, Message: condition.Message,
			Status: conditionStatus(condition), Since: condition.LastTransitionTime.Time,
		}
	})
}

type diffView struct {
	Effect  status
	Meaning string
	Reboot  bool
	Talos   change
	Changes []changeView
	Notes   []string
}

type changeView struct {
	Path, Type, From, To string
	Effect               status
}

func newDiffView(diff analysis.MachineDiff) diffView {
	view := diffView{Effect: effectStatus(diff.Effect), Meaning: effectMeanings[diff.Effect], Reboot: diff.Reboot, Notes: diff.Notes}
	if diff.Current != diff.Target {
		view.Talos = change{diff.Current.String(), diff.Target.String()}
	}

	view.Changes = xslices.Map(diff.Changes, func(field analysis.FieldDiff) changeView {
		return changeView{Path: field.Path, Type: fmt.Sprint(field.Type), From: asYAML(field.From), To: asYAML(field.To), Effect: effectStatus(field.Effect)}
	})

	return view
}

// maxValue limits a shown value in bytes. A config may embed large manifests.
const maxValue = 4096

func asYAML(value any) string {
	if value == nil {
		return ""
	}

	data, err := yamlsyntax.Marshal(value)
	if err != nil {
		return "(cannot be shown)"
	}

	return prose.ShortenTo(strings.TrimSuffix(string(data), "\n"), maxValue)
}
