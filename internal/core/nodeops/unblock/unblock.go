// SPDX-License-Identifier: Apache-2.0

package unblock

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/reasons"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// SkippedChecks are the preflight checks that compare with the control plane's spec. Decide compares with what it runs instead.
const SkippedChecks = string(clusterv1.MachineSetPreflightCheckControlPlaneIsStable + "," + clusterv1.MachineSetPreflightCheckControlPlaneVersionSkew +
	"," + clusterv1.MachineSetPreflightCheckKubernetesVersionSkew)

// Input is one Cluster. Decide modifies nothing in it.
type Input struct {
	Cluster      *clusterv1.Cluster
	ControlPlane *controlplanev1.TalosControlPlane
	Deployments  []clusterv1.MachineDeployment
	Sets         []clusterv1.MachineSet

	// Nodes are the rows of the plan.
	Nodes []schedule.Row

	// AwaitsStage is true if the control plane runs the promoted Kubernetes version, and a newer one waits.
	AwaitsStage bool

	Now time.Time
}

// Decision is what to change, by the objects' names.
type Decision struct {
	// Waits is true if an upgrade, if there is one, waits for the user, or for what holds planned work.
	Waits bool

	// Skip is true for the MachineSets that are to skip SkippedChecks from now on, and false for those that are to stop that.
	Skip map[string]bool

	// Replicas has the topology's replicas for the MachineDeployments that have others.
	Replicas map[string]int32

	// Warnings name what Cluster API still holds, with the remedy.
	Warnings []string
}

// Decide lets Cluster API scale and replace workers while a Kubernetes upgrade waits, by having their MachineSets skip
// its preflight checks. Once the upgrade continues, it restores those checks.
func Decide(in *Input) Decision {
	d := Decision{Waits: in.waits(), Skip: map[string]bool{}, Replicas: map[string]int32{}}

	for i := range in.Sets {
		in.decideOn(&in.Sets[i], &d)
	}

	if d.Waits && in.Cluster.Spec.Topology.IsDefined() {
		in.followTopology(&d)
	}

	slices.Sort(d.Warnings)
	d.Warnings = slices.Compact(d.Warnings)

	return d
}

// decideOn decides whether a MachineSet skips Cluster API's preflight checks, and warns if the checks still block its
// Machines. It never changes a skip annotation that the user has set, even one that has overwritten Ichor's.
func (in *Input) decideOn(set *clusterv1.MachineSet, d *Decision) {
	checks := set.Annotations[clusterv1.MachineSetSkipPreflightChecksAnnotation]
	recorded := metav1.HasAnnotation(set.ObjectMeta, controlplanev1.SkipsPreflightChecksAnnotation)
	setByIchor := recorded && checks == SkippedChecks
	setByUser := checks != "" && !setByIchor

	blocked := d.Waits && in.failsPreflight(set)
	mayUnblock := blocked && in.mayJoin(set) && !in.receivesRollout(set)

	mustUpdate := recorded // Ichor's annotations are removed, if the set has them
	if mayUnblock {
		mustUpdate = !setByIchor // they are added unless it has them
	}

	if mustUpdate && !setByUser {
		d.Skip[set.Name] = mayUnblock
	}

	switch {
	case !blocked || ptr.Deref(set.Spec.Replicas, 0) == 0 || (setByUser && in.skipsEnough(checks)): // no warning
	case !mayUnblock:
		d.Warnings = append(d.Warnings, heldWarning(set, in.remedyFor(set)))
	case setByUser:
		d.Warnings = append(d.Warnings, heldWarning(set, "remove its annotation "+clusterv1.MachineSetSkipPreflightChecksAnnotation))
	}
}

// skipsEnough reports whether skipping these preflight checks lets a MachineSet get Machines during an upgrade. Cluster
// API checks the control plane's version skew only for a Cluster with a topology.
func (in *Input) skipsEnough(checks string) bool {
	skips := func(check clusterv1.MachineSetPreflightCheck) bool { return strings.Contains(checks, string(check)) }
	passesVersionSkew := !in.Cluster.Spec.Topology.IsDefined() || skips(clusterv1.MachineSetPreflightCheckControlPlaneVersionSkew)

	return skips(clusterv1.MachineSetPreflightCheckAll) || (skips(clusterv1.MachineSetPreflightCheckControlPlaneIsStable) && passesVersionSkew)
}

// waits reports whether a Kubernetes upgrade would make no progress now: something holds planned work, or the rollout
// is stopped. It is false for a control plane without Machines, which has nothing to upgrade.
func (in *Input) waits() bool {
	closed := schedule.CheckWindows(in.ControlPlane.Spec.NodeOperations.Windows, in.Now).Blocks()
	rolloutWaits := reasons.Of(in.ControlPlane.Status.Plan.Reason).HoldsPlanned

	// A gate may be closed because of the very worker that needs a replacement.
	nodeWaits := slices.ContainsFunc(in.Nodes, func(row schedule.Row) bool { return reasons.Of(row.Reason).HoldsPlanned })

	rolledOut := meta.FindStatusCondition(in.ControlPlane.Status.Conditions, controlplanev1.RolledOutCondition)
	stopped := rolledOut != nil && rolledOut.Reason == controlplanev1.RolloutStoppedReason

	return in.running() != "" && (closed || in.AwaitsStage || rolloutWaits || nodeWaits || stopped)
}

// running returns the oldest Kubernetes version of the control plane, or "".
func (in *Input) running() string { return in.ControlPlane.Status.Version }

func (in *Input) controlPlaneUpgrades() bool {
	return isOlder(in.running(), in.ControlPlane.Spec.Version)
}

