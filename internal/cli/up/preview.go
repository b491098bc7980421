// SPDX-License-Identifier: Apache-2.0

package up

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/analysis"
	"github.com/maesh-dev/ichor/internal/cli/manifest"
	"github.com/maesh-dev/ichor/internal/configchange"
	"github.com/maesh-dev/ichor/internal/machineconfig"
	"github.com/maesh-dev/ichor/internal/text/prose"
)

// Disruptions, which need the user's consent.
const (
	erases   = "ERASES the install disk and any Longhorn disk of"
	mayErase = "For a replacement, may erase the disks of"
	formats  = "May format a disk of"
	reboots  = "Reboots"
	deletes  = "Deletes Machines, and resets their hosts unless they are retained, for"
	replaces = "Updates in place if it can, and otherwise replaces the Machine and resets the host, for"
	rotates  = "Rotates the Talos CA, after which earlier backups and talosconfigs cannot authenticate to the nodes, for"
	unclear  = "Has an effect that cannot be predicted on"
)

// diskPaths are the beginnings of the config paths that make Talos write to a disk.
var diskPaths = []string{"UserVolumeConfig", "RawVolumeConfig", "SwapVolumeConfig", "LVM", "RAIDArrayConfig", "Config:/machine/disks"}

// preview is what a run will do.
type preview struct {
	lines []string

	// disruptions holds the names that each disruption affects.
	disruptions map[string][]string
}

func (p *preview) disrupt(disruption string, names ...string) {
	for _, name := range names {
		if !slices.Contains(p.disruptions[disruption], name) {
			p.disruptions[disruption] = append(p.disruptions[disruption], name)
		}
	}
}

func (p *preview) disruptionLines() []string {
	var lines []string

	for _, disruption := range []string{erases, mayErase, formats, deletes, replaces, reboots, rotates, unclear} {
		if names := p.disruptions[disruption]; len(names) > 0 {
			lines = append(lines, fmt.Sprintf("  %s %s", disruption, strings.Join(names, ", ")))
		}
	}

	return lines
}

// newPreview compares the stored objects with those that the API server has accepted. pending is how the nodes differ from the stored ones.
func newPreview(c *changes, prune bool, now snapshot, pending []analysis.MachineDiff) (*preview, error) {
	p := &preview{disruptions: map[string][]string{}}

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

	for _, entry := range c.left {
		if entry.Kind == kindHost && now.machineOn(entry.Name) != nil {
			occupied = append(occupied, entry.Name)
		}

		if prune {
			delete(after, entry.Ref)
			p.lines = append(p.lines, "Delete "+entry.Ref.String())
		}
	}

	afterSide := sideOf(after)
	if err := checkRemovals(occupied, afterSide, now); err != nil {
		return nil, err
	}

	if len(p.lines) > 0 {
		p.addDiffs(analysis.CompareFiles(sideOf(c.stored), afterSide, true))
	}

	staying := now
	if prune {
		staying = now.withoutMachinesOn(occupied)
		p.disrupt(deletes, occupied...)
	}

	p.addPools(afterSide, staying)
	p.addDeclinedUpdates(afterSide.Findings.Set(), now)
	p.addRebootRequests(c)
	p.addRotationRequest(c)
	p.addPending(pending, now)

	if !prune && len(occupied) > 0 && len(p.disruptions[deletes]) > 0 {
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

func (p *preview) addDiffs(diffs []analysis.MachineDiff) {
	for _, diff := range diffs {
		if diff.Effect == analysis.EffectCreated || diff.Effect == analysis.EffectUnchanged && !diff.NewTemplate {
			continue
		}

		p.lines = append(append(p.lines, ""), diff.Lines()...)

		for disruption, applies := range map[string]bool{
			reboots:  diff.Reboot,
			replaces: diff.NewTemplate,
			deletes:  diff.Effect == analysis.EffectReset || diff.Effect == analysis.EffectDeleted,
			formats:  slices.ContainsFunc(diff.Changes, writesDisk),
			// The stored objects may describe an upgrade that never happened. Going back then looks like a downgrade.
			unclear: diff.Effect == analysis.EffectUnknown || diff.Effect == analysis.EffectImpossible,
		} {
			if applies {
				p.disrupt(disruption, diff.Object.Name)
			}
		}
	}
}

func writesDisk(change analysis.FieldDiff) bool {
	return change.Type != configchange.Removed && slices.ContainsFunc(diskPaths, func(path string) bool { return strings.HasPrefix(change.Path, path) })
}

// rebootRequests are the paths of the annotations that reach Machines, by kind.
var rebootRequests = map[string][]string{
	machineconfig.KindMachine: {"metadata", "annotations"},
	kindDeployment:            {"spec", "template", "metadata", "annotations"},
	kindControlPlane:          {"spec", "machineTemplate", "metadata", "annotations"},
}

func (p *preview) addRebootRequests(c *changes) {
	requestOf := func(object *unstructured.Unstructured) string {
		if object == nil {
			return ""
		}

		annotations, _, _ := unstructured.NestedStringMap(object.Object, rebootRequests[object.GetKind()]...)

		return annotations[controlplanev1.RebootAnnotation]
	}

	for _, each := range c.changed {
		if request := requestOf(c.accepted[each.Ref]); request != "" && request != requestOf(c.stored[each.Ref]) {
			p.disrupt(reboots, each.Name)
		}
	}
}

// addRotationRequest counts any other value as a request, also one from an older commit.
func (p *preview) addRotationRequest(c *changes) {
	for ref, accepted := range c.accepted {
		stored := c.stored[ref]
		if ref.Kind != kindControlPlane || stored == nil {
			continue
		}

		request := accepted.GetAnnotations()[controlplanev1.RotateTalosCAAnnotation]
		if request != "" && request != stored.GetAnnotations()[controlplanev1.RotateTalosCAAnnotation] {
			p.disrupt(rotates, ref.Name)
		}
	}
}

// addPending adds the reboots that an interrupted run has left, or that undo a change made with another tool.
func (p *preview) addPending(pending []analysis.MachineDiff, now snapshot) {
	for _, diff := range pending {
		i := slices.IndexFunc(now.machines, func(m clusterv1.Machine) bool { return m.Name == diff.Object.Name })

		if i >= 0 && diff.Reboot {
			p.disrupt(reboots, displayName(&now.machines[i]))
		}
	}
}
