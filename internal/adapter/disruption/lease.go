// SPDX-License-Identifier: Apache-2.0

package disruption

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Label marks the ConfigMaps that the control-plane manager caches, which include all leases.
const Label = "controlplane.ichor.maesh.dev/node-operations"

// Deletion is the operation ID of a Machine's deletion. Evacuation and the removal of the etcd member share one entry.
const Deletion = "delete"

// Defragmentation is the operation ID of a Machine while its etcd member is defragmented.
const Defragmentation = "defragment"

// Unreadable is the operation ID of an entry that could not be parsed. It holds its Machine until Prune has repaired it.
const Unreadable = "unreadable"

// Entry permits the disruption of one Machine.
type Entry struct {
	// Operation is the ID of an in-place operation, or Deletion.
	Operation string `json:"operation"`

	// Node is the name of the Machine's Node, if it has one.
	Node string `json:"node,omitempty"`

	// ControlPlane is true for a control-plane Machine.
	ControlPlane bool `json:"controlPlane,omitempty"`
}

// Lease is the disruption lease of one Cluster, as it was read.
type Lease struct {
	// Entries are keyed by Machine name, because a move changes UIDs. Change them with Acquire and Release.
	Entries map[string]Entry

	object *corev1.ConfigMap
}

// Name returns the name of a Cluster's lease ConfigMap.
func Name(cluster string) string { return cluster + "-disruption-lease" }

// Read returns the lease of a Cluster, which is empty if the ConfigMap does not exist. A cached reader is safe for deciding on a
// write, because a stale version causes a conflict. Use a live reader to confirm an entry before disrupting a node.
func Read(ctx context.Context, reader client.Reader, cluster *clusterv1.Cluster) (*Lease, error) {
	key := client.ObjectKey{Namespace: cluster.Namespace, Name: Name(cluster.Name)}
	object := &corev1.ConfigMap{}

	switch err := reader.Get(ctx, key, object); {
	case apierrors.IsNotFound(err):
		object = NewConfigMap(cluster, key.Name)
	case err != nil:
		return nil, fmt.Errorf("read disruption lease %s: %w", key.Name, err)
	}

	entries := decodeData(object, func(string) Entry { return Entry{Operation: Unreadable} })

	return &Lease{Entries: entries, object: object}, nil
}

// Granted returns the Machines whose entry is new or replaced in a lease. For other objects, it returns none.
func Granted(before, after client.Object) []string {
	previous, previousOK := before.(*corev1.ConfigMap)
	current, currentOK := after.(*corev1.ConfigMap)

	if !previousOK || !currentOK || !isLease(current) {
		return nil
	}

	var machines []string

	for machine, entry := range current.Data {
		if entry != previous.Data[machine] {
			machines = append(machines, machine)
		}
	}

	return machines
}

func isLease(object client.Object) bool {
	return object.GetName() == Name(object.GetLabels()[clusterv1.ClusterNameLabel])
}

// OnlyWorkerOperationsChanged reports whether two versions of a lease differ only in workers' in-place operations.
func OnlyWorkerOperationsChanged(before, after client.Object) bool {
	return isLease(after) && maps.Equal(withoutWorkerOperations(before), withoutWorkerOperations(after))
}

// withoutWorkerOperations returns a lease's entries for control-plane Machines and deletions, and any undecodable ones.
func withoutWorkerOperations(object client.Object) map[string]string {
	lease, ok := object.(*corev1.ConfigMap)
	if !ok {
		return nil
	}

	entries := maps.Clone(lease.Data)
	maps.DeleteFunc(entries, func(_, value string) bool {
		var entry Entry

		return json.Unmarshal([]byte(value), &entry) == nil && !entry.ControlPlane && entry.Operation != Deletion
	})

	return entries
}

// NewConfigMap returns an empty ConfigMap that the Cluster owns and the control-plane manager caches.
func NewConfigMap(cluster *clusterv1.Cluster, name string) *corev1.ConfigMap {
	return &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{
		Namespace: cluster.Namespace, Name: name,
		Labels: map[string]string{Label: "", clusterv1.ClusterNameLabel: cluster.Name},
		OwnerReferences: []metav1.OwnerReference{{
			APIVersion: clusterv1.GroupVersion.String(), Kind: clusterv1.ClusterKind, Name: cluster.Name, UID: cluster.UID,
		}},
	}}
}

// Acquire adds or replaces entries. It returns a conflict error if the lease changed after it was read.
func (l *Lease) Acquire(ctx context.Context, writer client.Writer, entries map[string]Entry) error {
	return l.Replace(ctx, writer, nil, entries)
}

// Release removes the entries of Machines. It returns a conflict error if the lease changed after it was read.
func (l *Lease) Release(ctx context.Context, writer client.Writer, machines ...string) error {
	return l.Replace(ctx, writer, machines, nil)
}

// Replace is Release followed by Acquire, in one write.
func (l *Lease) Replace(ctx context.Context, writer client.Writer, release []string, acquire map[string]Entry) error {
	next := maps.Clone(l.Entries)
	for _, machine := range release {
		delete(next, machine)
	}

	maps.Copy(next, acquire)

	if maps.Equal(next, l.Entries) {
		return nil
	}

	data, err := encodeData(next)
	if err != nil {
		return err
	}

	object := l.object.DeepCopy()
	object.Data = data

	if err := Save(ctx, writer, object); err != nil {
		return fmt.Errorf("update disruption lease %s: %w", object.Name, err)
	}

	l.object = object
	l.Entries = next

	return nil
}

// Save creates a new ConfigMap or updates one that was read. It returns a conflict error if another writer was first.
func Save(ctx context.Context, writer client.Writer, object *corev1.ConfigMap) error {
	if object.ResourceVersion != "" {
		return writer.Update(ctx, object)
	}

	err := writer.Create(ctx, object)
	if apierrors.IsAlreadyExists(err) {
		return apierrors.NewConflict(corev1.Resource("configmaps"), object.Name, err)
	}

	return err
}

// decodeData parses the JSON value of each Machine. For a value that is invalid, it calls unreadable.
func decodeData[T any](object *corev1.ConfigMap, unreadable func(text string) T) map[string]T {
	values := make(map[string]T, len(object.Data))

	for machine, text := range object.Data {
		var value T
		if json.Unmarshal([]byte(text), &value) != nil {
			value = unreadable(text)
		}

		values[machine] = value
	}

	return values
}

func encodeData[T any](values map[string]T) (map[string]string, error) {
	data := make(map[string]string, len(values))

	for machine, value := range values {
		text, err := json.Marshal(value)
		if err != nil {
			return nil, err
		}

		data[machine] = string(text)
	}

	return data, nil
}
