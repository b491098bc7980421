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
	object := &unstructured.Unstructured{}
	object.SetGroupVersionKind(infrastructure.GroupVersionKind())

	// The cache holds only metadata for infrastructure kinds.
	if err := r.APIReader.Get(ctx, client.ObjectKeyFromObject(infrastructure), object); client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("get %s %s: %w", infrastructure.Kind, infrastructure.Name, err)
	}

	var addresses clusterv1.MachineAddresses

	err := util.UnstructuredUnmarshalField(object, &addresses, "status", "addresses")
	if err != nil && !errors.Is(err, util.ErrUnstructuredFieldNotFound) {
		return nil, fmt.Errorf("%s %s: status.addresses: %w", infrastructure.Kind, infrastructure.Name, err)
	}

	return addresses, nil
}
