// SPDX-License-Identifier: Apache-2.0

// Package index looks up TalosHosts in the manager's cache without a full scan, for the infrastructure reconcilers.
package index

import (
	"context"
	"fmt"

	"sigs.k8s.io/controller-runtime/pkg/client"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/hosts"
)

// Field is an indexed property of a TalosHost.
type Field string

// The indexed properties.
const (
	// Address matches both addresses of a host.
	Address Field = "address"

	// ClaimedBy is the TalosHostMachine that holds the host, or Nobody.
	ClaimedBy Field = "holder"

	// Machine and Cluster are those of the host's claim.
	Machine Field = "machine"
	Cluster Field = "cluster"

	// Hostname matches the static hostname of a claimed host, and the name of its Node.
	Hostname Field = "hostname"
)

// Nobody is the ClaimedBy of a host that no TalosHostMachine holds.
const Nobody = ""

// Add adds the indexes to a cache. A host with an invalid record is indexed as unclaimed; it cannot be claimed.
func Add(ctx context.Context, indexer client.FieldIndexer) error {
	for field, values := range map[Field]func(*infrastructurev1.TalosHost) []string{
		Address:   Addresses,
		ClaimedBy: func(host *infrastructurev1.TalosHost) []string { return []string{recordOf(host).ClaimedBy()} },
		Machine:   func(host *infrastructurev1.TalosHost) []string { return []string{recordOf(host).Claim.MachineName} },
		Cluster:   func(host *infrastructurev1.TalosHost) []string { return []string{recordOf(host).Claim.ClusterName} },
		Hostname: func(host *infrastructurev1.TalosHost) []string {
			record := recordOf(host)

			return []string{record.Hostname, record.NodeName}
		},
	} {
		err := indexer.IndexField(ctx, &infrastructurev1.TalosHost{}, string(field), func(object client.Object) []string {
			host, _ := object.(*infrastructurev1.TalosHost)

			return values(host)
		})
		if err != nil {
			return fmt.Errorf("index TalosHosts by %s: %w", field, err)
		}
	}

	return nil
}

// Addresses returns both addresses of a host. They may be equal.
func Addresses(host *infrastructurev1.TalosHost) []string {
	return []string{host.Spec.Address, host.Spec.AddressInMaintenance()}
}

func recordOf(host *infrastructurev1.TalosHost) hosts.Record {
	record, _ := hosts.RecordOf(host)

	return record
}

// Hosts returns the hosts of a namespace, or of all if it is empty, whose field has the value. They share their content
// with the cache, and must not be modified.
func Hosts(ctx context.Context, cached client.Reader, namespace string, field Field, value string) ([]*infrastructurev1.TalosHost, error) {
	list := &infrastructurev1.TalosHostList{}

	err := cached.List(ctx, list, client.InNamespace(namespace), client.MatchingFields{string(field): value}, client.UnsafeDisableDeepCopy)
	if err != nil {
		return nil, fmt.Errorf("list TalosHosts by %s: %w", field, err)
	}

	found := make([]*infrastructurev1.TalosHost, len(list.Items))
	for i := range list.Items {
		found[i] = &list.Items[i]
	}

	return found, nil
}
