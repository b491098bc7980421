// SPDX-License-Identifier: Apache-2.0

package inputs

import (
	"context"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/lru"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/values"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// Reader reads the inputs of machine configs. It may be used by many reconcilers at once.
type Reader struct {
	cache           client.Reader
	live            client.Reader
	metadata        client.Reader
	patches         *patchCache
	copies          *lru.Cache[client.ObjectKey, parsedCopies]
	stalenessChecks *stalenessChecks

	// controlPlanes selects the control-plane Machines.
	controlPlanes client.ListOption
}

// NewReader returns a Reader. cache holds everything except user-provided Secrets and ConfigMaps. For those, metadata
// tracks existence and versions, and live reads the values.
func NewReader(cache, live, metadata client.Reader) *Reader {
	return &Reader{
		cache: cache, live: live, metadata: metadata, patches: newPatchCache(), stalenessChecks: newStalenessChecks(),
		copies: lru.New[client.ObjectKey, parsedCopies](maxCachedCopies), controlPlanes: client.HasLabels{clusterv1.MachineControlPlaneLabel},
	}
}

// Subject is the machine whose config is to be rendered.
type Subject struct {
	// TalosConfig of the machine.
	TalosConfig *bootstrapv1.TalosConfig

	// Cluster that the machine belongs to.
	Cluster *clusterv1.Cluster

	// Owner is the Machine or MachinePool that owns the TalosConfig.
	Owner metav1.Object

	// Machine holds the Owner's fields that a render needs.
	Machine machineconfig.Machine
}

// Observed holds a machine's cached inputs. Its contents are read-only.
type Observed struct {
	Subject

	// ClusterConfig targets the Cluster. It is nil when none does, or more than one.
	ClusterConfig *bootstrapv1.TalosClusterConfig

	// Generations holds the generation of each potential input, except Secrets and ConfigMaps.
	Generations map[machineconfig.ObjectKey]int64

	settings      Settings
	controlPlanes []machineconfig.Peer

	// complete adds the values that only the copies of promoted patches still have. It is nil without such copies.
	complete func(Lookup) Lookup

	// fault is an error that blocks rendering regardless of live reads.
	fault error
}

// Observe reads a machine's inputs from the caches. It returns cache errors; Observed.Err reports configuration errors.
func (r *Reader) Observe(ctx context.Context, subject Subject) (Observed, error) {
	all, err := r.Settings(ctx, subject.TalosConfig.Namespace)
	if err != nil {
		return Observed{Subject: subject}, err
	}

	controlPlanes, err := r.members(ctx, subject.Cluster, r.controlPlanes)
	if err != nil {
		return Observed{Subject: subject}, err
	}

	return r.observePromoted(ctx, all, subject, peersOf(controlPlanes))
}

// Settings holds the potential config inputs in a namespace.
type Settings struct {
	ClusterConfigs []bootstrapv1.TalosClusterConfig
	Storages       []bootstrapv1.TalosStorage
	Patches        []*machineconfig.Patch
}

// Settings reads those of a namespace from the cache.
func (r *Reader) Settings(ctx context.Context, namespace string) (Settings, error) {
	configs := &bootstrapv1.TalosClusterConfigList{}
	if err := r.cache.List(ctx, configs, client.InNamespace(namespace)); err != nil {
		return Settings{}, fmt.Errorf("list TalosClusterConfigs: %w", err)
	}

	storages := &bootstrapv1.TalosStorageList{}
	if err := r.cache.List(ctx, storages, client.InNamespace(namespace)); err != nil {
		return Settings{}, fmt.Errorf("list TalosStorages: %w", err)
	}

	patches, err := r.Patches(ctx, namespace)

	return Settings{configs.Items, storages.Items, patches}, err
}

// Observe returns the inputs of one machine, given the control-plane machines of its cluster.
func (s Settings) Observe(subject Subject, controlPlanes []machineconfig.Peer) Observed {
	seen := Observed{Subject: subject, Generations: make(map[machineconfig.ObjectKey]int64, len(s.Patches)), settings: s}

	for _, peer := range controlPlanes {
		// The Machines of a control plane converge on one spec, which their own TalosConfigs may not have yet.
		if subject.Machine.ControlPlane {
			config := *subject.TalosConfig
			config.Annotations = peer.TalosConfig.Annotations // Each has its own addresses.
			peer.TalosConfig = &config
		}

		seen.controlPlanes = append(seen.controlPlanes, peer)
	}

	seen.add(machineconfig.KindTalosConfig, subject.TalosConfig)
	seen.add(machineconfig.KindCluster, subject.Cluster)
	seen.add(subject.Machine.Kind, subject.Owner)

	seen.ClusterConfig, seen.fault = machineconfig.SelectClusterConfig(subject.Cluster, s.ClusterConfigs)
	if seen.ClusterConfig != nil {
		seen.add(machineconfig.KindTalosClusterConfig, seen.ClusterConfig)
	}

	for i := range s.Storages {
		seen.add(machineconfig.KindTalosStorage, &s.Storages[i])
	}

	for _, patch := range s.Patches {
		seen.add(machineconfig.KindTalosConfigPatch, patch.Object())
	}

	return seen
}

// Patches returns the TalosConfigPatches of a namespace ready to be merged.
func (r *Reader) Patches(ctx context.Context, namespace string) ([]*machineconfig.Patch, error) {
	list := &bootstrapv1.TalosConfigPatchList{}
	if err := r.cache.List(ctx, list, client.InNamespace(namespace)); err != nil {
		return nil, fmt.Errorf("list TalosConfigPatches: %w", err)
	}

	return r.patches.all(namespace, list), nil
}

// Err returns what blocks rendering before live reads: several TalosClusterConfigs, an invalid selector, or a lost one.
func (o Observed) Err() error { return o.fault }

// AwaitsHostValues reports whether a patch uses values that have not been copied from the machine's TalosHost yet.
func (o Observed) AwaitsHostValues() bool {
	_, awaited := machineconfig.WithoutAwaited(o.input())

	return slices.ContainsFunc(awaited, func(each machineconfig.Awaited) bool { return values.IsOfHost(each.Value) })
}

// Contract selects the machine's config contract. clusterPin is the contract on the Cluster's bundle Secret, if any.
func (o Observed) Contract(clusterPin string) (version.Contract, error) {
	pins := machineconfig.Pins{Machine: machineconfig.MachinePin(o.TalosConfig, o.Machine), Cluster: clusterPin}

	return machineconfig.SelectContract(o.TalosConfig, o.ClusterConfig, pins)
}

func (o Observed) add(kind string, object metav1.Object) {
	o.Generations[machineconfig.ObjectKey{Kind: kind, Name: object.GetName()}] = object.GetGeneration()
}

// input returns the part of the render input that needs no live read.
func (o Observed) input() machineconfig.Input {
	return machineconfig.Input{
		Cluster:       o.Cluster,
		Machine:       o.Machine,
		TalosConfig:   o.TalosConfig,
		ClusterConfig: o.ClusterConfig,
		Storages:      o.settings.Storages,
		Patches:       o.settings.Patches,
		ControlPlanes: o.controlPlanes,
	}
}
