// SPDX-License-Identifier: Apache-2.0

package scope

import (
	"context"
	"errors"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/clock"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/controllers/clustercache"
	"sigs.k8s.io/cluster-api/util/annotations"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/controller/watchfilter"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/values"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/upgradepath"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

const (
	// KubernetesTimeout keeps an unreachable control-plane endpoint from delaying an undo.
	KubernetesTimeout = 5 * time.Second

	// BatchDelay lets the scheduler handle the results of many executors in one pass.
	BatchDelay = 50 * time.Millisecond

	// MaxEventNote is the API server's limit on the message of an event.
	MaxEventNote = 1024
)

// Manager is what all Clusters share.
type Manager struct {
	// Client reads from the cache and writes. APIReader reads live.
	Client       client.Client
	APIReader    client.Reader
	ClusterCache clustercache.ClusterCache
	Recorder     events.EventRecorder
	Clock        clock.PassiveClock

	// Pod is the manager's own Pod, by which it recognizes a self-hosted cluster. It may be empty.
	Pod corev1.ObjectReference

	// WatchFilter is the value of the watch-filter label on the TalosControlPlanes to serve. Empty: all.
	WatchFilter string

	// HealthInterval is how often a healthy node is polled, and PollInterval how often anything that waits is checked.
	HealthInterval, PollInterval time.Duration
	OperationTiming              nodeops.Timing

	// RunsOutside is true if the manager runs in none of the clusters that it manages.
	RunsOutside bool

	Memories                          Memories
	SchedulerTrigger, ExecutorTrigger Trigger

	// DefaultSnapshots applies to a TalosControlPlane without etcdSnapshot.
	DefaultSnapshots controlplanev1.EtcdSnapshotSpec
}

// Scope is one Cluster during one reconcile. Its Connection is nil until the scheduler has made one.
type Scope struct {
	*Manager
	*Connection

	Key     client.ObjectKey
	Cluster *clusterv1.Cluster
	TCP     *controlplanev1.TalosControlPlane
	Memory  *Memory
}

// Connection is what the scheduler prepares once for the executors of all Machines of a Cluster. It is immutable.
type Connection struct {
	Talos  *talos.Nodes
	Bundle *secrets.Bundle

	// BundleSecret is what Bundle and Rotation were read from.
	BundleSecret *corev1.Secret
	Rotation     secrets.Rotation

	// Revision identifies the inputs that Machines share. Referenced are the Secrets and ConfigMaps among them.
	Revision   nodeops.Revision
	Referenced []machineconfig.ObjectKey

	// SettingsRevision is the part of Revision that all Clusters of the namespace share.
	SettingsRevision string

	// Path limits the versions that nodes may get now.
	Path upgradepath.Path

	// Verified holds each change that some node is healthy with. Proofs holds the same for each pool.
	Verified map[nodeops.Signature]bool
	Proofs   map[nodeops.Proof]bool

	// Leaving names the Machines that are being deleted or remediated.
	Leaving []string
}

// ScopeOf reads a Cluster and its TalosControlPlane. It returns nil if either is missing, or is filtered out.
func (m *Manager) ScopeOf(ctx context.Context, reader client.Reader, key client.ObjectKey) (*Scope, error) {
	s := &Scope{Manager: m, Key: key, Cluster: &clusterv1.Cluster{}, TCP: &controlplanev1.TalosControlPlane{}}

	if err := reader.Get(ctx, key, s.Cluster); err != nil {
		return nil, client.IgnoreNotFound(err)
	}

	ref := s.Cluster.Spec.ControlPlaneRef
	if ref.APIGroup != controlplanev1.GroupVersion.Group || ref.Kind != "TalosControlPlane" {
		return nil, nil
	}

	if err := reader.Get(ctx, client.ObjectKey{Namespace: key.Namespace, Name: ref.Name}, s.TCP); err != nil {
		return nil, client.IgnoreNotFound(err)
	}

	if !watchfilter.Selects(m.WatchFilter, s.TCP) {
		return nil, nil
	}

	s.Memory = m.Memories.Of(key)
	s.Connection = s.Memory.Connection.Load()

	return s, nil
}

// Paused reports whether the Cluster or its TalosControlPlane is paused.
func (s *Scope) Paused() bool { return annotations.IsPaused(s.Cluster, s.TCP) }

// RequireUnpaused reads the Cluster and its TalosControlPlane again, and returns an error if either is paused or gone.
func (s *Scope) RequireUnpaused(ctx context.Context, reader client.Reader) error {
	current, err := s.ScopeOf(ctx, reader, s.Key)
	if err == nil && (current == nil || current.Paused()) {
		return errors.New("the Cluster or its TalosControlPlane has been paused or deleted")
	}

	return err
}

// Deleting reports whether the Cluster or its TalosControlPlane is being deleted.
func (s *Scope) Deleting() bool {
	return !s.Cluster.DeletionTimestamp.IsZero() || !s.TCP.DeletionTimestamp.IsZero()
}

// Machines lists the Cluster's Machines. They are the cache's own objects, and must not be modified.
func (s *Scope) Machines(ctx context.Context) ([]clusterv1.Machine, error) {
	return objects.Machines(ctx, s.Client, s.Key)
}

// WorkloadNodes lists the Cluster's Nodes. They are the cache's own objects, and must not be modified.
func (s *Scope) WorkloadNodes(ctx context.Context, options ...client.ListOption) ([]corev1.Node, error) {
	reader, err := s.ClusterCache.GetReader(ctx, s.Key)
	if err != nil {
		return nil, err
	}

	list := &corev1.NodeList{}
	err = reader.List(ctx, list, append(options, client.UnsafeDisableDeepCopy)...)

	return list.Items, err
}

// CachedNode reads a Node from the cache. The Node is never nil: after an error, it is empty.
func (s *Scope) CachedNode(ctx context.Context, name string, options ...client.GetOption) (*corev1.Node, error) {
	node := &corev1.Node{}

	reader, err := s.ClusterCache.GetReader(ctx, s.Key)
	if err != nil {
		return node, err
	}

	return node, reader.Get(ctx, client.ObjectKey{Name: name}, node, options...)
}

// WorkloadClient returns a client that reads the workload cluster live.
func (s *Scope) WorkloadClient(ctx context.Context) (client.Client, error) {
	return s.ClusterCache.GetUncachedClient(ctx, s.Key)
}

// Clientset is WorkloadClient for the requests that need client-go.
func (s *Scope) Clientset(ctx context.Context) (kubernetes.Interface, error) {
	config, err := s.ClusterCache.GetRESTConfig(ctx, s.Key)
	if err != nil {
		return nil, err
	}

	return kubernetes.NewForConfig(config)
}

// AnnotateTCP sets an annotation of the TalosControlPlane in the API. s.TCP stays as it was read.
func (s *Scope) AnnotateTCP(ctx context.Context, key, value string) error {
	changed := s.TCP.DeepCopy()
	metav1.SetMetaDataAnnotation(&changed.ObjectMeta, key, value)

	return s.Client.Patch(ctx, changed, client.MergeFrom(s.TCP))
}

// Event records an event, and shortens its message to the API server's limit.
func (s *Scope) Event(object client.Object, eventType, reason, action, message string) {
	s.Recorder.Eventf(object, nil, eventType, reason, action, "%s", prose.ShortenTo(prose.ForCluster(message, s.Key.Namespace, s.Key.Name), MaxEventNote))
}

// WakeScheduler has the Cluster reconciled after a delay.
func (s *Scope) WakeScheduler(after time.Duration) { s.SchedulerTrigger.add(s.Key, after) }

// WakeExecutor has a Machine reconciled after a delay.
func (s *Scope) WakeExecutor(machine string, after time.Duration) {
	s.ExecutorTrigger.add(client.ObjectKey{Namespace: s.Key.Namespace, Name: machine}, after)
}

// NodeName returns the name of a Machine's Node, or else the name under which its kubelet registers. That Node may
// exist and run pods: Cluster API links it only by its provider ID, and a move drops the link for a while.
func (s *Scope) NodeName(machine *clusterv1.Machine) string {
	if machine.Status.NodeRef.IsDefined() {
		return machine.Status.NodeRef.Name
	}

	return s.Memory.UnjoinedNode(machine.Name).Name
}

// NeverServed reports whether it is certain that no API server of the cluster has ever served. It checks annotations as
// well as status, because clusterctl move drops the status.
func (s *Scope) NeverServed(machines []clusterv1.Machine) bool {
	mayBeBootstrapped := controlplane.BootstrapMarkOf(s.TCP.Annotations).MayBeDone()
	initialized := ptr.Deref(s.TCP.Status.Initialization.ControlPlaneInitialized, false)
	servedElsewhere := metav1.HasAnnotation(s.TCP.ObjectMeta, controlplanev1.ServedElsewhereAnnotation)

	if mayBeBootstrapped || initialized || servedElsewhere {
		return false
	}

	return !slices.ContainsFunc(machines, func(m clusterv1.Machine) bool { return m.Status.NodeRef.IsDefined() })
}

// Basis is what an assessment of a Machine rests on. One with another Basis is stale.
type Basis struct {
	Revision nodeops.Revision

	// talos is the version that the upgrade path allows now, and values are the Machine's own.
	talos, values string
}

// Basis returns the inputs that a Machine's assessment must have been made from to be current.
func (c *Connection) Basis(machine *clusterv1.Machine) Basis {
	return Basis{Revision: c.Revision, talos: c.Path.TalosHop(), values: values.OfMachine(machine.Annotations).Encode()}
}

// ControlPlaneVersion returns spec.version of the TalosControlPlane, or the older one that an upgrade path allows now.
func (s *Scope) ControlPlaneVersion() string {
	return s.Path.ControlPlaneSpec(&s.TCP.Spec, "").Version
}

// Uncovered names the MachinePools and Machines that node operations do not cover.
func (s *Scope) Uncovered(ctx context.Context, machines []clusterv1.Machine) ([]string, error) {
	pools := &clusterv1.MachinePoolList{}
	if err := s.Client.List(ctx, pools, client.InNamespace(s.Key.Namespace), client.MatchingLabels{clusterv1.ClusterNameLabel: s.Key.Name}); err != nil {
		return nil, err
	}

	var uncovered []string

	for i := range pools.Items {
		uncovered = append(uncovered, "MachinePool "+pools.Items[i].Name)
	}

	for i := range machines {
		if m := &machines[i]; !nodeops.Covers(m) && m.Labels[clusterv1.MachinePoolNameLabel] == "" { // its pool is named instead
			uncovered = append(uncovered, "Machine "+m.Name)
		}
	}

	return uncovered, nil
}

// ReadManagerNode returns the Node on which the manager runs, or "" if it runs outside the cluster.
func (s *Scope) ReadManagerNode(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, KubernetesTimeout)
	defer cancel()

	live, err := s.WorkloadClient(ctx)
	if err != nil {
		return "", err
	}

	pod, err := workload.FindPod(ctx, live, s.Pod)
	if pod == nil {
		return "", err
	}

	return pod.Spec.NodeName, nil
}

// IsLeaving reports whether a Machine is being deleted, or waits for its remediation.
func IsLeaving(m *clusterv1.Machine) bool {
	return !m.DeletionTimestamp.IsZero() || conditions.IsFalse(m, clusterv1.MachineOwnerRemediatedCondition)
}

// NodeInfo returns the Machine's status.nodeInfo, or the zero value for a Machine without a Node.
func NodeInfo(machine *clusterv1.Machine) corev1.NodeSystemInfo {
	return ptr.Deref(machine.Status.NodeInfo, corev1.NodeSystemInfo{})
}
