// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/siderolabs/gen/xslices"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/configchange"
	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/internal/text/prose"
	"github.com/maesh-dev/ichor/internal/version"
	"github.com/maesh-dev/ichor/internal/workload"
)

const (
	eventObjectsSkipped = "ManifestObjectsSkipped"
	eventObjectsPruned  = "ManifestObjectsPruned"
)

// manifestContent is what some inline and extra manifests of a node hold. It may have secrets.
type manifestContent struct {
	objects []map[string]any

	// sources has the manifest of each object.
	sources []configchange.Manifest

	// downloads holds a digest for each manifest that Talos has downloaded, and missing has the others.
	downloads map[string]string
	missing   []configchange.Manifest
}

func anyManifest(configchange.Manifest) bool { return true }

// incomplete returns an error if a selected manifest is missing.
func (m manifestContent) incomplete(selects func(configchange.Manifest) bool) error {
	names := xslices.Map(xslices.Filter(m.missing, selects), func(manifest configchange.Manifest) string { return manifest.Name })
	if len(names) == 0 {
		return nil
	}

	return fmt.Errorf("the node has not downloaded manifest %s, or it is empty; talosctl logs controller-runtime has the cause", prose.Names(names))
}

// readManifests reads the selected manifests of the node's active config. Inline ones come from the config itself, because Talos updates
// its resources only after all downloads.
func (o *operation) readManifests(ctx context.Context, selects func(configchange.Manifest) bool) (manifestContent, error) {
	content := manifestContent{downloads: map[string]string{}}
	if len(o.State.Record.Work.ExtraManifests) == 0 {
		return content, nil
	}

	talos, versionErr := version.ParseTalos(o.Node.Version)
	active, configErr := configchange.Parse(o.Node.Active)

	if o.Unreachable != "" || versionErr != nil || configErr != nil {
		return content, errors.New(cmp.Or(o.Unreachable, "failed to read the node's version or config"))
	}

	byID := func(a, b configchange.Manifest) int { return cmp.Compare(a.ID, b.ID) }

	for _, manifest := range slices.SortedFunc(slices.Values(active.ExtraManifests(talos)), byID) {
		if !selects(manifest) {
			continue
		}

		objects, err := o.objectsOf(ctx, manifest)

		switch {
		case err != nil:
			return content, err
		case manifest.URL == "":
		case len(objects) == 0:
			content.missing = append(content.missing, manifest)
		default:
			content.downloads[manifest.Name] = nodeops.Digest(fmt.Sprint(objects))
		}

		content.objects = append(content.objects, objects...)
		content.sources = append(content.sources, slices.Repeat([]configchange.Manifest{manifest}, len(objects))...)
	}

	return content, nil
}

func (o *operation) objectsOf(ctx context.Context, manifest configchange.Manifest) ([]map[string]any, error) {
	if manifest.URL == "" {
		return manifest.Objects()
	}

	return o.nodes.Manifests(ctx, o.machine.Name, []string{manifest.ID})
}

func (o *operation) changedManifest(manifest configchange.Manifest) bool {
	return slices.Contains(o.State.Record.Work.ExtraManifests, manifest.ID)
}

func (o *operation) prunes() bool { return ptr.Deref(o.tcp.Spec.NodeOperations.PruneManifests, false) }

// observeManifests reads the work's manifests just before the config changes, and again before they are applied.
func (o *operation) observeManifests(ctx context.Context) {
	needed := []nodeops.Step{nodeops.StepPrepare, nodeops.StepApply, nodeops.StepRevert, nodeops.StepSync}
	if record := &o.State.Record; len(record.Work.ExtraManifests) == 0 || !slices.Contains(needed, record.Step) {
		return
	}

	content, err := o.readManifests(ctx, o.changedManifest)
	if err != nil {
		ctrl.LoggerFrom(ctx).Error(err, "Failed to read the node's manifests; objects that leave them may not be pruned")

		return
	}

	o.Manifests = nodeops.ManifestState{Downloads: content.downloads}
	if o.prunes() {
		o.Manifests.Objects = workload.ObjectRefs(content.objects)
	}
}

// syncManifests prunes last, so that a replacement exists before what it replaces is deleted.
func (o *operation) syncManifests(ctx context.Context, live client.Client) error {
	own, err := o.nodes.Manifests(ctx, o.machine.Name, o.State.Record.Work.Manifests)
	if err != nil {
		return err
	}

	if err = workload.ApplyManifests(ctx, live, own); err != nil {
		return err
	}

	if len(o.State.Record.Work.ExtraManifests) == 0 {
		return nil
	}

	allOwn, ownErr := o.nodes.Manifests(ctx, o.machine.Name, configchange.OwnManifests())
	extra, extraErr := o.readManifests(ctx, anyManifest)

	if err := cmp.Or(ownErr, extraErr); err != nil {
		return err
	}

	changed, shadowed := o.changedObjects(allOwn, extra)

	skipped, err := workload.ApplyExtraManifests(ctx, live, changed)
	if err = cmp.Or(err, extra.incomplete(o.changedManifest)); err != nil {
		return err
	}

	o.reportObjects(eventObjectsSkipped, "Left alone, because another tool has taken them over", skipped)
	o.reportObjects(eventObjectsSkipped, "Left alone, because an earlier manifest has them too", shadowed)

	return o.pruneManifests(ctx, live, allOwn, extra)
}

// changedObjects returns the objects to apply. As in Talos, an object belongs to the first manifest that has it. shadowed names the others.
func (o *operation) changedObjects(own []map[string]any, extra manifestContent) (changed []map[string]any, shadowed []string) {
	earlier := workload.ObjectRefs(own)

	for i, ref := range workload.ObjectRefs(extra.objects) {
		source := extra.sources[i]

		// If the download has failed, that content is older than what another node has applied.
		sameDownload := source.URL != "" && extra.downloads[source.Name] == o.State.Record.Before.Manifests.Downloads[source.Name]

		switch {
		case !o.changedManifest(source) || sameDownload:
		case slices.ContainsFunc(earlier, func(other nodeops.ObjectRef) bool { return workload.SameObject(ref, other) }):
			shadowed = append(shadowed, ref.Kind+" "+ref.Name)
		default:
			changed = append(changed, extra.objects[i])
		}

		earlier = append(earlier, ref)
	}

	return changed, shadowed
}

// pruneManifests needs all manifests of the node, because an object may have moved to any of them. A take-back deletes nothing, because
// the objects of the failed change may have existed before it.
func (o *operation) pruneManifests(ctx context.Context, live client.Client, own []map[string]any, extra manifestContent) error {
	former := o.State.Record.Before.Manifests.Objects
	if !o.prunes() || len(former) == 0 || o.State.Record.Work.TakesBack() {
		return nil
	}

	if err := extra.incomplete(anyManifest); err != nil {
		return err
	}

	deleted, err := workload.PruneManifests(ctx, live, former, workload.ObjectRefs(append(own, extra.objects...)))
	o.reportObjects(eventObjectsPruned, "Deleted, because they have left their manifest", deleted)

	return err
}

func (o *operation) reportObjects(reason, what string, objects []string) {
	if len(objects) > 0 {
		o.Recorder.Eventf(o.tcp, nil, corev1.EventTypeNormal, reason, "SyncManifests", "%s: %s", what, prose.Names(objects))
	}
}
