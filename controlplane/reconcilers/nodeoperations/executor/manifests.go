// SPDX-License-Identifier: Apache-2.0

package executor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/siderolabs/gen/xslices"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
	"github.com/maesh-dev/ichor/internal/core/version"
)

const (
	eventObjectsSkipped = "ManifestObjectsSkipped"
	eventObjectsPruned  = "ManifestObjectsPruned"
)

// manifestContent is what some inline and extra manifests of a node hold. It may have secrets.
type manifestContent struct {
	objects []map[string]any

	// sources[i] is the manifest that objects[i] comes from.
	sources []configchange.Manifest

	// downloads holds a digest of each downloaded manifest. missing lists those with a URL that have no objects.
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

type manifestReader struct {
	nodes   *talos.Nodes
	machine string
	polled  *steps.Poll
}

// read reads the selected manifests of the node's active config. Inline ones come from the config itself, because Talos
// updates its resources only after all downloads.
func (r manifestReader) read(ctx context.Context, selects func(configchange.Manifest) bool) (manifestContent, error) {
	content := manifestContent{downloads: map[string]string{}, address: r.polled.Node.Address}

	release, versionErr := version.ParseTalos(r.polled.Node.Version)
	active, configErr := configchange.Parse(r.polled.Node.Active)

	if r.polled.Unreachable != "" || versionErr != nil || configErr != nil {
		return content, errors.New(cmp.Or(r.polled.Unreachable, "the node reports a Talos version or an active config that this release of Ichor cannot parse"))
	}

	byID := func(a, b configchange.Manifest) int { return cmp.Compare(a.ID, b.ID) }
	aliases := &yamlsyntax.AliasBudget{}

	for _, manifest := range slices.SortedFunc(slices.Values(active.ExtraManifests(release)), byID) {
		if !selects(manifest) {
			continue
		}

		objects, err := r.objectsOf(ctx, manifest, aliases)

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

// objectsOf parses an inline manifest, or reads from Talos what it has downloaded for one with a URL.
func (r manifestReader) objectsOf(ctx context.Context, manifest configchange.Manifest, aliases *yamlsyntax.AliasBudget) ([]map[string]any, error) {
	if manifest.URL == "" {
		return manifest.Objects(aliases)
	}

	return r.nodes.Manifests(ctx, r.machine, []string{manifest.ID})
}

// readChanged reads the manifests that the running work or a pending sync changes.
func (r manifestReader) readChanged(ctx context.Context, state *nodeops.State) (manifestContent, error) {
	return r.read(ctx, func(manifest configchange.Manifest) bool {
		return slices.Contains(changedManifests(state), manifest.ID)
	})
}

func changedManifests(state *nodeops.State) []string {
	return slices.Concat(state.Record.Work.ExtraManifests, state.History.Sync.ExtraManifests)
}

// readManifestState returns the downloads and objects that the node now has for the manifests that are being changed.
// The result is empty after an error, and unless a step of a config change or a pending sync needs it.
func readManifestState(ctx context.Context, nodes *talos.Nodes, machine string, facts *steps.Operation) nodeops.ManifestState {
	changing := slices.Contains([]nodeops.Step{nodeops.StepPrepare, nodeops.StepApply, nodeops.StepRevert, nodeops.StepTry}, facts.State.Record.Step)
	needed := changing || facts.PendingSync().Pending()

	if !needed || len(changedManifests(&facts.State)) == 0 {
		return nodeops.ManifestState{}
	}

	content, err := manifestReader{nodes, machine, &facts.Poll}.readChanged(ctx, &facts.State)
	if err != nil {
		ctrl.LoggerFrom(ctx).Error(err, "Failed to read the node's manifests; if this change removes objects from them, you may have to delete those yourself")

		return nodeops.ManifestState{}
	}

	return nodeops.ManifestState{Downloads: content.downloads, Objects: workload.ObjectRefs(content.objects)}
}

// manifestClient returns a client for the workload cluster. If the endpoint fails, it uses the node's own API server,
// because a manifest may provide the endpoint.
func manifestClient(ctx context.Context, s *scope.Scope, machine string, endpointFails bool) (client.Client, error) {
	if live, err := s.WorkloadClient(ctx); err == nil && !endpointFails {
		return live, nil
	}

	node := s.Talos.Observe(ctx)[machine]
	if node.Err != nil {
		return nil, node.Err
	}

	return workload.ConnectToNode(ctx, s.Client, s.Key, node.APIServerAddress())
}

type manifestSyncer struct {
	scope *scope.Scope
	live  client.Client
	sync  nodeops.ManifestSync
	state nodeops.State
	now   time.Time
}

// syncManifests makes the cluster match the node's manifests. It returns the objects of an undone change that it has
// reverted, even with an error.
func syncManifests(
	ctx context.Context, s *scope.Scope, machine string, facts *steps.Operation, sync nodeops.ManifestSync,
) (reverted nodeops.RevertedObjects, _ error) {
	if facts.Disruption.NeverServed {
		return reverted, nil
	}

	live, clientErr := manifestClient(ctx, s, machine, facts.Verdict.EndpointFails)
	changedOfTalos, err := s.Talos.Manifests(ctx, machine, sync.Manifests)

	if err = cmp.Or(clientErr, err); err != nil {
		return reverted, err
	}

	if len(sync.ExtraManifests) == 0 && len(sync.ToRevert) == 0 { // only Talos' own manifests have changed
		return reverted, workload.ApplyManifests(ctx, live, changedOfTalos)
	}

	allOfTalos, ownErr := s.Talos.Manifests(ctx, machine, configchange.OwnManifests())
	extra, extraErr := manifestReader{s.Talos, machine, &facts.Poll}.read(ctx, anyManifest)

	if err = cmp.Or(ownErr, extraErr); err != nil {
		return reverted, err
	}

	// Revert first, because the objects of an undone change may reject other writes. Prune last, so that replacements
	// exist by then. Both spare the objects of all current manifests, because an object may have moved to another one.
	current := workload.ObjectRefs(slices.Concat(allOfTalos, extra.objects))
	syncer := manifestSyncer{scope: s, live: live, sync: sync, state: facts.State, now: facts.Now}

	reverted, err = syncer.revertObjects(ctx, current)
	if err = cmp.Or(err, workload.ApplyManifests(ctx, live, changedOfTalos), syncer.applyExtraManifests(ctx, allOfTalos, extra)); err != nil {
		return reverted, err
	}

	return reverted, syncer.pruneObjects(ctx, current, extra)
}

// mayBeStale reports whether a manifest's download has the same content as before the config change. Talos keeps the
// old content if it fails to download a new URL, so that content may be stale.
func (m manifestContent) mayBeStale(manifest configchange.Manifest, sync *nodeops.ManifestSync) bool {
	return manifest.URL != "" && m.downloads[manifest.Name] == sync.Before.Downloads[manifest.Name]
}

// applyExtraManifests applies the user's inline and extra manifests that have changed. As in Talos, only the first
// definition of an object counts, and Talos' own objects (own) come first.
func (m manifestSyncer) applyExtraManifests(ctx context.Context, own []map[string]any, extra manifestContent) error {
	var (
		changed  []map[string]any
		shadowed []string
	)

	due := func(manifest configchange.Manifest) bool { return slices.Contains(m.sync.ExtraManifests, manifest.ID) }
	defined := workload.ObjectRefs(own)

	for i, ref := range workload.ObjectRefs(extra.objects) {
		switch source := extra.sources[i]; {
		case !due(source), extra.mayBeStale(source, &m.sync): // it is not applied now
		case slices.ContainsFunc(defined, func(other nodeops.ObjectRef) bool { return workload.SameObject(ref, other) }):
			shadowed = append(shadowed, ref.Kind+" "+ref.Name)
		default:
			changed = append(changed, extra.objects[i])
		}

		defined = append(defined, ref)
	}

	if err := m.backUp(ctx, changed); err != nil {
		return err
	}

	skipped, err := workload.ApplyExtraManifests(ctx, m.live, changed)
	if err = cmp.Or(err, extra.requireDownloaded(due)); err != nil {
		return err
	}

	m.reportObjects(eventObjectsSkipped, "Did not apply these manifest objects, because another tool manages them", skipped)
	m.reportObjects(eventObjectsSkipped, "Did not apply the later definitions of these objects, because an earlier manifest defines them too", shadowed)

	return nil
}

// backUp stores the existing objects that new manifests are about to overwrite, if the change can be taken back.
func (m manifestSyncer) backUp(ctx context.Context, objects []map[string]any) error {
	trial := &m.state.History.Trial
	if !trial.Reversible() || m.state.Record.Work.TakesBack() {
		return nil
	}

	found, err := workload.FindOverwritten(ctx, m.live, objects, m.sync.Before.Objects, trial.Manifests.Since)
	if err != nil || len(found) == 0 {
		return err
	}

	return keeperOf(m.scope).keepOverwritten(ctx, found, trial.Rollout, m.now)
}

// revertObjects deletes the objects that an undone change created, and restores those that it overwrote. It spares
// those that a manifest still defines (current).
func (m manifestSyncer) revertObjects(ctx context.Context, current []nodeops.ObjectRef) (reverted nodeops.RevertedObjects, err error) {
	if m.sync.UndoneChangeBegan.IsZero() || len(m.sync.ToRevert) == 0 { // older releases did not record that time
		return reverted, nil
	}

	change := workload.UndoneChange{Objects: m.sync.ToRevert, Current: current, Began: m.sync.UndoneChangeBegan}
	if _, change.Overwritten, err = keeperOf(m.scope).readOverwritten(ctx); err != nil {
		return reverted, err
	}

	reverted, err = workload.RevertObjects(ctx, m.live, change)
	m.reportObjects(eventObjectsPruned, "Deleted these objects, because the config change that created them was reverted", xslices.Map(reverted.Removed, nodeops.ObjectRef.String))
	m.reportObjects(eventObjectsSkipped, "Kept these objects of a reverted config change, because they may hold data or be needed; "+
		"delete them yourself if you no longer need them", xslices.Map(reverted.Left, nodeops.ObjectRef.String))

	return reverted, err
}

// pruneObjects deletes the objects that no manifest defines any more, if the user has enabled that. It waits for all
// downloads to be current, because an object may have moved to another manifest.
func (m manifestSyncer) pruneObjects(ctx context.Context, current []nodeops.ObjectRef, extra manifestContent) error {
	stale := slices.ContainsFunc(extra.sources, func(manifest configchange.Manifest) bool { return extra.mayBeStale(manifest, &m.sync) })
	enabled := ptr.Deref(m.scope.TCP.Spec.NodeOperations.PruneManifests, false)

	if !enabled || len(m.sync.Before.Objects) == 0 || stale {
		return nil
	}

	if err := extra.requireDownloaded(anyManifest); err != nil {
		return err
	}

	deleted, err := workload.PruneManifests(ctx, m.live, m.sync.Before.Objects, current)
	m.reportObjects(eventObjectsPruned, "Deleted these objects, because no manifest defines them any more", deleted)

	return err
}

func (m manifestSyncer) reportObjects(reason, what string, objects []string) {
	if len(objects) > 0 {
		m.scope.Event(m.scope.TCP, corev1.EventTypeNormal, reason, "SyncManifests", what+": "+prose.Names(objects))
	}
}
