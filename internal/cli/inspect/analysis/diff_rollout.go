// SPDX-License-Identifier: Apache-2.0

package analysis

import (
	"fmt"
	"slices"
	"strings"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/assess"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
	"github.com/maesh-dev/ichor/internal/core/version"
)

const disksLost = "the data on the local disks is lost"

// raise adds the notes, and sets the effect unless the diff already has a more severe one (see EffectOrder).
func (m *MachineDiff) raise(effect string, notes ...string) {
	m.Notes = append(m.Notes, notes...)

	if slices.Index(EffectOrder, effect) < slices.Index(EffectOrder, m.Effect) {
		m.Effect = effect
	}
}

// machineCount formats a number of replicas. A negative one is unspecified, and gives "all Machines".
func machineCount(replicas int32) string {
	if replicas < 0 {
		return "all Machines"
	}

	return prose.Plural(int(replicas), "Machine")
}

// contractOfNew returns the config contract of a new Machine in the existing cluster, or "" if rendering will fail.
func (c *fileComparison) contractOfNew(subject *inventory.Subject, before diffSide) string {
	ofCluster, err := machineconfig.SelectContract(&bootstrapv1.TalosConfig{}, before.input.ClusterConfig, machineconfig.Pins{})
	if err != nil {
		ofCluster = before.input.Contract
	}

	contract, _ := machineconfig.SelectContract(subject.TalosConfig, c.after.set.ClusterConfigOf(subject.Cluster), machineconfig.Pins{Cluster: ofCluster.String()})

	return contract.String()
}

// forNewMachine adapts a forecast to a replacement Machine, by dropping the problems that concern only a running node.
// A changed cluster identity or an unsupported etcd upgrade would stop the new Machine too, so those stay.
func forNewMachine(forecast assess.Forecast, running assess.Subject) assess.Forecast {
	from, _ := version.ParseTalos(running.Node.Version)
	to, _ := version.ParseTalos(forecast.Target.Version)
	joinsEtcd := !running.Input.Machine.ControlPlane || version.CheckEtcdUpgrade(from, to) == nil

	forecast.Problems = slices.DeleteFunc(forecast.Problems, func(problem nodeops.Blocker) bool {
		switch problem.Reason {
		case controlplanev1.ConfigNotApplicableReason:
			return !forecast.Changes.TouchIdentity()
		case controlplanev1.UpgradeUnsupportedReason:
			return joinsEtcd
		default:
			return false
		}
	})

	if len(forecast.Problems) == 0 {
		forecast.Effect = configchange.None
		forecast.Reboot = false
	}

	return forecast
}

// addRollout adds to a diff which Machines the rollout replaces, and the effects of infrastructure and replica edits.
func (c *fileComparison) addRollout(diff *MachineDiff, r groupRollout, old, subject *inventory.Subject) {
	diff.NewTemplate = r.treatment != controlplane.UpToDate
	cause := "the new " + strings.Join(r.causes, " and ")

	switch {
	case r.treatment == controlplane.Stuck:
		diff.raise(EffectImpossible)
	case diff.Effect == EffectImpossible: // A rejected edit starts no rollout.
	case r.treatment == controlplane.OnDelete:
		diff.raise(EffectNewMachinesOnly, "no Machine is replaced until you delete it, so only new ones get "+cause)
	case r.treatment == controlplane.Replace:
		c.addReplacement(diff, old, min(old.Replicas, subject.Replicas), "for "+cause)
	case r.surges:
		c.addReplacement(diff, old, 1, "because maxUnavailable is 0, and updates any others in place")
	}

	diff.Notes = append(diff.Notes, r.notes...)

	if !onHost(subject) {
		c.addEditedInfrastructure(diff, old, subject)
		c.addLostInfrastructure(diff, old)
		diff.addScaling(old.Replicas, subject.Replicas)
	}
}

func (c *fileComparison) addReplacement(diff *MachineDiff, old *inventory.Subject, count int32, why string) {
	note := fmt.Sprintf("the rollout replaces %s %s", machineCount(count), why)

	if !onHost(old) {
		diff.Replaced = int(max(count, 0))
		diff.raise(EffectReplaced, note+"; "+disksLost)

		return
	}

	resets, outcome := c.releaseOutcome(old)
	diff.raise(EffectReplaced, note+"; if one runs here, "+outcome)

	if resets {
		diff.raise(EffectReset)
	}
}

