// SPDX-License-Identifier: Apache-2.0

package longhornsim

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
)

// VolumeBuilder describes a volume for Create: NewVolume("data").On("a", "b", "c").AttachedTo("a").
type VolumeBuilder struct {
	spec  model.VolumeSpec
	claim claimName
}

// claimName is the namespace and name of a PersistentVolumeClaim.
type claimName struct{ namespace, name string }

// NewVolume returns a builder for a 10 GiB volume with three replicas and 1 GiB used. Without On, its replicas are
// scheduled like a new volume's and have no data until it is attached.
func NewVolume(name string) *VolumeBuilder {
	return &VolumeBuilder{spec: model.VolumeSpec{
		Name: name, Used: 1 << 30,
		Spec: lh.VolumeSpec{
			Size: 10 << 30, NumberOfReplicas: 3, DataEngine: lh.DataEngineV1, AccessMode: lh.AccessReadWriteOnce,
			DataLocality: lh.DataLocalityDisabled, OfflineRebuilding: lh.Ignored, StaleReplicaTimeout: 2880,
		},
	}}
}

// On places a complete replica on each node and sets the replica count to match.
func (b *VolumeBuilder) On(nodes ...string) *VolumeBuilder {
	b.spec.On = nodes
	b.spec.Spec.NumberOfReplicas = len(nodes)

	return b
}

// Wants sets the number of replicas that the volume should have.
func (b *VolumeBuilder) Wants(replicas int) *VolumeBuilder {
	b.spec.Spec.NumberOfReplicas = replicas

	return b
}

// FailedOn marks the replicas on the given nodes as failed. The nodes must be among those passed to On.
func (b *VolumeBuilder) FailedOn(nodes ...string) *VolumeBuilder {
	b.spec.Failed = nodes

	return b
}

// NeverUsed leaves the replicas without data, as for a volume that was never attached.
func (b *VolumeBuilder) NeverUsed() *VolumeBuilder {
	b.spec.NeverUsed = true

	return b
}

// Size sets the size and how much of it is used, in bytes.
func (b *VolumeBuilder) Size(size, used int64) *VolumeBuilder {
	b.spec.Spec.Size = size
	b.spec.Used = used

	return b
}

// AttachedTo attaches the volume to a node through the CSI driver.
func (b *VolumeBuilder) AttachedTo(node string) *VolumeBuilder {
	b.spec.Tickets = append(b.spec.Tickets, lh.AttachmentTicket{ID: "attached-to-" + node, Type: lh.AttacherCSI, NodeID: node})

	return b
}

// AttachedInUI attaches the volume to a node as Longhorn's UI does.
func (b *VolumeBuilder) AttachedInUI(node string) *VolumeBuilder {
	return b.AttachedByAPI("longhorn-ui", node)
}

// AttachedByAPI attaches the volume to a node through Longhorn's API, whose caller chooses the ID of the ticket.
func (b *VolumeBuilder) AttachedByAPI(id, node string) *VolumeBuilder {
	b.spec.Tickets = append(b.spec.Tickets, lh.AttachmentTicket{ID: id, Type: lh.AttacherAPI, NodeID: node})

	return b
}

// Standby makes it a disaster recovery volume, which Longhorn keeps attached to its owner.
func (b *VolumeBuilder) Standby() *VolumeBuilder {
	b.spec.Spec.Standby = true

	return b
}

// WithoutOfflineRebuilding makes the volume opt out of rebuilds while it is detached.
func (b *VolumeBuilder) WithoutOfflineRebuilding() *VolumeBuilder {
	b.spec.Spec.OfflineRebuilding = lh.Disabled

	return b
}

// Engine sets the data engine. Replicas of lh.DataEngineV2 need block disks.
func (b *VolumeBuilder) Engine(engine lh.DataEngine) *VolumeBuilder {
	b.spec.Spec.DataEngine = engine

	return b
}

// Claim gives the volume a PersistentVolume and a bound claim. The namespace must exist.
func (b *VolumeBuilder) Claim(namespace, name string) *VolumeBuilder {
	b.claim = claimName{namespace, name}

	return b
}

// Locality sets the data locality: lh.DataLocalityBestEffort, lh.DataLocalityStrictLocal.
func (b *VolumeBuilder) Locality(locality string) *VolumeBuilder {
	b.spec.Spec.DataLocality = locality

	return b
}

// Shared makes the volume ReadWriteMany, served by a share manager.
func (b *VolumeBuilder) Shared() *VolumeBuilder {
	b.spec.Spec.AccessMode = lh.AccessReadWriteMany

	return b
}

// Selects sets the tags that nodes and disks must have.
func (b *VolumeBuilder) Selects(nodeTags, diskTags []string) *VolumeBuilder {
	b.spec.Spec.NodeSelector = nodeTags
	b.spec.Spec.DiskSelector = diskTags

	return b
}

