// SPDX-License-Identifier: Apache-2.0

package executor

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

	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// manifestSyncer reads the manifests of the node's config, and applies them to the cluster.
type manifestSyncer struct{ *operation }

const (
	eventObjectsSkipped = "ManifestObjectsSkipped"
	eventObjectsPruned  = "ManifestObjectsPruned"
)

// manifestContent is what some inline and extra manifests of a node hold. It may have secrets.
type manifestContent struct {
	objects []map[string]any

	// sources[i] is the manifest that objects[i] comes from.
	sources []configchange.Manifest

	// downloads holds a digest for each manifest that Talos has downloaded. missing lists the manifests with a URL that have no objects.
	downloads map[string]string
	missing   []configchange.Manifest

	// address is the node's address, for the talosctl command in an error message.
	address string
}

func anyManifest(configchange.Manifest) bool { return true }

// requireDownloaded returns an error if the node has not downloaded one of the selected manifests.
func (m manifestContent) requireDownloaded(selects func(configchange.Manifest) bool) error {
	names := xslices.Map(xslices.Filter(m.missing, selects), func(manifest configchange.Manifest) string { return manifest.Name })
	if len(names) == 0 {
		return nil
	}

	return fmt.Errorf("the node has not downloaded manifest %s, or it is empty; to find the cause, run %s",
		prose.Names(names), prose.Talosctl(m.address, "logs", "controller-runtime"))
}