// addEditedInfrastructure reports an infrastructure template that changes under its name, which starts no rollout.
func (c *fileComparison) addEditedInfrastructure(diff *MachineDiff, old, subject *inventory.Subject) {
	ref := subject.Infrastructure

	switch same, known := c.sameInfrastructureSpec(old, subject); {
	case same || !known || old.Infrastructure != ref:
	case subject.Ref.Kind == machineconfig.KindMachinePool:
		diff.noteUnknownEffect(fmt.Sprintf("%s %s changes, and its provider decides whether that replaces the instances", ref.Kind, ref.Name))
	default:
		diff.raise(EffectNewMachinesOnly, fmt.Sprintf("%s %s changes under its name, which replaces no Machine, and which its provider may reject: "+
			"to roll the change out, give the template a new name", ref.Kind, ref.Name))
	}
}

// addLostInfrastructure reports an infrastructure cluster that is removed. Deleting a TalosHostCluster affects no host.
func (c *fileComparison) addLostInfrastructure(diff *MachineDiff, old *inventory.Subject) {
	ref := old.Cluster.Spec.InfrastructureRef
	isIn := func(side fileSide) bool {
		return side.set.Referenced(ref.GroupKind(), old.Ref.Namespace, ref.Name) != nil
	}

	if ref.APIGroup != infrastructurev1.GroupVersion.Group && isIn(c.before) && !isIn(c.after) {
		diff.raise(EffectUnknown, fmt.Sprintf("%s %s is removed or renamed, and deleting it can delete the cluster's network and load balancer: "+
			"restore it", ref.Kind, ref.Name))
	}
}

// addProviderSwitch reports a group that looks new only because another provider managed it in the earlier files.
func (c *fileComparison) addProviderSwitch(diff *MachineDiff, subject *inventory.Subject) {
	earlier := manifest.Find(c.before.set.Clusters, subject.Cluster.Namespace, subject.Cluster.Name)
	if earlier == nil || subject.ControlPlane == nil {
		return
	}

	if ref := earlier.Spec.ControlPlaneRef; ref.IsDefined() && ref.APIGroup != controlplanev1.GroupVersion.Group {
		diff.raise(EffectUnknown, fmt.Sprintf("the Cluster switches from another provider, which replaces its Machines, and pruning the old %s "+
			"deletes the control plane: if the cluster runs, finish 'clusterctl ichor migrate' first, and commit its export", ref.Kind))
	}
}

func (m *MachineDiff) addScaling(from, to int32) {
	switch {
	case from < 0 || to < 0: // A manifest does not specify the replicas.
	case to < from:
		m.Deleted = int(from - to)
		m.raise(EffectDeleted, fmt.Sprintf("replicas drops from %d to %d, which deletes %s; %s", from, to, machineCount(from-to), disksLost))
	case to > from:
		m.raise(EffectCreated, fmt.Sprintf("replicas rises from %d to %d, which creates %s", from, to, machineCount(to-from)))
	}
}

// deleted describes a Machine or a group that only the earlier files have.
func (c *fileComparison) deleted(old *inventory.Subject) MachineDiff {
	diff := MachineDiff{Object: old.Ref, Effect: EffectDeleted}
	cluster := c.after.set.ResolutionOf(old.Cluster)

	switch {
	case cluster.Partial && cluster.Class == nil:
		diff.Effect = EffectUnknown
		diff.Notes = []string{"the Cluster's topology is not resolved; see the warnings"}
	case old.Ref.Kind != machineconfig.KindMachine && old.Replicas != 0:
		diff.Deleted = int(max(old.Replicas, 0))
		diff.Notes = []string{fmt.Sprintf("deleting it deletes %s; %s", machineCount(old.Replicas), disksLost)}
	}

	return diff
}

// addKeptMachines adds the changes that existing Machines get without a new template, such as from a shared patch.
func (c *fileComparison) addKeptMachines(diff *MachineDiff, old, subject *inventory.Subject, before diffSide) {
	kept := *subject
	kept.Machine.KubernetesVersion = old.Machine.KubernetesVersion
	kept.TalosConfig = old.TalosConfig.DeepCopy()
	kept.TalosConfig.Status.ConfigContract = before.input.Contract.String()

	if old.FollowsControlPlane && subject.ControlPlane != nil {
		kept.Machine.KubernetesVersion = subject.ControlPlane.Spec.Version
	}

	side, _ := renderSide(c.after.renderer, c.after.parser, &kept) // The forecast reports an error.
	running := side.diffFromFiles(subject.Ref, before)

	onlyNew := slices.DeleteFunc(diff.Changes, func(change FieldDiff) bool {
		return slices.ContainsFunc(running.Changes, func(other FieldDiff) bool { return other.Path == change.Path })
	})

	diff.Changes = slices.Concat(running.Changes, onlyNew)
	diff.Reboot = running.Reboot
	diff.raise(running.Effect, slices.DeleteFunc(running.Notes, func(note string) bool { return slices.Contains(diff.Notes, note) })...)
}
