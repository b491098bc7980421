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
	"github.com/maesh-dev/ichor/internal/version"
)

func (o *diffOptions) compareWithFiles(ctx context.Context, subjects []*inventory.Subject, found *findings) ([]machineDiff, error) {
	base := o.renderOptions
	base.files = o.from

	baseFound, remaining, err := base.selectMachines(ctx)
	if err != nil {
		return nil, fmt.Errorf("--from: %w", err)
	}

	renderer, baseRenderer := inventory.NewRenderer(found.set), inventory.NewRenderer(baseFound.set)
	renderer.StandIns, baseRenderer.StandIns = true, true
	renderer.ShareBundles(baseRenderer)

	diffs := []machineDiff{}

	for _, subject := range subjects {
		i := slices.IndexFunc(remaining, func(other *inventory.Subject) bool { return other.Ref == subject.Ref })
		if i < 0 {
			diffs = append(diffs, diffOfCreated(renderer, subject))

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

		// A config that does not render is still compared, because the cause may be a Talos downgrade.
		after, err := renderSide(renderer, subject)
		found.addRender(subject, err)

		if subject.Ref.Kind != machineconfig.KindMachine && templateChanged(old, subject) {
			after.notes = append(after.notes, "the machine template changes, which replaces the Machines unless in-place updates are enabled")
		}

		diff := after.diffFromFiles(subject.Ref, before)
		diff.addKubernetesStep(old, subject, subjects)
		diffs = append(diffs, diff)
	}

	for _, old := range remaining {
		diffs = append(diffs, machineDiff{Object: old.Ref, Effect: deleted})
	}

	return diffs, baseFound.tellAll(&o.inputOptions)
}

// diffOfCreated describes a machine that only the new files have.
func diffOfCreated(renderer *inventory.Renderer, subject *inventory.Subject) machineDiff {
	side, err := renderSide(renderer, subject)
	if err != nil {
		return machineDiff{Object: subject.Ref, Effect: created, Notes: []string{"failed to render the config; run validate for the errors"}}
	}

	return machineDiff{Object: subject.Ref, Effect: created, Notes: installerConflicts(side.pinned, side.talos)}
}

func templateChanged(before, after *inventory.Subject) bool {
	return before.Machine.KubernetesVersion != after.Machine.KubernetesVersion || before.Template != after.Template ||
		!equality.Semantic.DeepEqual(before.TalosConfig.Spec, after.TalosConfig.Spec)
}

// installed returns the image that a node runs if it was installed from this state. The version is empty if spec.talos has none.
func (s diffSide) installed() nodeops.System {
	system := nodeops.System{Version: s.talos.Version, Schematic: s.talos.SchematicID}
	if s.pinned.Image == "" {
		return system
	}

	system.Schematic = s.pinned.Installs.Schematic

	if _, err := version.ParseTalos(s.pinned.Installs.Version); err == nil && system.Version != "" {
		system.Version = s.pinned.Installs.Version
	}

	return system
}

// diffFromFiles assumes a node that runs exactly what the earlier files specify.
func (s diffSide) diffFromFiles(object manifest.Ref, before diffSide) machineDiff {
	specified := before.installed()

	// A conflict between the image and the version that both sides share gets a note, and is not attributed to the change.
	if s.pinned == before.pinned && s.talos.Version == before.talos.Version {
		specified.Version = before.talos.Version
	}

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