// MigratingTo adds a second engine on the node to which the volume migrates.
func (b *VolumeBuilder) MigratingTo(node string) *VolumeBuilder {
	b.spec.MigratingTo = node

	b.spec.Spec.Migratable = true
	b.spec.Spec.AccessMode = lh.AccessReadWriteMany
	b.spec.Spec.MigrationNodeID = node

	return b
}

// Create creates volumes. It returns after Longhorn's immediate reactions, without waiting for timed ones.
func (s *Sim) Create(ctx context.Context, volumes ...*VolumeBuilder) error {
	created := map[string]bool{}

	err := s.change(ctx, func(state *model.State) error {
		for _, b := range volumes {
			if created[b.spec.Name] && state.Volumes[b.spec.Name] != nil {
				continue // a second attempt
			}

			if err := state.AddVolume(b.spec); err != nil {
				return fmt.Errorf("volume %s: %w", b.spec.Name, err)
			}

			created[b.spec.Name] = true
		}

		return nil
	})
	if err != nil {
		return err
	}

	for _, b := range volumes {
		if b.claim.name == "" {
			continue
		}

		if err := s.createClaim(ctx, b); err != nil {
			return fmt.Errorf("volume %s: claim %s/%s: %w", b.spec.Name, b.claim.namespace, b.claim.name, err)
		}
	}

	return s.Settle(ctx)
}

func (s *Sim) createClaim(ctx context.Context, b *VolumeBuilder) error {
	var (
		size   = corev1.ResourceList{corev1.ResourceStorage: *resource.NewQuantity(b.spec.Spec.Size, resource.BinarySI)}
		class  = "longhorn"
		mode   = corev1.ReadWriteOnce
		pvName = "pvc-" + b.spec.Name
	)

	if b.spec.Spec.AccessMode == lh.AccessReadWriteMany {
		mode = corev1.ReadWriteMany
	}

	claim := &corev1.PersistentVolumeClaim{
		ObjectMeta: metav1.ObjectMeta{Namespace: b.claim.namespace, Name: b.claim.name},
		Spec: corev1.PersistentVolumeClaimSpec{
			AccessModes: []corev1.PersistentVolumeAccessMode{mode}, StorageClassName: &class, VolumeName: pvName,
			Resources: corev1.VolumeResourceRequirements{Requests: size},
		},
	}
	if err := s.user.Create(ctx, claim); err != nil {
		return err
	}

	pv := &corev1.PersistentVolume{
		ObjectMeta: metav1.ObjectMeta{Name: pvName},
		Spec: corev1.PersistentVolumeSpec{
			Capacity: size, AccessModes: []corev1.PersistentVolumeAccessMode{mode}, StorageClassName: class,
			PersistentVolumeReclaimPolicy: corev1.PersistentVolumeReclaimRetain,
			PersistentVolumeSource: corev1.PersistentVolumeSource{
				CSI: &corev1.CSIPersistentVolumeSource{Driver: csiDriver, VolumeHandle: b.spec.Name},
			},
			ClaimRef: &corev1.ObjectReference{
				APIVersion: "v1", Kind: "PersistentVolumeClaim", Namespace: claim.Namespace, Name: claim.Name, UID: claim.UID,
			},
		},
	}
	if err := s.user.Create(ctx, pv); err != nil {
		return err
	}

	// A volume controller, if one runs, may have bound the PersistentVolume and its claim already.
	pv.Status.Phase = corev1.VolumeBound
	if err := s.user.Status().Update(ctx, pv); err != nil && !apierrors.IsConflict(err) {
		return err
	}

	claim.Status = corev1.PersistentVolumeClaimStatus{Phase: corev1.ClaimBound, Capacity: size, AccessModes: claim.Spec.AccessModes}

	if err := s.user.Status().Update(ctx, claim); err != nil && !apierrors.IsConflict(err) {
		return err
	}

	return nil
}

// Workload creates and returns a pod that is bound to a node and uses a PersistentVolumeClaim. The pod has no controller.
func (s *Sim) Workload(ctx context.Context, namespace, name, node, claim string) (*corev1.Pod, error) {
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name},
		Spec: corev1.PodSpec{
			NodeName:   node,
			Containers: []corev1.Container{{Name: "main", Image: "app"}},
			Volumes: []corev1.Volume{{Name: "data", VolumeSource: corev1.VolumeSource{
				PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: claim},
			}}},
		},
	}
	if err := s.user.Create(ctx, pod); err != nil {
		return nil, err
	}

	return pod, s.Settle(ctx)
}

// CreateBackingImage creates a backing image of the given size, with a file on the first disk of each node.
func (s *Sim) CreateBackingImage(ctx context.Context, name string, size int64, nodes ...string) error {
	return s.change(ctx, func(state *model.State) error {
		if state.BackingImages[name] != nil {
			return nil
		}

		return state.AddBackingImage(name, size, nodes)
	})
}
