// SPDX-License-Identifier: Apache-2.0

// Package replacement decides which workers Cluster API's MachineSets may delete, before a deletion that nobody can
// take back has begun. It is pure.
package replacement

import (
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/admission"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/storage"
)

// Mark is the value of the annotations of Cluster API that this package sets, which tells them from a user's.
const Mark = "ichor-replacement"

// MachineSetKind is the kind of the owners whose deletions are guarded.
const MachineSetKind = "MachineSet"

// Input is one Cluster. Decide modifies nothing in it.
type Input struct {
	// ControlPlane is nil if the Cluster is being deleted, or has no TalosControlPlane. Nothing is then guarded.
	ControlPlane *controlplanev1.TalosControlPlane

	Machines     []clusterv1.Machine
	Sets         []clusterv1.MachineSet
	Deployments  []clusterv1.MachineDeployment
	HealthChecks []clusterv1.MachineHealthCheck

	// HeldImages blocks the rollout of a new infrastructure template while a Talos release waits for an earlier stage.
	HeldImages admission.Blocker

	Now time.Time

	// Storage returns the verdict on deleting a Machine while other nodes leave.
	Storage func(machine *clusterv1.Machine, leaving []string) storage.Verdict

	// RunsInPlace reports whether node operations could give a Machine the version and the config of a MachineSet.
	RunsInPlace func(machine *clusterv1.Machine, set *clusterv1.MachineSet) bool
}

// Decision is the state that a Machine is to have. The zero value leaves it to Cluster API.
type Decision struct {
	// Guarded is true if Cluster API must not delete it. Hold is the reason, if Cluster API wants to.
	Guarded bool
	Hold    admission.Blocker

	// Chosen is true if its MachineSet is to delete it before others.
	Chosen bool

	// HeldForData is true if its node is down, and only its volumes keep the Machine. Health checks then skip it, so that it
	// uses up none of their limits.
	HeldForData bool

	// SetAside takes it from its MachineSet, which then creates a replacement. ReturnTo gives it back.
	SetAside bool
	ReturnTo *clusterv1.MachineSet

	// Delete is true if it is set aside, and nothing holds it anymore.
	Delete bool
}

// Decisions are keyed by the objects' names.
type Decisions struct {
	Machines map[string]Decision

	// Replicas has the MachineSets that are to get replicas back, which a reverted rollout had taken from them.
	Replicas map[string]int32

	// Following names the Machines that are to get the control plane's version, because their MachineSet has none.
	Following map[string]bool
}

type planner struct {
	*Input

	decisions map[string]Decision
	replicas  map[string]int32

	// staying counts the Machines of each MachineDeployment's MachineSets whose deletion is not admitted.
	staying map[string]int

	// leaving names the Nodes that are being deleted, or may be from now on.
	leaving []string
}

// Decide decides on each Machine that a MachineSet wants to delete, and guards the others.
func Decide(in *Input) Decisions {
	if in.ControlPlane == nil {
		return Decisions{}
	}

	p := &planner{Input: in, decisions: map[string]Decision{}, replicas: map[string]int32{}, staying: map[string]int{}}
	members := map[string][]*clusterv1.Machine{}

	var aside []*clusterv1.Machine

	for i := range in.Machines {
		m := &in.Machines[i]
		set := setNameOf(m)

		switch {
		case isDeleted(m):
			p.noteDeletion(m)
		case IsSetAside(m):
			aside = append(aside, m)
		case set != "":
			p.decisions[m.Name] = Decision{Guarded: isGuardable(m)}
			p.staying[m.Labels[clusterv1.MachineDeploymentNameLabel]]++
		}

		members[set] = append(members[set], m)
	}

	for _, m := range aside {
		p.decideOnAside(m)
	}

	following := map[string]bool{}

	for i := range in.Sets {
		set := &in.Sets[i]
		p.decideOnSet(set, members[set.Name])

		for _, m := range members[set.Name] {
			if set.Spec.Template.Spec.Version == "" && p.lacksVersion(m) {
				following[m.Name] = true
			}
		}
	}

	return Decisions{Machines: p.decisions, Replicas: p.replicas, Following: following}
}

