// SPDX-License-Identifier: Apache-2.0

package fleet

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/siderolabs/gen/xslices"
	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/longhornapi"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
)

const (
	// How often a value is read again while a page shows it.
	storageInterval = time.Second
	checksInterval  = 10 * time.Second
	etcdInterval    = 3 * time.Second
	runningInterval = 10 * time.Second
	inputInterval   = 10 * time.Second

	// idleTimeout is how long the data of a page that is no longer shown is kept.
	idleTimeout = 10 * time.Minute
)

// Live reads a management cluster, and through it the workload clusters and their nodes. It is safe for concurrent use.
type Live struct {
	client   client.WithWatch
	mirrors  map[string]*mirror
	longhorn *longhornapi.Cache
	nodes    *talos.Pool

	secrets    *polls[*corev1.Secret]
	configMaps *polls[*corev1.ConfigMap]
	etcd       *polls[Etcd]
	running    *polls[analysis.MachineDiff]
	storage    *polls[Storage]
	checks     *polls[[]Checks]
	leaders    *polls[string]

	mu      sync.Mutex
	objects *Objects

	// versions are those of the mirrors from which objects was built.
	versions map[string]string
}

// Watch watches a namespace, or all if it is empty, until ctx is done. It gets Secrets only when a page needs them.
func Watch(ctx context.Context, c client.WithWatch, namespace string) *Live {
	l := &Live{
		client: c, mirrors: map[string]*mirror{}, longhorn: longhornapi.NewCache(idleTimeout), nodes: talos.NewPool(talos.Options{}),
		secrets: newPolls[*corev1.Secret](ctx, inputInterval), configMaps: newPolls[*corev1.ConfigMap](ctx, inputInterval),
		etcd: newPolls[Etcd](ctx, etcdInterval), running: newPolls[analysis.MachineDiff](ctx, runningInterval),
		storage: newPolls[Storage](ctx, storageInterval), checks: newPolls[[]Checks](ctx, checksInterval), leaders: newPolls[string](ctx, inputInterval),
	}

	heartbeat := startHeartbeat(ctx, c, namespace)

	for _, m := range newMirrors() {
		m.options = append(m.options, client.InNamespace(namespace))
		m.attempted = make(chan struct{})
		m.heartbeat = heartbeat
		l.mirrors[m.kind] = m

		m.start(ctx, c)
	}

	context.AfterFunc(ctx, l.nodes.Close)

	go l.longhorn.Start(ctx) //nolint:errcheck // It only waits for ctx.

	return l
}

func newMirrors() []*mirror {
	return []*mirror{
		{kind: KindCluster, emptyList: &clusterv1.ClusterList{}},
		{kind: KindMachine, emptyList: &clusterv1.MachineList{}},
		{kind: kindMachinePool, emptyList: &clusterv1.MachinePoolList{}, optional: true},
		{kind: kindMachineDeployment, emptyList: &clusterv1.MachineDeploymentList{}},
		{kind: KindConfig, emptyList: &bootstrapv1.TalosConfigList{}},
		{kind: kindConfigTemplate, emptyList: &bootstrapv1.TalosConfigTemplateList{}},
		{kind: KindClusterConfig, emptyList: &bootstrapv1.TalosClusterConfigList{}},
		{kind: KindPatch, emptyList: &bootstrapv1.TalosConfigPatchList{}},
		{kind: KindStorage, emptyList: &bootstrapv1.TalosStorageList{}},
		{kind: KindControlPlane, emptyList: &controlplanev1.TalosControlPlaneList{}, optional: true},
		{kind: KindHost, emptyList: &infrastructurev1.TalosHostList{}, optional: true},
		{kind: kindHostTemplate, emptyList: &infrastructurev1.TalosHostMachineTemplateList{}, optional: true},
		{kind: KindPlan, emptyList: &controlplanev1.TalosNodeList{}, optional: true},
		{kind: KindHistory, emptyList: &controlplanev1.TalosHistoryList{}, optional: true},
		{kind: KindEvent, emptyList: &corev1.EventList{}},
	}
}

func isClusterAPIOrIchorEvent(event *corev1.Event) bool {
	group := event.InvolvedObject.GroupVersionKind().Group

	return strings.HasSuffix(group, clusterv1.GroupVersion.Group) || strings.HasSuffix(group, ".ichor.maesh.dev")
}

