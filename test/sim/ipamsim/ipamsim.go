// SPDX-License-Identifier: Apache-2.0

// Package ipamsim is a fake Cluster API IPAM provider with one pool in each namespace. Source: Cluster API's IPAM contract.
//
// It is not pure, and only packages under test/ may import it.
package ipamsim

import (
	"context"
	"errors"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ipamv1 "sigs.k8s.io/cluster-api/api/ipam/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
)

// Gateway is that of the pool 198.51.100.0/24, whose first address is 198.51.100.10.
const Gateway = "198.51.100.1"

// Claim gives a TalosConfig the address "data" from the pool.
func Claim(spec *bootstrapv1.TalosConfigSpec) {
	spec.AddressClaims = []bootstrapv1.AddressClaim{{
		Name: "data", PoolRef: bootstrapv1.AddressPoolReference{APIGroup: ipamv1.GroupVersion.Group, Kind: "InClusterIPPool", Name: "nodes"},
	}}
}

// Allocate gives each claim of a namespace the lowest free address, and restores its status after a move. It returns
// the addresses by claim. The garbage collector releases an address with its claim.
func Allocate(ctx context.Context, c client.Client, namespace string) (map[string]string, error) {
	claims := &ipamv1.IPAddressClaimList{}
	addresses := &ipamv1.IPAddressList{}
	if err := errors.Join(c.List(ctx, claims, client.InNamespace(namespace)), c.List(ctx, addresses, client.InNamespace(namespace))); err != nil {
		return nil, err
	}

	allocated := map[string]string{}
	for _, address := range addresses.Items {
		allocated[address.Name] = address.Spec.Address
	}

	for _, claim := range claims.Items {
		if allocated[claim.Name] == "" {
			address := addressFor(&claim, addresses.Items)
			if err := c.Create(ctx, address); err != nil {
				return nil, err
			}

			allocated[claim.Name] = address.Spec.Address
			addresses.Items = append(addresses.Items, *address)
		}

		if claim.Status.AddressRef.Name == "" {
			claim.Status.AddressRef.Name = claim.Name
			if err := c.Status().Update(ctx, &claim); err != nil {
				return nil, err
			}
		}
	}

	return allocated, nil
}

func addressFor(claim *ipamv1.IPAddressClaim, taken []ipamv1.IPAddress) *ipamv1.IPAddress {
	address := &ipamv1.IPAddress{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: claim.Namespace, Name: claim.Name,
			OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(claim, ipamv1.GroupVersion.WithKind("IPAddressClaim"))},
		},
		Spec: ipamv1.IPAddressSpec{
			ClaimRef: ipamv1.IPAddressClaimReference{Name: claim.Name}, PoolRef: claim.Spec.PoolRef, Prefix: new(int32(24)), Gateway: Gateway,
		},
	}

	for last := 10; ; last++ {
		address.Spec.Address = fmt.Sprint("198.51.100.", last)

		if !slices.ContainsFunc(taken, func(other ipamv1.IPAddress) bool { return other.Spec.Address == address.Spec.Address }) {
			return address
		}
	}
}
