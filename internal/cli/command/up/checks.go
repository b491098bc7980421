// SPDX-License-Identifier: Apache-2.0

package up

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/siderolabs/gen/xslices"
	"k8s.io/utils/ptr"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/hosts"
)

// nodeTimeout bounds the comparison with the nodes, of which some may be unreachable.
const nodeTimeout = 30 * time.Second

// Inspector describes the host at an address, if it is in maintenance mode.
type Inspector func(ctx context.Context, address string) hosts.Node

// checkNew verifies that a first run can start: all hosts must be in maintenance mode, unless the folder adopts them.
func (o Options) checkNew(ctx context.Context) error {
	if o.Folder.adopted() {
		return o.checkAdoption()
	}

	all := o.Folder.Set.TalosHosts
	found := inspectAll(ctx, o.Inspect, all)

	var problems strings.Builder

	for i, node := range found {
		if node.Mode == hosts.Foreign {
			fmt.Fprintf(&problems, "\n  %s: already has a config", all[i].Name)
		} else if node.Mode != hosts.Maintenance {
			fmt.Fprintf(&problems, "\n  %s: %s", all[i].Name, node.Problem)
		}
	}

	if problems.Len() == 0 {
		return nil
	}

	return refusef("%s has no state for Cluster %s, and a new cluster needs all hosts in maintenance mode:%s\n"+
		"If the cluster is running, %s", o.State.Dir, o.Folder.Cluster.Name, problems.String(), o.lostStateRemedy())
}

func (o Options) lostStateRemedy() string {
	const others = "restore that directory from a backup, or write a new folder with 'clusterctl-ichor adopt'"

	if o.Folder.StateKey == nil {
		return "pass its secrets file with --secrets-file, " + others
	}

	return "its copy of the state could not be read at " + o.Folder.Cluster.Spec.ControlPlaneEndpoint.String() +
		": check the secrets file and the Kubernetes API, use the computer that ran the command last, " + others
}

func inspectAll(ctx context.Context, inspect Inspector, all []*infrastructurev1.TalosHost) []hosts.Node {
	found := make([]hosts.Node, len(all))

	var queries sync.WaitGroup
	for i, host := range all {
		queries.Go(func() { found[i] = inspect(ctx, host.Spec.AddressInMaintenance()) })
	}

	queries.Wait()

	return found
}

// addInstalls adds the disks that installs will erase to the preview, for the hosts that are in maintenance mode now.
func (p *preview) addInstalls(ctx context.Context, inspect Inspector) {
	all := xslices.Map(p.installs, func(subject *inventory.Subject) *infrastructurev1.TalosHost { return subject.Host(p.after) })
	renderer := inventory.NewPreviewRenderer(p.after)

	for i, node := range inspectAll(ctx, inspect, all) {
		if config, err := renderer.Render(p.installs[i], false); err == nil && node.Mode == hosts.Maintenance {
			disks, _ := talos.SelectedDisks(config.Bytes, node) // The question names each volume's disk.
			p.disruptions.AddInstall(all[i], disks, node.InContainer())
		}
	}
}

func (o Options) checkAdoption() error {
	const noState = "Cluster %s is adopted, and %s has no state for it: %s"

	switch {
	case !o.Folder.hasControlPlaneMachines():
		return refusef(noState, o.Folder.Cluster.Name, o.State.Dir, o.lostStateRemedy())
	case !o.Folder.hasSecretsBundle():
		return refusef(noState, o.Folder.Cluster.Name, o.State.Dir, "pass the file that adopt wrote with --secrets-file")
	default:
		return nil
	}
}

// checkOwnership keeps this state from acting on a cluster that another management cluster has taken over.
func (o Options) checkOwnership(now snapshot) error {
	name := o.Folder.Cluster.Name

	switch {
	case now.cluster == nil && o.State.Created:
		return refusef("Cluster %s was moved to another management cluster, or deleted: apply the folder there with kubectl. "+
			"To start again from hosts in maintenance mode or with adopt, delete %s", name, o.State.Dir)
	case now.cluster != nil && o.pausedByThirdParty(now) && !o.Watch:
		return refusef("Cluster %s is paused, as by an unfinished clusterctl move: run with --watch, and then repeat the move or unpause the Cluster", name)
	default:
		return nil
	}
}

// pausedByThirdParty reports whether the Cluster is paused by neither the folder nor Ichor, as during clusterctl move.
func (o Options) pausedByThirdParty(now snapshot) bool {
	_, pausedByIchor := now.cluster.Annotations[controlplanev1.HeldElsewhereAnnotation]

	return ptr.Deref(now.cluster.Spec.Paused, false) && o.Folder.Cluster.Spec.Paused == nil && !pausedByIchor
}

// isMovingOrDeleting reports whether applying the folder could recreate objects that a move or a deletion has removed.
func (o Options) isMovingOrDeleting(now snapshot) bool {
	return now.cluster != nil && (o.pausedByThirdParty(now) || now.deleting())
}

// compareWithNodes returns each node's pending changes, and prints a note if some nodes could not be checked.
func (r *run) compareWithNodes(ctx context.Context, now snapshot) []analysis.MachineDiff {
	diffs := r.diffNodes(ctx, now)

	if unchecked := len(now.machines) - len(diffs); unchecked > 0 {
		r.printf("Note: %d of %d nodes could not be checked for pending changes\n", unchecked, len(now.machines))
	}

	return diffs
}

// diffNodes returns how the nodes that respond differ from the stored objects.
func (r *run) diffNodes(ctx context.Context, now snapshot) []analysis.MachineDiff {
	if len(now.machines) == 0 {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()

	ignore := func(string) {}

	set, err := manifest.LoadLive(ctx, r.reader, now.cluster.Namespace, ignore)
	if err != nil {
		return nil
	}

	found := analysis.NewFindings(set)
	diffs, _ := analysis.CompareWithNodes(ctx, r.reader, found.Subjects(ignore), found) // An error leaves none.

	return diffs
}
