// SPDX-License-Identifier: Apache-2.0

package up

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/siderolabs/gen/xslices"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/command/remedy"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/cli/upstate/consent"
	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/assess"
	"github.com/maesh-dev/ichor/internal/core/nodeops/inplace"
	"github.com/maesh-dev/ichor/internal/core/nodeops/power"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// preview is what a run will probably do. The consent.Guard stops whatever it misses.
type preview struct {
	lines       []string
	disruptions consent.Set

	// after has the objects that the run leaves, and installs are the hosts that may get their first config.
	after    *manifest.Set
	installs []*inventory.Subject

	// compared names the hosts whose images were compared with the edited objects.
	compared []string

	// restartsAPIServer is true if a control-plane node stops serving for a while.
	restartsAPIServer bool

	// outage announces that restart, if it takes the Kubernetes API down.
	outage string

	// inPlace reports for each host that gets a new template whether its Machine stays.
	inPlace map[string]bool
}

// newPreview describes what applying the folder would change and disrupt. It compares the stored objects with those
// that the API server's dry run returned (c.accepted). pending is how the nodes differ from the stored objects.
func newPreview(c *changes, prune bool, now snapshot, pending []analysis.MachineDiff) (*preview, error) {
	p := &preview{disruptions: consent.Set{}, inPlace: map[string]bool{}}

	after := maps.Clone(c.stored)
	maps.Copy(after, c.accepted)

	for _, each := range c.changed {
		if stored := c.stored[each.Ref]; stored == nil {
			p.lines = append(p.lines, "Create "+each.Ref.String())
		} else if !reflect.DeepEqual(stored, c.accepted[each.Ref]) {
			p.lines = append(p.lines, "Update "+each.Ref.String())
		}
	}

	// occupied are the hosts that have left the folder, but have a Machine.
	var occupied []string

	for _, entry := range c.removed {
		if entry.Kind == kindControlPlane {
			return nil, fmt.Errorf("%s has left the folder, and deleting it would delete the whole control plane: restore its name", entry.Ref)
		}

		if entry.Kind == kindHost && now.machineOn(entry.Name) != nil {
			occupied = append(occupied, entry.Name)
		}

		if prune {
			delete(after, entry.Ref)
			p.lines = append(p.lines, "Delete "+entry.Ref.String())
		}
	}

	afterSide := sideOf(after)
	p.after = afterSide.Findings.Set()

	if err := cmp.Or(checkRemovals(occupied, afterSide, now), checkAddresses(p.after, now, pending)); err != nil {
		return nil, err
	}

	afterSide.Node = func(machine manifest.Ref) analysis.MachineDiff {
		diff, _ := nodeDiff(pending, now.machineOf(machine))

		return diff
	}

	afterSide.ServedWorkers = func(deployment manifest.Ref) []inplace.Worker {
		return inplace.WorkersOf(now.machinesOf(deployment), now.plan)
	}

	if len(p.lines) > 0 {
		p.addDiffs(analysis.CompareFiles(sideOf(c.stored), afterSide, true), now, pending)
		p.addMove(afterSide.Findings)
	}

	staying := now
	if prune {
		staying = p.addPruned(c.removed, now)
	}

	p.addPools(afterSide, staying)
	p.addKubernetesUpgrades(staying)
	p.addRebootRequests(c, now)
	p.addRequests(c, now)
	p.addPending(pending, now)
	p.addOutage(now)

	if !prune && len(occupied) > 0 && len(p.disruptions.Subjects(consent.Shrinks)) > 0 {
		return nil, fmt.Errorf("TalosHost %s left the folder, and without --prune the Machine of another host could be deleted: "+
			"add --prune, or restore the file", prose.Names(occupied))
	}

	return p, nil
}

func sideOf(objects map[manifest.Ref]*unstructured.Unstructured) analysis.Side {
	sorted := slices.SortedFunc(maps.Values(objects), func(a, b *unstructured.Unstructured) int { return cmp.Compare(a.GetName(), b.GetName()) })
	found := analysis.NewFindings(manifest.FromObjects(sorted))

	return analysis.Side{Findings: found, Subjects: found.Subjects(func(string) {})}
}

