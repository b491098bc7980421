// SPDX-License-Identifier: Apache-2.0

package talosconfig

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/klog/v2"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/clustersecrets"
	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
)

// observation is the input to decide. It comes from the cache, except for an unlabeled Secret.
type observation struct {
	config *bootstrapv1.TalosConfig

	// owner is nil while no Machine or MachinePool owns the TalosConfig.
	owner *owner

	// cluster is nil while the Cluster does not exist.
	cluster *clusterv1.Cluster

	// secret is the Secret with the TalosConfig's name, or nil. It is read last, in act.
	secret *corev1.Secret
}

// logValues returns the owner and Cluster as log keys, following Cluster API's convention.
func (o observation) logValues() []any {
	if o.owner == nil {
		return nil
	}

	return []any{
		o.owner.machine.Kind, klog.KObj(o.owner.object),
		machineconfig.KindCluster, klog.KRef(o.config.Namespace, o.owner.clusterName),
	}
}

// owner is the relevant state of a Machine or MachinePool.
type owner struct {
	object      client.Object
	machine     machineconfig.Machine
	clusterName string

	// dataSecretName is the name that Cluster API copied from the TalosConfig's status.
	dataSecretName string

	// joined means that the machine has a Node and never rereads its bootstrap data. It is always false for a MachinePool,
	// which may get new instances.
	joined bool

	// provisioned means that the machine exists and may have joined, even if its status does not show that.
	provisioned bool

	// needsHost means that the machine runs on a TalosHost, and has not claimed one yet.
	needsHost bool
}

// String returns the kind and name, such as "Machine w-1".
func (o *owner) String() string { return o.machine.Kind + " " + o.machine.Name }

func (r *Reconciler) observe(ctx context.Context, config *bootstrapv1.TalosConfig) (observation, error) {
	seen := observation{config: config}

	var err error
	if seen.owner, err = r.owner(ctx, config); seen.owner == nil {
		return seen, err
	}

	seen.cluster, err = objects.Find[clusterv1.Cluster](ctx, r.Client, config.Namespace, seen.owner.clusterName)
	if seen.cluster != nil && seen.owner.machine.FollowsControlPlane() {
		seen.owner.machine.KubernetesVersion, err = r.Inputs.ControlPlaneVersion(ctx, seen.cluster)
	}

	return seen, err
}

// secret returns the Secret with the TalosConfig's name, or nil. An unlabeled one is uncached, and so is read live.
func (r *Reconciler) secret(ctx context.Context, config *bootstrapv1.TalosConfig) (*corev1.Secret, error) {
	key := client.ObjectKeyFromObject(config)
	if secret, err := objects.FindSecret(ctx, r.Client, key); secret != nil || err != nil {
		return secret, err
	}

	version, err := r.Inputs.Version(ctx, config.Namespace, machineconfig.ObjectKey{Kind: machineconfig.KindSecret, Name: config.Name})
	if version == (inputs.Version{}) || err != nil {
		return nil, err
	}

	return objects.FindSecret(ctx, r.APIReader, key)
}

// owner returns the owning Machine or MachinePool, or nil. An owner that is not cached yet counts as missing; its
// create event triggers another reconcile.
func (r *Reconciler) owner(ctx context.Context, config *bootstrapv1.TalosConfig) (*owner, error) {
	machine, err := util.GetOwnerMachine(ctx, r.Client, config.ObjectMeta)
	if client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("owner Machine: %w", err)
	}

	if err == nil && machine != nil {
		return machineOwner(machine), nil
	}

	pool, err := util.GetOwnerMachinePool(ctx, r.Client, config.ObjectMeta)
	if client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("owner MachinePool: %w", err)
	}

	if err == nil && pool != nil {
		return poolOwner(pool), nil
	}

	return nil, nil
}

func machineOwner(machine *clusterv1.Machine) *owner {
	infrastructure := machine.Spec.InfrastructureRef
	onHost := infrastructure.APIGroup == infrastructurev1.GroupVersion.Group && infrastructure.Kind == infrastructurev1.TalosHostMachineKind

	return &owner{
		object:         machine,
		machine:        machineconfig.NewMachine(machine),
		clusterName:    machine.Spec.ClusterName,
		dataSecretName: ptr.Deref(machine.Spec.Bootstrap.DataSecretName, ""),
		joined:         machine.Status.NodeRef.IsDefined(),
		provisioned:    machine.Spec.ProviderID != "",
		needsHost:      onHost && machine.Labels[infrastructurev1.HostLabel] == "",
	}
}

func poolOwner(pool *clusterv1.MachinePool) *owner {
	return &owner{
		object:         pool,
		machine:        machineconfig.NewMachinePool(pool),
		clusterName:    pool.Spec.ClusterName,
		dataSecretName: ptr.Deref(pool.Spec.Template.Spec.Bootstrap.DataSecretName, ""),
	}
}

// ownership identifies the owner of a Secret with the TalosConfig's name.
type ownership int

const (
	// ownedByConfig means this TalosConfig.
	ownedByConfig ownership = iota

	// ownerLost means that the machine boots from the Secret, but a restore or move broke its owner reference.
	ownerLost

	// ownedByUser means that the machine boots from an ownerless Secret that Ichor did not render.
	ownedByUser

	// ownedByOther means something else: another object, a user, or an earlier TalosConfig of the same name.
	ownedByOther
)

// ownershipOf determines who owns the Secret. A matching name is not enough, because it may belong to a deleted Machine
// of the same name. An ownerless Secret may be the user's; only the hash annotation shows that Ichor rendered it.
func ownershipOf(secret *corev1.Secret, config *bootstrapv1.TalosConfig, owner *owner) ownership {
	controller := metav1.GetControllerOf(secret)

	if controller != nil && controller.UID == config.UID {
		return ownedByConfig
	}

	switch bootsFromIt := owner != nil && owner.dataSecretName == secret.Name; {
	case !bootsFromIt:
		return ownedByOther
	case controller != nil && refersToSameName(*controller, config):
		return ownerLost
	case controller != nil:
		return ownedByOther
	case descriptionOf(secret).hash != "":
		return ownerLost
	default:
		return ownedByUser
	}
}

// refersToSameName reports whether the reference is to a TalosConfig of the name, whatever its UID.
func refersToSameName(ref metav1.OwnerReference, config *bootstrapv1.TalosConfig) bool {
	return clustersecrets.IsTalosConfig(ref) && ref.Name == config.Name
}
