// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"context"
	"errors"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// infrastructureAddresses reads status.addresses of an infrastructure machine. Cluster API copies them to the Machine only once it is
// provisioned, and Metal3 reports that only after finding the Node, for which etcd must already be bootstrapped.
func (r *Reconciler) infrastructureAddresses(ctx context.Context, infrastructure *metav1.PartialObjectMetadata) (clusterv1.MachineAddresses, error) {
	list := &unstructured.UnstructuredList{}
	list.SetAPIVersion(infrastructure.APIVersion)
	list.SetKind(infrastructure.Kind + "List")

	// The cache holds only metadata for infrastructure kinds, and the manager's roles grant list but not get.
	if err := r.APIReader.List(ctx, list, client.InNamespace(infrastructure.Namespace), client.MatchingFields{"metadata.name": infrastructure.Name}); err != nil {
		return nil, fmt.Errorf("read %s %s: %w", infrastructure.Kind, infrastructure.Name, err)
	}

	if len(list.Items) == 0 {
		return nil, nil
	}

	var addresses clusterv1.MachineAddresses

	err := util.UnstructuredUnmarshalField(&list.Items[0], &addresses, "status", "addresses")
	if err != nil && !errors.Is(err, util.ErrUnstructuredFieldNotFound) {
		return nil, fmt.Errorf("%s %s: status.addresses: %w", infrastructure.Kind, infrastructure.Name, err)
	}

	return addresses, nil
}
