// SPDX-License-Identifier: Apache-2.0

package up

import (
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/secret"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/bounded"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/cli/upstate/local"
	"github.com/maesh-dev/ichor/internal/controller/clustersecrets"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// finishIfIdle finishes the run without a management cluster if the stored state shows nothing to do. Otherwise, work
// says why one must start. Read errors count as work, because the controllers then decide and report them.
//
//nolint:nilerr // See above.
func (r *run) finishIfIdle(ctx context.Context) (work string, err error) {
	objects, cluster, current := r.Share.Current()

	switch {
	case r.Watch:
		return "to watch the cluster", nil
	case !current || !r.State.IsSettled():
		return "to check the cluster", nil
	}

	if _, err := r.checkAge(ctx); err != nil {
		return "", err
	}

	r.reader = local.Reader{Objects: objects, Scheme: r.Scheme}

	now, observeErr := r.observe(ctx)
	c, compareErr := r.compare(ctx, now.adoptionComplete())

	switch {
	case compareErr != nil || c.pending(r.Prune):
		return "for the changes in the folder", nil
	case observeErr != nil || now.cluster == nil || !now.atRest(time.Now()):
		return "for pending work", nil
	case slices.ContainsFunc(now.machines, hasWarningToCheck):
		return "to check the cause of a warning", nil
	case r.credentialsDue(ctx, now.cluster):
		return "to renew credentials", nil
	case !r.nodesHealthyAndInSync(ctx, now, cluster):
		return "for a node that has changed or is unhealthy", nil
	}

	return "", r.finishIdle(ctx, c, now)
}

func (r *run) finishIdle(ctx context.Context, c *changes, now snapshot) error {
	r.printf("%s has no changes to apply\n", r.Folder.Path)
	r.noteUnpruned(c)

	f := &follower{run: r, started: time.Now(), printed: map[string]string{}}
	if err := f.writeCredentials(ctx); err != nil {
		return err
	}

	r.latest = now

	f.printWarnings()
	f.print(now.cluster.Name, "All nodes are up to date")

	if !r.DryRun {
		r.recordFolder(ctx, c)
	}

	return r.finish(ctx, now)
}

// atRest reports whether the last plan had nothing left to do, and no scheduled work has come due.
func (s snapshot) atRest(now time.Time) bool {
	snapshotDue := schedule.SnapshotRecordOf(&s.controlPlane).Due(s.controlPlane.Spec.NodeOperations.EtcdSnapshot.Schedule, now)
	due := snapshotDue || s.rolloutDue(now) || s.changesPower(now)

	return len(assessProgress(s).pending()) == 0 && len(s.lease) == 0 && s.controlPlane.NodeOperationsEnabled() && !due
}

// hasWarningToCheck reports whether the Machine has a warning that a manager must check again or clear.
func hasWarningToCheck(m clusterv1.Machine) bool {
	state, _ := nodeops.StateOf(&m) // The plan reports an unreadable state.

	return len(state.History.Awaited) > 0 || state.History.WarningExpired(time.Now())
}

// rolloutDue reports whether the time in a pool's spec.rollout.after has come for one of its Machines.
func (s snapshot) rolloutDue(now time.Time) bool {
	after := map[manifest.Ref]metav1.Time{{Kind: kindControlPlane}: s.controlPlane.Spec.Rollout.After}
	for _, d := range s.deployments {
		after[manifest.Ref{Kind: kindDeployment, Name: d.Name}] = d.Spec.Rollout.After
	}

	for pool, due := range after {
		isDue := func(m *clusterv1.Machine) bool {
			return controlplane.RolloutIsDue(due.Time, m.CreationTimestamp.Time, now)
		}
		if slices.ContainsFunc(s.machinesOf(pool), isDue) {
			return true
		}
	}

	return false
}

// credentialsDue reports whether a controller may renew the kubeconfig or the talosconfig.
func (r *run) credentialsDue(ctx context.Context, cluster *clusterv1.Cluster) bool {
	read := func(name string) *corev1.Secret {
		stored := &corev1.Secret{}
		_ = r.reader.Get(ctx, client.ObjectKey{Namespace: cluster.Namespace, Name: name}, stored) // A missing Secret counts as due for renewal.

		return stored
	}

	bundle, rotation, err := analysis.ReadBundle(ctx, r.reader, cluster)
	if err != nil {
		return true
	}

	kubeconfig := read(secret.Name(cluster.Name, secret.Kubeconfig))
	ca := read(secret.Name(cluster.Name, secret.ClusterCA))

	return clustersecrets.KubeconfigRenewalReason(kubeconfig.Data[secret.KubeconfigDataName], cluster, ca, rotation, time.Now()) != "" ||
		rotation.ReviewTalosconfig(read(secrets.TalosconfigName(cluster.Name)), cluster.Name, bundle, time.Now()).Renew
}

// nodesHealthyAndInSync reports whether each node is healthy and runs its desired config. It checks the Nodes before
// the Talos API, because an unreachable node would take long to fail.
func (r *run) nodesHealthyAndInSync(ctx context.Context, now snapshot, cluster client.Reader) bool {
	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()

	nodes, err := bounded.List(ctx, bounded.From(cluster, &corev1.NodeList{}, ""), metav1.ListOptions{})
	if err != nil {
		return false
	}

	for i := range now.machines {
		serves := func(node corev1.Node) bool {
			return node.Spec.ProviderID == now.machines[i].Spec.ProviderID && workload.NodeAvailable(&node)
		}

		if !slices.ContainsFunc(nodes.Items, serves) {
			return false
		}
	}

	diffs := r.diffNodes(ctx, now)
	differs := func(diff analysis.MachineDiff) bool {
		return diff.Effect != analysis.EffectUnchanged || diff.Reboot || diff.NotReady
	}

	return len(diffs) == len(now.machines) && !slices.ContainsFunc(diffs, differs)
}