// addDiffs adds each machine's diff to the preview's text, and records the reboots and replacements that it causes.
func (p *preview) addDiffs(diffs []analysis.MachineDiff, now snapshot, pending []analysis.MachineDiff) {
	var shown []analysis.MachineDiff

	for _, diff := range diffs {
		m := now.machineOf(diff.Object)
		if m != nil {
			p.compared = append(p.compared, consent.HostOf(m))
		}

		// Skip a scale-down: its note advises annotating a Machine, but up picks the one whose host file was removed.
		scalesDown := diff.Effect == analysis.EffectReset && (diff.Object.Kind == kindDeployment || diff.Object.Kind == kindControlPlane)

		if scalesDown || diff.Effect == analysis.EffectCreated || (diff.Effect == analysis.EffectUnchanged && !diff.NewTemplate) {
			continue
		}

		node, _ := nodeDiff(pending, m)
		shown = append(shown, diff.WithoutApplied(node))

		if m == nil {
			continue
		}

		p.addChange(diff, m)

		if diff.Effect == analysis.EffectUnknown || diff.Effect == analysis.EffectImpossible {
			p.disruptions.Add(consent.Unclear, consent.HostOf(m))
		}

		if diff.NewTemplate && diff.Effect == analysis.EffectReset {
			p.addReplacement(m, now)
		} else if diff.NewTemplate {
			p.recordWhetherInPlace(consent.HostOf(m), diff.Effect)
		}
	}

	p.lines = append(p.lines, groupedLines(shown)...)
}

func (p *preview) recordWhetherInPlace(host, effect string) {
	if effect != analysis.EffectImpossible && effect != analysis.EffectNewMachinesOnly {
		p.inPlace[host] = effect != analysis.EffectReplaced
	}
}

func groupedLines(diffs []analysis.MachineDiff) []string {
	return xslices.FlatMap(analysis.GroupDiffs(diffs), func(group []analysis.MachineDiff) []string {
		names := strings.Join(xslices.Map(group, nameOf), ", ")

		return append([]string{""}, group[0].LinesFor(names)...)
	})
}

// unfinishedLines describes what a run has to do for a folder that is already applied, or returns nil.
func unfinishedLines(folder string, now snapshot, pending []analysis.MachineDiff) []string {
	var (
		lines []string
		diffs []analysis.MachineDiff
	)

	for i := range now.machines {
		m := &now.machines[i]
		host := consent.HostOf(m)
		state, _ := nodeops.StateOf(m) // The plan reports an unreadable state.

		switch diff, responded := nodeDiff(pending, m); {
		case !m.DeletionTimestamp.IsZero():
			lines = append(lines, "  "+host+": remove the node")
		case responded && diff.Effect != analysis.EffectUnchanged:
			diff.Object.Name = host
			diffs = append(diffs, diff)
		case state.Running():
			lines = append(lines, "  "+host+": "+state.Record.Work.Summary)
		case state.History.Sync.Pending():
			lines = append(lines, "  "+host+": apply its manifests")
		case !m.Status.NodeRef.IsDefined():
			lines = append(lines, "  "+host+": join the cluster")
		}
	}

	if len(lines)+len(diffs) == 0 {
		return nil
	}

	return slices.Concat([]string{folder + " has no new edits, but this is still pending:"}, lines, groupedLines(diffs))
}

// nameOf returns the name of a host or a Machine, or the kind and name of a pool.
func nameOf(diff analysis.MachineDiff) string {
	if diff.Object.Kind == kindHost || diff.Object.Kind == machineconfig.KindMachine {
		return diff.Object.Name
	}

	return diff.Object.String()
}

// nodeDiff returns how a Machine's node differs from the stored objects, if it has responded. m may be nil.
func nodeDiff(pending []analysis.MachineDiff, m *clusterv1.Machine) (diff analysis.MachineDiff, responded bool) {
	for _, diff := range pending {
		if m != nil && diff.Object.Name == m.Name {
			return diff, true
		}
	}

	return diff, false
}

func (p *preview) addChange(diff analysis.MachineDiff, m *clusterv1.Machine) {
	p.restartsAPIServer = p.restartsAPIServer || (diff.InterruptsAPIServer && !diff.Reboot)

	if diff.Reboot {
		p.disruptions.Add(consent.Reboots, consent.HostOf(m))
	}

	if slices.ContainsFunc(diff.Changes, func(change analysis.FieldDiff) bool { return assess.WritesDisk(change.Type, change.Path) }) {
		p.disruptions.Add(consent.Formats, consent.HostOf(m))
	}
}

// rebootRequests are the paths of the template annotations that reach Machines, by kind. The manager converts a
// retired reboot annotation from there.
var rebootRequests = map[string][]string{
	kindDeployment:   {"spec", "template", "metadata", "annotations"},
	kindControlPlane: {"spec", "machineTemplate", "metadata", "annotations"},
}

func (p *preview) addRebootRequests(c *changes, now snapshot) {
	requestOf := func(object *unstructured.Unstructured) string {
		if object == nil {
			return ""
		}

		annotations, _, _ := unstructured.NestedStringMap(object.Object, rebootRequests[object.GetKind()]...)

		return annotations[controlplanev1.RebootAnnotation]
	}

	for _, each := range c.changed {
		if request := requestOf(c.accepted[each.Ref]); request != "" && request != requestOf(c.stored[each.Ref]) {
			for _, m := range now.machinesOf(each.Ref) {
				p.disruptions.Add(consent.Reboots, consent.HostOf(m))
			}
		}
	}
}