// isOlder compares two Kubernetes versions. It is false if either is missing.
func isOlder(a, b string) bool {
	one, oneErr := version.ParseKubernetes(a)
	other, otherErr := version.ParseKubernetes(b)

	return oneErr == nil && otherErr == nil && one.Compare(other) < 0
}

// failsPreflight reports whether the preflight checks named in SkippedChecks would keep a MachineSet from getting
// Machines. It mirrors Cluster API's machineset_preflight.go.
func (in *Input) failsPreflight(set *clusterv1.MachineSet) bool {
	topology := &in.Cluster.Spec.Topology
	wanted := in.ControlPlane.Spec.Version
	pending := topology.Version != wanted && in.Cluster.Annotations[clusterv1.ClusterTopologyUpgradeStepAnnotation] != wanted

	return in.controlPlaneUpgrades() || (topology.IsDefined() && (pending || set.Spec.Template.Spec.Version != wanted))
}

// mayJoin reports whether the kubelet of a new Machine would be within the skew policy. A Machine without a version
// gets the one that the control plane runs.
func (in *Input) mayJoin(set *clusterv1.MachineSet) bool {
	own := cmp.Or(set.Spec.Template.Spec.Version, in.running())
	kubelet, kubeletErr := version.ParseKubernetes(own)
	running, runningErr := version.ParseKubernetes(in.running())

	return kubeletErr == nil && runningErr == nil && version.CheckSkew(running, kubelet) == nil
}

// receivesRollout reports whether new Machines of this set would replace those of an earlier set of its
// MachineDeployment. Such a rollout is planned work, which must keep waiting. A return to an older Kubernetes version
// does not count: it is the remedy for workers that are ahead of the control plane, and needs new Machines.
func (in *Input) receivesRollout(set *clusterv1.MachineSet) bool {
	deployment := set.Labels[clusterv1.MachineDeploymentNameLabel]

	return deployment != "" && !in.replacesOnDelete(deployment) && slices.ContainsFunc(in.Sets, func(other clusterv1.MachineSet) bool {
		sibling := other.Labels[clusterv1.MachineDeploymentNameLabel] == deployment
		hasMachines := ptr.Deref(other.Status.Replicas, 0) > 0

		return sibling && hasMachines && revisionOf(&other) < revisionOf(set) && !isOlder(set.Spec.Template.Spec.Version, other.Spec.Template.Spec.Version)
	})
}

// replacesOnDelete reports whether a MachineDeployment replaces only deleted Machines, and so never rolls by itself.
func (in *Input) replacesOnDelete(name string) bool {
	return slices.ContainsFunc(in.Deployments, func(deployment clusterv1.MachineDeployment) bool {
		return deployment.Name == name && deployment.Spec.Rollout.Strategy.Type == clusterv1.OnDeleteMachineDeploymentStrategyType
	})
}

func revisionOf(set *clusterv1.MachineSet) int {
	revision, _ := strconv.Atoi(set.Annotations[clusterv1.RevisionAnnotation])

	return revision
}

// remedyFor tells the user how a MachineSet that must not skip the preflight checks can get Machines sooner.
func (in *Input) remedyFor(set *clusterv1.MachineSet) string {
	switch {
	case in.Cluster.Spec.Topology.IsDefined():
		return "let the upgrade continue"
	case !in.mayJoin(set):
		return "set its version to " + in.running()
	default:
		return "revert the last change of its template"
	}
}

func heldWarning(set *clusterv1.MachineSet, remedy string) string {
	owner := "MachineSet " + set.Name
	if deployment := set.Labels[clusterv1.MachineDeploymentNameLabel]; deployment != "" {
		owner = "MachineDeployment " + deployment
	}

	return fmt.Sprintf("Cluster API adds and remediates no Machine of %s until Kubernetes is upgraded. If you need one sooner, %s", owner, remedy)
}

// followTopology applies the topology's replicas to the MachineDeployments that Cluster API's topology controller
// leaves unchanged until their upgrade. It warns of other edits that the controller defers.
func (in *Input) followTopology(d *Decision) {
	topology := &in.Cluster.Spec.Topology

	if step := in.Cluster.Annotations[clusterv1.ClusterTopologyUpgradeStepAnnotation]; step == in.ControlPlane.Spec.Version && step != topology.Version {
		d.Warnings = append(d.Warnings, fmt.Sprintf("Cluster API passes no edit of the topology to the control plane until its upgrade to the next version begins, "+
			"not even a pause or a window. If you need one sooner, make it in TalosControlPlane %s too", in.ControlPlane.Name))
	}

	for i := range topology.Workers.MachineDeployments {
		wanted := &topology.Workers.MachineDeployments[i]

		switch deployment := in.deploymentOf(wanted.Name); {
		case deployment == nil && in.controlPlaneUpgrades():
			d.Warnings = append(d.Warnings, fmt.Sprintf("Cluster API does not create the topology's MachineDeployment %s until the control plane is upgraded. "+
				"If you need workers sooner, raise the replicas of an existing one", wanted.Name))
		case deployment != nil && wanted.Replicas != nil && awaitsVersion(deployment, topology) && !ptr.Equal(deployment.Spec.Replicas, wanted.Replicas):
			d.Replicas[deployment.Name] = *wanted.Replicas
		}
	}
}

func (in *Input) deploymentOf(topologyName string) *clusterv1.MachineDeployment {
	for i := range in.Deployments {
		if in.Deployments[i].Labels[clusterv1.ClusterTopologyMachineDeploymentNameLabel] == topologyName {
			return &in.Deployments[i]
		}
	}

	return nil
}

func awaitsVersion(deployment *clusterv1.MachineDeployment, topology *clusterv1.Topology) bool {
	return deployment.DeletionTimestamp.IsZero() && deployment.Spec.Template.Spec.Version != topology.Version
}