// readManifests reads the selected manifests of the node's active config. Inline ones come from the config itself, because Talos updates
// its resources only after all downloads.
func (o manifestSyncer) readManifests(ctx context.Context, selects func(configchange.Manifest) bool) (manifestContent, error) {
	content := manifestContent{downloads: map[string]string{}, address: o.facts.Node.Address}

	talos, versionErr := version.ParseTalos(o.facts.Node.Version)
	active, configErr := configchange.Parse(o.facts.Node.Active)

	if o.facts.Unreachable != "" || versionErr != nil || configErr != nil {
		return content, errors.New(cmp.Or(o.facts.Unreachable, "the node reports a Talos version or an active config that this release of Ichor cannot parse"))
	}

	byID := func(a, b configchange.Manifest) int { return cmp.Compare(a.ID, b.ID) }
	aliases := &yamlsyntax.AliasBudget{}

	for _, manifest := range slices.SortedFunc(slices.Values(active.ExtraManifests(talos)), byID) {
		if !selects(manifest) {
			continue
		}

		objects, err := o.objectsOf(ctx, manifest, aliases)

		switch {
		case err != nil:
			return content, err
		case manifest.URL == "": // an inline manifest needs no download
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

func (o manifestSyncer) objectsOf(ctx context.Context, manifest configchange.Manifest, aliases *yamlsyntax.AliasBudget) ([]map[string]any, error) {
	if manifest.URL == "" {
		return manifest.Objects(aliases)
	}

	return o.scope.Talos.Manifests(ctx, o.machine.Name, []string{manifest.ID})
}

func (o manifestSyncer) changedManifests() []string {
	return slices.Concat(o.facts.State.Record.Work.ExtraManifests, o.facts.State.History.Sync.ExtraManifests)
}

func (o manifestSyncer) isChanged(manifest configchange.Manifest) bool {
	return slices.Contains(o.changedManifests(), manifest.ID)
}

func (o manifestSyncer) pruningEnabled() bool {
	return ptr.Deref(o.scope.TCP.Spec.NodeOperations.PruneManifests, false)
}

// observeManifests reads the changed manifests just before the config changes, while it is tried, and before they are applied.
func (o manifestSyncer) observeManifests(ctx context.Context) {
	record := &o.facts.State.Record
	changing := slices.Contains([]nodeops.Step{nodeops.StepPrepare, nodeops.StepApply, nodeops.StepRevert, nodeops.StepTry}, record.Step)
	needed := changing || o.facts.PendingSync().Pending()

	if !needed || len(o.changedManifests()) == 0 {
		return
	}

	content, err := o.readManifests(ctx, o.isChanged)
	if err != nil {
		ctrl.LoggerFrom(ctx).Error(err, "Failed to read the node's manifests; if this change removes objects from them, you may have to delete those yourself")

		return
	}

	o.facts.Manifests = nodeops.ManifestState{Downloads: content.downloads, Objects: workload.ObjectRefs(content.objects)}
}

// manifestClient returns a client for the workload cluster. If the endpoint fails, it uses the node's own API server: a manifest may provide the endpoint.
func (o manifestSyncer) manifestClient(ctx context.Context) (client.Client, error) {
	if live, err := o.scope.WorkloadClient(ctx); err == nil && !o.facts.Verdict.EndpointFails {
		return live, nil
	}

	node := o.scope.Talos.Observe(ctx)[o.machine.Name]
	if node.Err != nil {
		return nil, node.Err
	}

	return workload.ConnectToNode(ctx, o.scope.Client, o.scope.Key, node.APIServerAddress())
}

// syncManifests makes the cluster match the node's manifests. It first reverts the objects of an undone change, which may reject other writes, then
// applies the manifests, and prunes last, so that a replacement exists before what it replaces is deleted.
func (o manifestSyncer) syncManifests(ctx context.Context, sync *nodeops.ManifestSync) error {
	if o.facts.Disruption.Unused {
		return nil
	}

	live, clientErr := o.manifestClient(ctx)
	own, err := o.scope.Talos.Manifests(ctx, o.machine.Name, sync.Manifests)

	if err = cmp.Or(clientErr, err); err != nil {
		return err
	}

	if len(sync.ExtraManifests) == 0 && len(sync.ToRevert) == 0 {
		return workload.ApplyManifests(ctx, live, own)
	}

	allOwn, ownErr := o.scope.Talos.Manifests(ctx, o.machine.Name, configchange.OwnManifests())
	extra, extraErr := o.readManifests(ctx, anyManifest)

	if err = cmp.Or(ownErr, extraErr); err != nil {
		return err
	}

	// An object may have moved to another manifest, so revert and prune must spare the objects of all manifests, and not only the changed ones.
	current := workload.ObjectRefs(slices.Concat(allOwn, extra.objects))

	err = cmp.Or(o.revertObjects(ctx, live, sync, current), workload.ApplyManifests(ctx, live, own), o.applyExtraManifests(ctx, live, sync, allOwn, extra))
	if err != nil {
		return err
	}

	return o.pruneObjects(ctx, live, sync, current, extra)
}

// mayBeStale reports whether a manifest has a new URL but its old content, as it does after a failed download.
func (m manifestContent) mayBeStale(manifest configchange.Manifest, sync *nodeops.ManifestSync) bool {
	return manifest.URL != "" && m.downloads[manifest.Name] == sync.Before.Downloads[manifest.Name]
}

// applyExtraManifests applies the inline and extra manifests that the sync names. As in Talos, an object belongs to the first manifest that has it.
func (o manifestSyncer) applyExtraManifests(ctx context.Context, live client.Client, sync *nodeops.ManifestSync, own []map[string]any, extra manifestContent) error {
	var (
		changed  []map[string]any
		shadowed []string
	)

	due := func(manifest configchange.Manifest) bool { return slices.Contains(sync.ExtraManifests, manifest.ID) }
	earlier := workload.ObjectRefs(own)

	for i, ref := range workload.ObjectRefs(extra.objects) {
		switch source := extra.sources[i]; {
		case !due(source), extra.mayBeStale(source, sync): // it is not applied now
		case slices.ContainsFunc(earlier, func(other nodeops.ObjectRef) bool { return workload.SameObject(ref, other) }):
			shadowed = append(shadowed, ref.Kind+" "+ref.Name)
		default:
			changed = append(changed, extra.objects[i])
		}

		earlier = append(earlier, ref)
	}

	if err := o.keeper.keepOverwritten(ctx, live, changed, sync.Before.Objects); err != nil {
		return err
	}

	skipped, err := workload.ApplyExtraManifests(ctx, live, changed)
	if err = cmp.Or(err, extra.requireDownloaded(due)); err != nil {
		return err
	}

	o.reportObjects(eventObjectsSkipped, "Did not apply these manifest objects, because another tool manages them", skipped)
	o.reportObjects(eventObjectsSkipped, "Did not apply the later definitions of these objects, because an earlier manifest defines them too", shadowed)

	return nil
}

// revertObjects reverts the objects that an undone change created or overwrote. That needs sync.Introduced, which older releases did not store.
func (o manifestSyncer) revertObjects(ctx context.Context, live client.Client, sync *nodeops.ManifestSync, current []nodeops.ObjectRef) (err error) {
	if sync.Introduced.IsZero() || len(sync.ToRevert) == 0 {
		return nil
	}

	change := workload.UndoneChange{Objects: sync.ToRevert, Current: current, Began: sync.Introduced}
	if _, change.Overwritten, err = o.keeper.readOverwritten(ctx); err != nil {
		return err
	}

	o.revertedObjects, err = workload.RevertObjects(ctx, live, change)
	o.reportObjects(eventObjectsPruned, "Deleted these objects, because the config change that created them was reverted", xslices.Map(o.revertedObjects.Removed, nodeops.ObjectRef.String))
	o.reportObjects(eventObjectsSkipped, "Kept these objects of a reverted config change, because they may hold data or be needed; "+
		"delete them yourself if you no longer need them", xslices.Map(o.revertedObjects.Left, nodeops.ObjectRef.String))

	return err
}

// pruneObjects deletes the objects that have left the manifests, if the user has enabled that and the content of every manifest is known.
func (o manifestSyncer) pruneObjects(ctx context.Context, live client.Client, sync *nodeops.ManifestSync, current []nodeops.ObjectRef, extra manifestContent) error {
	stale := slices.ContainsFunc(extra.sources, func(manifest configchange.Manifest) bool { return extra.mayBeStale(manifest, sync) })
	if !o.pruningEnabled() || len(sync.Before.Objects) == 0 || stale {
		return nil
	}

	if err := extra.requireDownloaded(anyManifest); err != nil {
		return err
	}

	deleted, err := workload.PruneManifests(ctx, live, sync.Before.Objects, current)
	o.reportObjects(eventObjectsPruned, "Deleted these objects, because no manifest defines them any more", deleted)

	return err
}

func (o manifestSyncer) reportObjects(reason, what string, objects []string) {
	if len(objects) > 0 {
		o.scope.Event(o.scope.TCP, corev1.EventTypeNormal, reason, "SyncManifests", what+": "+prose.Names(objects))
	}
}