// addMove lists the phases that follow an edit of the endpoint.
func (p *preview) addMove(found *analysis.Findings) {
	for _, finding := range found.All() {
		if finding.Path == analysis.EndpointPath {
			p.lines = append(p.lines, "Note: "+finding.Message)
		}
	}
}

// addRequests adds a rotation or a shutdown for each of their fields that has a new value. Any different value is a
// request, even one that returns with an older commit.
func (p *preview) addRequests(c *changes, now snapshot) {
	for ref, accepted := range c.accepted {
		stored := c.stored[ref]
		if ref.Kind != kindControlPlane || stored == nil || now.cluster == nil {
			continue
		}

		var before, after controlplanev1.TalosControlPlane

		// The API server has validated both.
		_ = runtime.DefaultUnstructuredConverter.FromUnstructured(stored.Object, &before)
		_ = runtime.DefaultUnstructuredConverter.FromUnstructured(accepted.Object, &after)

		for _, ca := range secrets.All() {
			if request := ca.RequestedBy(&after); request != "" && request != ca.RequestedBy(&before) {
				p.disruptions.Add(consent.RotationOf(ca), now.cluster.Name)
			}
		}

		if shutdown := after.Spec.Shutdown; !shutdown.Time.Equal(&before.Spec.Shutdown.Time) && power.RecordOf(&before).Awaits(shutdown, time.Now()) {
			p.disruptions.Add(consent.ShutsDown, now.cluster.Name)
		}
	}
}

// addPending adds the disruptions that need no edit: unfinished work, and undoing changes made with other tools.
func (p *preview) addPending(pending []analysis.MachineDiff, now snapshot) {
	for _, diff := range pending {
		m := now.machineOf(diff.Object)
		if m == nil || !m.DeletionTimestamp.IsZero() {
			continue
		}

		// This host's upgrade was already assessed for the edited objects, which may cancel it, so count only its config.
		if diff.Current != diff.Target && slices.Contains(p.compared, consent.HostOf(m)) {
			diff.InterruptsAPIServer = false
			diff.Reboot = slices.ContainsFunc(diff.Changes, func(change analysis.FieldDiff) bool { return change.Effect == configchange.Reboot.String() })
		}

		p.addChange(diff, m)
	}

	for i := range now.machines {
		p.addUnfinished(&now.machines[i], now)
	}
}

// addUnfinished adds the disruptions of a Machine's running operation, deletion, installed upgrade or reboot request.
func (p *preview) addUnfinished(m *clusterv1.Machine, now snapshot) {
	host := consent.HostOf(m)
	state, _ := nodeops.StateOf(m) // The plan reports an unreadable state.

	p.disruptions.AddOperation(m)

	if !m.DeletionTimestamp.IsZero() {
		p.disruptions.AddDeletion(m, now.host(host), false)

		return
	}

	installed := state.History.InstalledUpgrade != nil && !state.History.InstalledUpgrade.Failed
	if installed || remedy.RebootRequested(m) {
		p.disruptions.Add(consent.Reboots, host)
	}

	if installs := state.Record.Step == nodeops.StepInstall; (installed || installs) && len(p.lines) > 0 {
		target := cmp.Or(state.History.InstalledUpgrade, &nodeops.InstalledUpgrade{Work: state.Record.Work}).Work.Target
		p.lines = append(p.lines, "", fmt.Sprintf("%s has installed Talos %s, and boots it first whatever the folder specifies", host, target))
	}
}

// addOutage warns if the run interrupts the only control-plane node. A restart of its API server needs no consent.
func (p *preview) addOutage(now snapshot) {
	controlPlane := now.machinesOf(manifest.Ref{Kind: kindControlPlane})
	if len(controlPlane) != 1 {
		return
	}

	if host := consent.HostOf(controlPlane[0]); p.disruptions.Has(consent.Reboots, host) {
		p.disruptions.Add(consent.Interrupts, host)
	} else if p.restartsAPIServer {
		p.outage = "The Kubernetes API is down while " + host + ", the only control-plane node, restarts its API server"
	}
}

// text describes the edits, or else what is still pending, and then the outage. It is empty if nothing is to do.
func (p *preview) text(folder string, now snapshot, pending []analysis.MachineDiff) string {
	lines := p.lines
	if len(lines) == 0 {
		lines = unfinishedLines(folder, now, pending)
	}

	return prose.JoinNonEmpty("\n\n", prose.WithFlags(strings.Join(lines, "\n"), "--dir", folder), p.outage)
}
