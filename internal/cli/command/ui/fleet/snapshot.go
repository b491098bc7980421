// SPDX-License-Identifier: Apache-2.0

package fleet

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/siderolabs/gen/xslices"
	"k8s.io/apimachinery/pkg/labels"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
)

// The kinds by which a page requests its notices.
const (
	KindCluster       = "Cluster"
	KindMachine       = "Machine"
	KindControlPlane  = "TalosControlPlane"
	KindConfig        = "TalosConfig"
	KindClusterConfig = "TalosClusterConfig"
	KindPatch         = "TalosConfigPatch"
	KindStorage       = "TalosStorage"
	KindHost          = "TalosHost"
	KindHistory       = "TalosHistory"
	KindEvent         = "Event"

	// KindPlan is the kind that holds the rows of the plans.
	KindPlan = "TalosNode"

	kindMachinePool       = "MachinePool"
	kindMachineDeployment = "MachineDeployment"
	kindConfigTemplate    = "TalosConfigTemplate"
	kindHostTemplate      = "TalosHostMachineTemplate"
)

// ConfigKinds are the kinds that a machine config is rendered from.
var ConfigKinds = []string{KindCluster, KindMachine, KindConfig, KindClusterConfig, KindPatch, KindStorage}

// Objects is an immutable view of the fleet, which requests share.
type Objects struct {
	// Set holds the inputs of machine configs. If it is live, it lacks the Secrets and ConfigMaps that they refer to.
	Set *manifest.Set

	// Machines includes those that are being deleted, unlike a live Set.
	Machines []*clusterv1.Machine

	// Subjects returns the machines that a config can be rendered for, and an error for those with unresolved references.
	Subjects func() ([]*inventory.Subject, error)

	nodes     []*controlplanev1.TalosNode
	histories []*controlplanev1.TalosHistory

	// timelines caches the result of History for each Cluster.
	timelines sync.Map
}

func newObjects(set *manifest.Set, machines []*clusterv1.Machine, nodes []*controlplanev1.TalosNode) *Objects {
	return &Objects{Set: set, Machines: machines, nodes: nodes, Subjects: sync.OnceValues(func() ([]*inventory.Subject, error) {
		subjects, _, err := inventory.Subjects(set)

		return subjects, err
	})}
}

// Snapshot is the objects of the fleet, with the notices about them at the time of a request.
type Snapshot struct {
	*Objects

	// notices are by kind. Those under "" concern all kinds.
	notices map[string][]Notice

	// live is nil for files.
	live *Live
}

// Staleness returns why the plan may be outdated, judging by the manager's Lease, or "". For files, it is always "".
func (s Snapshot) Staleness(ctx context.Context, leader string) Reading[string] {
	if s.live == nil || leader == "" {
		return Reading[string]{}
	}

	return s.live.leaders.of("the manager's Lease "+leader).get(ctx, func(ctx context.Context) (string, error) {
		return analysis.Staleness(ctx, s.live.client, leader, time.Now())
	})
}

// Notices returns why objects of the kinds are missing or stale.
func (s Snapshot) Notices(kinds ...string) []Notice {
	return slices.Concat(s.notices[""], xslices.FlatMap(kinds, func(kind string) []Notice { return s.notices[kind] }))
}

// ControlPlane returns the TalosControlPlane of a Cluster, or nil.
func (o *Objects) ControlPlane(cluster *clusterv1.Cluster) *controlplanev1.TalosControlPlane {
	return inventory.ControlPlaneOf(o.Set, cluster)
}

// MachinesOf returns the Machines of a Cluster.
func (o *Objects) MachinesOf(cluster *clusterv1.Cluster) []*clusterv1.Machine {
	return xslices.Filter(o.Machines, func(machine *clusterv1.Machine) bool {
		return machine.Spec.ClusterName == cluster.Name && machine.Namespace == cluster.Namespace
	})
}

// Storages returns the TalosStorages of a namespace.
func (o *Objects) Storages(namespace string) []bootstrapv1.TalosStorage {
	return manifest.In(o.Set.TalosStorages, namespace)
}

// Plan returns what the plan command reports for a Cluster.
func (o *Objects) Plan(ctx context.Context, cluster *clusterv1.Cluster) (*analysis.ClusterPlan, error) {
	return analysis.ReadPlan(ctx, o, cluster, cmp.Or(o.ControlPlane(cluster), &controlplanev1.TalosControlPlane{}))
}

// Get implements client.Reader. Nothing is read by name.
func (*Objects) Get(_ context.Context, _ client.ObjectKey, into client.Object, _ ...client.GetOption) error {
	return fmt.Errorf("%T is not cached", into)
}

// List implements client.Reader for plans, and for what a connection to nodes needs. The items must not be modified.
func (o *Objects) List(_ context.Context, into client.ObjectList, options ...client.ListOption) error {
	selection := (&client.ListOptions{}).ApplyOptions(options)

	switch list := into.(type) {
	case *bootstrapv1.TalosClusterConfigList:
		list.Items = manifest.In(o.Set.TalosClusterConfigs, selection.Namespace)
	case *clusterv1.MachineList:
		list.Items = slices.DeleteFunc(manifest.In(o.Machines, selection.Namespace), func(machine clusterv1.Machine) bool {
			return selection.LabelSelector != nil && !selection.LabelSelector.Matches(labels.Set(machine.Labels))
		})
	case *controlplanev1.TalosNodeList:
		list.Items = slices.DeleteFunc(manifest.In(o.nodes, selection.Namespace), func(node controlplanev1.TalosNode) bool {
			return !selection.LabelSelector.Matches(labels.Set(node.Labels))
		})
	default:
		return fmt.Errorf("%T is not cached", into)
	}

	return nil
}

// SubjectsOf returns a Cluster's machines, without the template placeholders of pools that already have Machines.
func SubjectsOf(all []*inventory.Subject, cluster *clusterv1.Cluster) []*inventory.Subject {
	subjects := slices.DeleteFunc(slices.Clone(all), func(subject *inventory.Subject) bool { return subject.Cluster != cluster })
	populated := map[string]bool{}

	for _, subject := range subjects {
		if subject.Ref.Kind == KindMachine {
			populated[PoolOf(subject.Machine.Labels)] = true
		}
	}

	return slices.DeleteFunc(subjects, func(subject *inventory.Subject) bool {
		isTemplate := subject.Ref == subject.Owner() && subject.Ref.Kind != KindMachine && subject.Ref.Kind != kindMachinePool

		return isTemplate && populated[PoolOf(subject.Machine.Labels)]
	})
}

// ControlPlanePool is the pool of all control-plane machines.
const ControlPlanePool = "Control plane"

// PoolOf names the owner of a machine from its labels.
func PoolOf(machineLabels map[string]string) string {
	if _, controlPlane := machineLabels[clusterv1.MachineControlPlaneLabel]; controlPlane {
		return ControlPlanePool
	}

	return cmp.Or(machineLabels[clusterv1.MachineDeploymentNameLabel], machineLabels[clusterv1.MachinePoolNameLabel],
		machineLabels[clusterv1.MachineSetNameLabel], "Workers")
}
