// SPDX-License-Identifier: Apache-2.0

package talosconfig

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ipamv1 "sigs.k8s.io/cluster-api/api/ipam/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/controller/watchfilter"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/values"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Claims are read live, and only until a config is rendered, so a manager that has none to make watches nothing.
//
// +kubebuilder:rbac:groups=ipam.cluster.x-k8s.io,resources=ipaddressclaims,verbs=get;create
// +kubebuilder:rbac:groups=ipam.cluster.x-k8s.io,resources=ipaddresses,verbs=get
// +kubebuilder:rbac:groups=bootstrap.ichor.maesh.dev,resources=talosconfigs,verbs=patch

// addressDelay returns a requeue delay that grows with the wait: an exhausted IPAM pool can block many machines.
func addressDelay(waited time.Duration) time.Duration {
	return min(max(waited/2, time.Second), 30*time.Second)
}

// claimAddresses creates the missing claims. It returns their addresses, or what the first one without an address waits for.
func (r *Reconciler) claimAddresses(ctx context.Context, seen observation) (allocated values.Set, pending string, err error) {
	allocated = values.Set{}

	for _, wanted := range seen.config.Spec.AddressClaims {
		claim, err := r.ensureClaim(ctx, seen, wanted)
		if apierrors.IsInvalid(err) {
			return nil, fmt.Sprintf("Correct spec.addressClaims[%s] and replace the Machine: %s", wanted.Name, err), nil
		}

		if err != nil {
			return nil, "", fmt.Errorf("IPAddressClaim %s: %w", values.ClaimName(seen.owner.machine.Name, wanted.Name), err)
		}

		if why := whyUnusable(claim, seen.owner, wanted); why != "" {
			pending = cmp.Or(pending, fmt.Sprintf("IPAddressClaim %s %s", claim.Name, why))

			continue
		}

		address := &ipamv1.IPAddress{}
		if err := r.APIReader.Get(ctx, client.ObjectKey{Namespace: claim.Namespace, Name: claim.Status.AddressRef.Name}, address); err != nil {
			return nil, "", fmt.Errorf("read the IPAddress of IPAddressClaim %s: %w", claim.Name, err)
		}

		maps.Copy(allocated, values.OfAddress(wanted.Name, address.Spec.Address, ptr.Deref(address.Spec.Prefix, 0), address.Spec.Gateway))
	}

	return allocated, pending, nil
}

// ensureClaim returns the IPAddressClaim, creating it if needed. The Machine owns the claim because it outlives its
// infrastructure, so the address is released only once nothing uses it.
func (r *Reconciler) ensureClaim(ctx context.Context, seen observation, wanted bootstrapv1.AddressClaim) (*ipamv1.IPAddressClaim, error) {
	machine := seen.owner.object
	name := values.ClaimName(machine.GetName(), wanted.Name)

	if claim, err := objects.Find[ipamv1.IPAddressClaim](ctx, r.APIReader, machine.GetNamespace(), name); claim != nil || err != nil {
		return claim, err
	}

	labels := watchfilter.Labels(r.WatchFilter)
	labels[clusterv1.ClusterNameLabel] = seen.cluster.Name

	claim := &ipamv1.IPAddressClaim{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: machine.GetNamespace(), Name: name, Labels: labels,
			OwnerReferences: []metav1.OwnerReference{{
				APIVersion: clusterv1.GroupVersion.String(), Kind: machineconfig.KindMachine, Name: machine.GetName(), UID: machine.GetUID(),
				Controller: new(true),
			}},
		},
		Spec: ipamv1.IPAddressClaimSpec{ClusterName: seen.cluster.Name, PoolRef: poolOf(wanted)},
	}

	return claim, r.Client.Create(ctx, claim)
}

func poolOf(wanted bootstrapv1.AddressClaim) ipamv1.IPPoolReference {
	return ipamv1.IPPoolReference{APIGroup: wanted.PoolRef.APIGroup, Kind: wanted.PoolRef.Kind, Name: wanted.PoolRef.Name}
}

// whyUnusable returns why a claim has no usable address, or "". A claim of an earlier Machine of this name is unusable.
func whyUnusable(claim *ipamv1.IPAddressClaim, machine *owner, wanted bootstrapv1.AddressClaim) string {
	pool := wanted.PoolRef.Kind + " " + wanted.PoolRef.Name

	switch {
	case !claim.DeletionTimestamp.IsZero():
		return "is being deleted; a new one follows"
	case !metav1.IsControlledBy(claim, machine.object):
		return fmt.Sprintf("does not belong to this %s: delete the claim if nothing uses its address", machine)
	case claim.Spec.PoolRef != poolOf(wanted):
		return fmt.Sprintf("is not for %s: delete the claim if nothing uses its address", pool)
	case claim.Status.AddressRef.Name == "":
		return prose.JoinNonEmpty(": ",
			fmt.Sprintf("has no address yet; check that %s exists, has a free address, and that its IPAM provider runs", pool),
			conditions.GetMessage(claim, ipamv1.IPAddressClaimReadyCondition))
	default:
		return ""
	}
}

// recordAddresses stores the addresses in an annotation before the first render, so that node operations and the CLI
// later render the same config. The write triggers the reconcile that renders it.
func (r *Reconciler) recordAddresses(ctx context.Context, config *bootstrapv1.TalosConfig, allocated values.Set) error {
	recorded := config.DeepCopy()
	metav1.SetMetaDataAnnotation(&recorded.ObjectMeta, bootstrapv1.AddressesAnnotation, allocated.Encode())

	if err := r.Client.Patch(ctx, recorded, objects.IfUnchanged(config)); err != nil {
		return fmt.Errorf("record the allocated addresses: %w", err)
	}

	r.deferrer.DeferNextReconcileUntilCacheUpToDate(config, configKind, recorded.ResourceVersion)

	return nil
}
