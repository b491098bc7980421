// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/api/equality"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/inventory"
	"github.com/maesh-dev/ichor/internal/cli/manifest"
	"github.com/maesh-dev/ichor/internal/configchange"
	"github.com/maesh-dev/ichor/internal/machineconfig"
	"github.com/maesh-dev/ichor/internal/nodeops"
)

func (o *diffOptions) compareWithFiles(ctx context.Context, renderer *inventory.Renderer, subjects []*inventory.Subject, found *findings) ([]machineDiff, error) {
	base := o.renderOptions
	base.files = o.from

	baseFound, remaining, err := base.selectMachines(ctx)
	if err != nil {
		return nil, fmt.Errorf("--from: %w", err)
	}

	baseRenderer := inventory.NewRenderer(baseFound.set)
	renderer.StandIns, baseRenderer.StandIns = true, true
	renderer.ShareBundles(baseRenderer)

	var diffs []machineDiff

	for _, subject := range subjects {
		i := slices.IndexFunc(remaining, func(other *inventory.Subject) bool { return other.Ref == subject.Ref })
		if i < 0 {
			diffs = append(diffs, machineDiff{Object: subject.Ref, Effect: "Created"})

			continue
		}

		old := remaining[i]
		remaining = slices.Delete(remaining, i, i+1)

		before, err := renderSide(baseRenderer, old)
		if err != nil {
			baseFound.addRender(old, err)

			continue
		}

		// Existing Machines keep their config contract.
		subject.TalosConfig = subject.TalosConfig.DeepCopy()
		subject.TalosConfig.Status.ConfigContract = before.input.Contract.String()

		after, err := renderSide(renderer, subject)
		if err != nil {
			found.addRender(subject, err)

			continue
		}

		if subject.Ref.Kind != machineconfig.KindMachine && templateChanged(old, subject) {
			after.notes = append(after.notes, "the machine template changes, which replaces the Machines unless in-place updates are enabled")
		}

		diffs = append(diffs, after.diffFromFiles(subject.Ref, before))
	}

	for _, old := range remaining {
		diffs = append(diffs, machineDiff{Object: old.Ref, Effect: "Deleted"})
	}

	return diffs, baseFound.tellAll(&o.inputOptions)
}

func templateChanged(before, after *inventory.Subject) bool {
	return before.Machine.KubernetesVersion != after.Machine.KubernetesVersion || before.Template != after.Template ||
		!equality.Semantic.DeepEqual(before.TalosConfig.Spec, after.TalosConfig.Spec)
}

// diffFromFiles assumes a node that runs exactly what the earlier files specify.
func (s diffSide) diffFromFiles(object manifest.Ref, before diffSide) machineDiff {
	specified := nodeops.System{Version: before.talos.Version, Schematic: before.talos.SchematicID}
	node := nodeops.Node{
		System: specified, Active: before.config,
		Platform: cmp.Or(before.talos.Installer.Platform, "metal"), SecureBoot: before.talos.Installer.SecureBoot == bootstrapv1.Enabled,
	}

	node.Version = cmp.Or(specified.Version, before.input.Contract.Talos().String())

	// Images that Sidero signs for Secure Boot always have a schematic.
	if node.SecureBoot {
		node.Schematic = cmp.Or(specified.Schematic, machineconfig.VanillaSchematic)
	}

	diff := s.diffFrom(object, nodeops.Subject{Node: node, KubeletVersion: before.input.Machine.KubernetesVersion}, before.masked)

	// The output reports what the files specify, not what was assumed.
	if diff.Target == diff.Current {
		diff.Target = specified
	}

	diff.Current = specified

	if slices.ContainsFunc(diff.Changes, func(change fieldDiff) bool { return change.Effect == configchange.Reinstall.String() }) {
		diff.Notes = append(diff.Notes, "new kernel arguments are Impossible on a node that boots a UKI; put them in the schematic")
	}

	return diff
}