// lacksVersion reports whether a Machine that follows its control plane needs that version in its spec. Cluster API
// never calls a Machine without one up to date. It gets it only once it has joined, with the version that was running.
func (p *planner) lacksVersion(m *clusterv1.Machine) bool {
	joined := m.Status.NodeRef.IsDefined() && nodeops.Covers(m)
	busy := isDeleted(m) || metav1.HasAnnotation(m.ObjectMeta, clusterv1.UpdateInProgressAnnotation)

	return joined && !busy && m.Spec.Version != p.ControlPlane.Spec.Version
}

// noteDeletion counts a deletion that has begun. If storage holds it while the node is down, its replacement does not wait.
func (p *planner) noteDeletion(m *clusterv1.Machine) {
	hold := storage.Hold(m)
	if hold == nil || hold.Reason != controlplanev1.StorageEvacuationBlockedReason {
		p.leaving = append(p.leaving, m.Status.NodeRef.Name)
	}

	heldForData := hold != nil && !isReady(m)
	p.decisions[m.Name] = Decision{HeldForData: heldForData, SetAside: heldForData && setNameOf(m) != ""}
}

// decideOnAside returns a Machine whose node is back to its MachineSet, or else deletes it once its volumes allow that.
func (p *planner) decideOnAside(m *clusterv1.Machine) {
	if set := p.formerSetOf(m); set != nil && isReady(m) {
		p.decisions[m.Name] = Decision{Guarded: true, ReturnTo: set}

		return
	}

	hold := p.admit(m, admission.Request{Purpose: admission.Repair})
	p.decisions[m.Name] = Decision{Guarded: true, Hold: hold, HeldForData: hold.Blocks(), Delete: !hold.Blocks()}
}

// formerSetOf returns the MachineSet that selects a Machine, or nil if that is gone.
func (p *planner) formerSetOf(m *clusterv1.Machine) *clusterv1.MachineSet {
	i := slices.IndexFunc(p.Sets, func(set clusterv1.MachineSet) bool {
		selector, err := metav1.LabelSelectorAsSelector(&set.Spec.Selector)

		return err == nil && set.DeletionTimestamp.IsZero() && selector.Matches(labels.Set(m.Labels))
	})
	if i < 0 {
		return nil
	}

	return &p.Sets[i]
}

// IsSetAside reports whether a Machine has been taken from its MachineSet. A MachineSet ignores a Machine that has
// another controller, and Cluster API never makes a Cluster the controller of one.
func IsSetAside(m *clusterv1.Machine) bool {
	owner := metav1.GetControllerOfNoCopy(m)

	return owner != nil && owner.Kind == clusterv1.ClusterKind && m.Labels[clusterv1.MachineSetNameLabel] != ""
}

func setNameOf(m *clusterv1.Machine) string {
	if owner := metav1.GetControllerOfNoCopy(m); owner != nil && owner.Kind == MachineSetKind {
		return owner.Name
	}

	return ""
}

// isGuardable reports whether a Machine is Ichor's and may have a node. Unlike its status, the provider ID survives a move.
func isGuardable(m *clusterv1.Machine) bool { return nodeops.Covers(m) && m.Spec.ProviderID != "" }

func isDeleted(m *clusterv1.Machine) bool { return !m.DeletionTimestamp.IsZero() }

func isReady(m *clusterv1.Machine) bool {
	return meta.IsStatusConditionTrue(m.Status.Conditions, clusterv1.MachineNodeReadyCondition)
}

func failsHealthCheck(m *clusterv1.Machine) bool {
	return meta.IsStatusConditionFalse(m.Status.Conditions, clusterv1.MachineHealthCheckSucceededCondition)
}

// awaitsRemediation reports whether a health check has asked the Machine's owner to replace it.
func awaitsRemediation(m *clusterv1.Machine) bool {
	return failsHealthCheck(m) && meta.IsStatusConditionFalse(m.Status.Conditions, clusterv1.MachineOwnerRemediatedCondition)
}
