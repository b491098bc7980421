// SPDX-License-Identifier: Apache-2.0

// Package inframachine reads the infrastructure machines of any provider. The control-plane provider's reconcilers import it.
package inframachine

import (
	"context"
	"errors"
	"fmt"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/controllers/external"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Addresses reads status.addresses of a Machine's infrastructure machine. Cluster API copies them to the Machine only
// once it is provisioned, and Metal3 reports that only after finding the Node. The cached reader provides the CRD, and
// the live one the object.
func Addresses(ctx context.Context, cached, live client.Reader, machine *clusterv1.Machine) (clusterv1.MachineAddresses, error) {
	ref := machine.Spec.InfrastructureRef

	object, err := external.GetObjectFromContractVersionedRef(ctx, listingReader{cached, live}, ref, machine.Namespace)
	if err != nil {
		return nil, fmt.Errorf("read %s %s: %w", ref.Kind, ref.Name, err)
	}

	var addresses clusterv1.MachineAddresses

	err = util.UnstructuredUnmarshalField(object, &addresses, "status", "addresses")
	if err != nil && !errors.Is(err, util.ErrUnstructuredFieldNotFound) {
		return nil, fmt.Errorf("%s %s: status.addresses: %w", ref.Kind, ref.Name, err)
	}

	return addresses, nil
}

// listingReader reads unstructured objects with a live list. The cache holds only metadata for infrastructure kinds,
// and the manager's roles grant list but not get.
type listingReader struct {
	client.Reader

	live client.Reader
}

// Get leaves the object empty if it does not exist.
func (r listingReader) Get(ctx context.Context, key client.ObjectKey, object client.Object, options ...client.GetOption) error {
	whole, ok := object.(*unstructured.Unstructured)
	if !ok {
		return r.Reader.Get(ctx, key, object, options...)
	}

	list := &unstructured.UnstructuredList{}
	list.SetAPIVersion(whole.GetAPIVersion())
	list.SetKind(whole.GetKind() + "List")

	if err := r.live.List(ctx, list, client.InNamespace(key.Namespace), client.MatchingFields{"metadata.name": key.Name}); err != nil {
		return err
	}

	if len(list.Items) > 0 {
		*whole = list.Items[0]
	}

	return nil
}