// Snapshot returns the current objects. It waits for the first lists until ctx is done.
func (l *Live) Snapshot(ctx context.Context) Snapshot {
	snapshot := Snapshot{notices: map[string][]Notice{}, live: l}
	versions := map[string]string{}

	for kind, m := range l.mirrors {
		select {
		case <-m.attempted:
		case <-ctx.Done():
		}

		version, notices := m.status()
		snapshot.notices[kind] = notices

		// Events are not part of Objects.
		if kind != KindEvent {
			versions[kind] = version
		}
	}

	l.mu.Lock()
	defer l.mu.Unlock()

	if !maps.Equal(l.versions, versions) {
		l.objects = l.collect()
		l.versions = versions
	}

	snapshot.Objects = l.objects

	return snapshot
}

func (l *Live) collect() *Objects {
	machines := sorted[*clusterv1.Machine](l.mirrors[KindMachine])

	objects := newObjects(&manifest.Set{
		Live:                      true,
		Clusters:                  sorted[*clusterv1.Cluster](l.mirrors[KindCluster]),
		Machines:                  slices.DeleteFunc(slices.Clone(machines), func(m *clusterv1.Machine) bool { return !m.DeletionTimestamp.IsZero() }),
		MachinePools:              sorted[*clusterv1.MachinePool](l.mirrors[kindMachinePool]),
		MachineDeployments:        sorted[*clusterv1.MachineDeployment](l.mirrors[kindMachineDeployment]),
		TalosConfigs:              sorted[*bootstrapv1.TalosConfig](l.mirrors[KindConfig]),
		TalosConfigTemplates:      sorted[*bootstrapv1.TalosConfigTemplate](l.mirrors[kindConfigTemplate]),
		TalosClusterConfigs:       sorted[*bootstrapv1.TalosClusterConfig](l.mirrors[KindClusterConfig]),
		TalosConfigPatches:        sorted[*bootstrapv1.TalosConfigPatch](l.mirrors[KindPatch]),
		TalosStorages:             sorted[*bootstrapv1.TalosStorage](l.mirrors[KindStorage]),
		TalosControlPlanes:        sorted[*controlplanev1.TalosControlPlane](l.mirrors[KindControlPlane]),
		TalosHosts:                sorted[*infrastructurev1.TalosHost](l.mirrors[KindHost]),
		TalosHostMachineTemplates: sorted[*infrastructurev1.TalosHostMachineTemplate](l.mirrors[kindHostTemplate]),
	}, machines, sorted[*controlplanev1.TalosNode](l.mirrors[KindPlan]))
	objects.histories = sorted[*controlplanev1.TalosHistory](l.mirrors[KindHistory])

	return objects
}

// Events returns the events of Cluster API's and Ichor's objects in a namespace. They must not be modified.
func (l *Live) Events(namespace string) []*corev1.Event {
	return xslices.Filter(sorted[*corev1.Event](l.mirrors[KindEvent]), func(event *corev1.Event) bool {
		return event.Namespace == namespace && isClusterAPIOrIchorEvent(event)
	})
}

// reader lists from a snapshot, and gets from the API server.
type reader struct {
	client.Reader

	objects *Objects
}

func (r reader) List(ctx context.Context, into client.ObjectList, options ...client.ListOption) error {
	return r.objects.List(ctx, into, options...)
}

// Storage is the Longhorn state of a workload cluster.
type Storage struct {
	State *longhorn.State

	// Overview is computed once, when it is first needed.
	Overview func() longhorn.Overview
}

// newStorage returns an error if the state is neither that of an installed Longhorn nor that of a cluster without one.
func newStorage(state *longhorn.State) (Storage, error) {
	if reason, message := state.Unavailable(); !state.Installed() && reason != storage.ReasonNotInstalled {
		return Storage{}, errors.New(message)
	}

	return Storage{State: state, Overview: sync.OnceValue(state.Overview)}, nil
}

// Storage watches Longhorn in a workload cluster, for as long as it is requested.
func (l *Live) Storage(ctx context.Context, cluster *clusterv1.Cluster) Reading[Storage] {
	key := client.ObjectKeyFromObject(cluster)

	return l.storage.of(fmt.Sprintf("the storage of Cluster %s", key)).get(ctx, func(ctx context.Context) (Storage, error) {
		return newStorage(l.longhorn.State(ctx, key, storage.LonghornDefaultNamespace, func() (longhornapi.Source, error) {
			return workload.StorageSource(ctx, l.client, key)
		}))
	})
}
