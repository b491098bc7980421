// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/maesh-dev/ichor/internal/cli/inventory"
	"github.com/maesh-dev/ichor/internal/cli/manifest"
	"github.com/maesh-dev/ichor/internal/configchange"
	"github.com/maesh-dev/ichor/internal/machineconfig"
	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/internal/rollout"
	"github.com/maesh-dev/ichor/internal/talos"
	"github.com/maesh-dev/ichor/internal/version"
)

// diffSide is one state of a machine. masked is empty for a running node, because any of its values may be a secret. node is nil for files.
type diffSide struct {
	config, masked configchange.Config
	system         nodeops.System
	node           *configchange.Node
	contract       version.Contract
	notes          []string
}

func renderSide(renderer *inventory.Renderer, subject *inventory.Subject) (diffSide, error) {
	rendered, err := renderer.Render(subject, false)
	if err != nil {
		return diffSide{}, err
	}

	masked, maskErr := rendered.Masked()
	settings, settingsErr := machineconfig.TalosFor(rendered.ClusterConfig, subject.Machine.Labels)
	side := diffSide{system: nodeops.System{Version: settings.Version, Schematic: settings.SchematicID}, contract: rendered.Contract}

	for _, missing := range rendered.StandIns {
		if missing.Ref.Kind != machineconfig.KindCluster {
			side.notes = append(side.notes, fmt.Sprintf("%s %s %s", missing.Ref, missing.Field, missing.Message))
		}
	}

	if side.config, err = configchange.Parse(rendered.Bytes); err == nil {
		side.masked, err = configchange.Parse(masked)
	}

	return side, errors.Join(maskErr, settingsErr, err)
}

func compareSides(object manifest.Ref, before, after diffSide) machineDiff {
	running, err := version.ParseTalos(before.system.Version)
	if err != nil {
		running = after.contract.Talos()
	}

	changes := configchange.Diff(before.config, after.config, running, ptr.Deref(before.node, configchange.Node{}))
	diff := machineDiff{Object: object, Effect: unchanged, Current: before.system, Target: before.system, Notes: slices.Concat(after.notes, changes.Notes())}
	effect := changes.Effect()
	diff.Reboot = effect == configchange.Reboot || effect == configchange.Reinstall

	target := nodeops.System{Version: cmp.Or(after.system.Version, before.system.Version), Schematic: cmp.Or(after.system.Schematic, before.system.Schematic)}
	if !before.system.Meets(target) {
		diff.Target, diff.Reboot, effect = target, true, max(effect, configchange.Reinstall)
	}

	if effect != configchange.None {
		diff.Effect = effect.String()
	}

	if obstacle := changes.Obstacle(); obstacle != "" {
		diff.Notes = append(diff.Notes, obstacle)
	}

	if before.node == nil && len(changes.With(configchange.Reinstall)) > 0 {
		diff.Notes = append(diff.Notes, "new kernel arguments are Impossible on a node that boots a UKI; put them in the schematic")
	}

	for _, change := range changes {
		field := fieldDiff{change.String(), change.Type, change.Effect.String(), before.masked.Value(change), after.masked.Value(change)}
		diff.Changes = append(diff.Changes, field)
	}

	return diff
}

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
		subject.TalosConfig.Status.ConfigContract = before.contract.String()

		after, err := renderSide(renderer, subject)
		if err != nil {
			found.addRender(subject, err)

			continue
		}

		if subject.Ref.Kind != machineconfig.KindMachine && templateChanged(old, subject) {
			after.notes = append(after.notes, "the machine template changes, which replaces the Machines unless in-place updates are enabled")
		}

		diffs = append(diffs, compareSides(subject.Ref, before, after))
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

func (o *diffOptions) compareWithNodes(ctx context.Context, renderer *inventory.Renderer, subjects []*inventory.Subject, found *findings) ([]machineDiff, error) {
	c, _, err := o.connection.connect()
	if err != nil {
		return nil, err
	}

	pool, clusters := talos.NewPool(talos.Options{}), map[string]*talos.Nodes{}
	defer pool.Close()

	var diffs []machineDiff

	for _, subject := range subjects {
		if subject.Ref.Kind != machineconfig.KindMachine {
			continue
		}

		if clusters[subject.Cluster.Name] == nil {
			if clusters[subject.Cluster.Name], err = connectNodes(ctx, c, pool, subject.Cluster); err != nil {
				return nil, err
			}
		}

		followControlPlane(found.set, subject)

		node, probeErr := clusters[subject.Cluster.Name].Probe(ctx, subject.Ref.Name)
		running, parseErr := configchange.Parse(node.Active)
		desired, renderErr := renderSide(renderer, subject)

		if err := cmp.Or(probeErr, parseErr, renderErr); err != nil {
			found.addRender(subject, err)

			continue
		}

		diffs = append(diffs, compareSides(subject.Ref, diffSide{config: running, system: node.System, node: new(node.Facts())}, desired))
	}

	return diffs, nil
}

// followControlPlane gives a Machine the spec that its control plane is about to apply in place.
func followControlPlane(set *manifest.Set, subject *inventory.Subject) {
	for _, tcp := range set.TalosControlPlanes {
		for _, machine := range set.Machines {
			if machine.Name == subject.Ref.Name && metav1.IsControlledBy(machine, tcp) && rollout.UpdatesInPlace(&tcp.Spec, machine, subject.TalosConfig, time.Now()) {
				subject.TalosConfig.Spec, subject.Machine.KubernetesVersion = tcp.Spec.TalosConfigSpec, tcp.Spec.Version
			}
		}
	}
}
