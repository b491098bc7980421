// SPDX-License-Identifier: Apache-2.0

package inputs

import (
	"context"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/machineconfig"
)

// Reader reads the inputs of machine configs. It may be used by many reconcilers at once.
type Reader struct {
	cache    client.Reader
	live     client.Reader
	metadata client.Reader
	patches  *patchCache
	looks    *looks
}

// NewReader returns a Reader. cache holds everything except user-provided Secrets and ConfigMaps. For those, metadata tracks
// existence and versions, and live reads the values.
func NewReader(cache, live, metadata client.Reader) *Reader {
	return &Reader{cache: cache, live: live, metadata: metadata, patches: newPatchCache(), looks: newLooks()}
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

	storages      []bootstrapv1.TalosStorage
	patches       []*machineconfig.Patch
	controlPlanes []machineconfig.Peer

	// fault is an error that blocks rendering regardless of live reads.
	fault error
}

// Observe reads a machine's inputs from the caches. It returns cache errors; Observed.Err reports configuration errors.
func (r *Reader) Observe(ctx context.Context, subject Subject) (Observed, error) {
	all, err := r.settings(ctx, subject.TalosConfig.Namespace)
	if err != nil {
		return Observed{Subject: subject}, err
	}

	seen := all.of(subject)
	seen.controlPlanes, err = r.controlPlanes(ctx, subject)

	return seen, err
}

// settings holds the potential config inputs in a namespace.
type settings struct {
	configs  []bootstrapv1.TalosClusterConfig
	storages []bootstrapv1.TalosStorage
	patches  []*machineconfig.Patch
}

func (r *Reader) settings(ctx context.Context, namespace string) (settings, error) {
	configs := &bootstrapv1.TalosClusterConfigList{}
	if err := r.cache.List(ctx, configs, client.InNamespace(namespace)); err != nil {
		return settings{}, fmt.Errorf("list TalosClusterConfigs: %w", err)
	}

	storages := &bootstrapv1.TalosStorageList{}
	if err := r.cache.List(ctx, storages, client.InNamespace(namespace)); err != nil {
		return settings{}, fmt.Errorf("list TalosStorages: %w", err)
	}

	patches, err := r.Patches(ctx, namespace)

	return settings{configs.Items, storages.Items, patches}, err
}

// of returns the inputs of one machine.
func (s settings) of(subject Subject) Observed {
	seen := Observed{Subject: subject, Generations: map[machineconfig.ObjectKey]int64{}, storages: s.storages, patches: s.patches}
	seen.add(machineconfig.KindTalosConfig, subject.TalosConfig)
	seen.add(machineconfig.KindCluster, subject.Cluster)
	seen.add(subject.Machine.Kind, subject.Owner)

	seen.ClusterConfig, seen.fault = machineconfig.SelectClusterConfig(subject.Cluster, s.configs)
	if seen.ClusterConfig != nil {
		seen.add(machineconfig.KindTalosClusterConfig, seen.ClusterConfig)
	}

	for i := range s.storages {
		seen.add(machineconfig.KindTalosStorage, &s.storages[i])
	}

	for _, patch := range s.patches {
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

// Err returns any error that blocks rendering before live reads: multiple TalosClusterConfigs, or one with an invalid
// selector.
func (o Observed) Err() error { return o.fault }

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
		Storages:      o.storages,
		Patches:       o.patches,
		ControlPlanes: o.controlPlanes,
	}
}
