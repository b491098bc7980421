// SPDX-License-Identifier: Apache-2.0

package analysis

import (
	"cmp"
	"fmt"
	"slices"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

func onHost(subject *inventory.Subject) bool {
	return subject.Ref.Kind == infrastructurev1.TalosHostKind
}

// releaseOutcome describes what happens to a host once its Machine is deleted, given both sets of files.
func (c *fileComparison) releaseOutcome(old *inventory.Subject) (resets bool, outcome string) {
	host := cmp.Or(old.Host(c.after.set), old.Host(c.before.set))

	cluster := manifest.RefTo(machineconfig.KindCluster, old.Cluster)
	wholeCluster := c.isDeleted(cluster) || (old.Machine.ControlPlane && c.isDeleted(old.Owner()))

	if policy := host.Spec.Release.Policy; policy == infrastructurev1.ReleaseRetain || (policy == "" && wholeCluster) {
		return false, "the host is retained, and cannot be claimed until you reset it"
	}

	return true, "the host is reset, which erases its system disk and its wipeDisks"
}

func (c *fileComparison) isDeleted(ref manifest.Ref) bool { return c.after.set.Object(ref) == nil }

// leftPool describes a host that its pool no longer selects.
func (c *fileComparison) leftPool(old *inventory.Subject) MachineDiff {
	resets, outcome := c.releaseOutcome(old)
	diff := MachineDiff{Object: old.Ref, Effect: EffectDeleted}

	switch {
	case c.isDeleted(old.Owner()):
		diff.Notes = []string{fmt.Sprintf("deleting %s deletes its Machines; if one runs here, %s", old.Owner(), outcome)}
	case c.isDeleted(old.Ref):
		diff.Notes = []string{fmt.Sprintf("if a Machine runs here, the TalosHost remains until that is deleted; then %s", outcome)}

		return diff
	default:
		diff.Notes = []string{fmt.Sprintf("%s no longer selects the host; a Machine that runs here stays until it is deleted, and then %s", old.Owner(), outcome)}
	}

	if resets {
		diff.Effect = EffectReset
	}

	return diff
}

// shrunkPools reports the deletion and the scale-down of pools on hosts, which have no entry of their own otherwise.
func (c *fileComparison) shrunkPools(before, after []*inventory.Subject) []MachineDiff {
	var diffs []MachineDiff

	seen := map[manifest.Ref]bool{}

	for _, old := range before {
		owner := old.Owner()
		if !onHost(old) || seen[owner] {
			continue
		}

		seen[owner] = true
		i := slices.IndexFunc(after, func(subject *inventory.Subject) bool { return subject.Owner() == owner })

		if c.isDeleted(owner) {
			diffs = append(diffs, MachineDiff{Object: owner, Effect: EffectDeleted})
		} else if i >= 0 && after[i].Replicas >= 0 && after[i].Replicas < old.Replicas {
			diffs = append(diffs, MachineDiff{Object: owner, Effect: EffectReset, Notes: []string{fmt.Sprintf(
				"replicas drops from %d to %d, which resets %s unless its release policy is Retain; "+
					"to choose which, annotate the Machine with cluster.x-k8s.io/delete-machine",
				old.Replicas, after[i].Replicas, prose.Plural(int(old.Replicas-after[i].Replicas), "host"))}})
		}
	}

	return diffs
}
