// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/core/webhooks/conversion"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kjson "sigs.k8s.io/json"
)

// v1beta1 is the older version that Cluster API still serves.
var v1beta1 = schema.GroupVersion{Group: clusterv1.GroupVersion.Group, Version: "v1beta1"}

// decoder also returns the unknown fields.
type decoder func(data []byte, into metav1.Object) (unknown []error, err error)

var v1beta1Decoders = map[string]decoder{
	"Cluster":           converting(conversion.ConvertClusterV1Beta1ToHub),
	"ClusterClass":      converting(conversion.ConvertClusterClassV1Beta1ToHub),
	"Machine":           converting(conversion.ConvertMachineV1Beta1ToHub),
	"MachineDeployment": converting(conversion.ConvertMachineDeploymentV1Beta1ToHub),
	"MachinePool":       converting(conversion.ConvertMachinePoolV1Beta1ToHub),
	"MachineSet":        converting(conversion.ConvertMachineSetV1Beta1ToHub),
}

func converting[Old any, Hub client.Object](convert func(context.Context, *Old, Hub) error) decoder {
	return func(data []byte, into metav1.Object) ([]error, error) {
		old := new(Old)

		unknown, err := kjson.UnmarshalStrict(data, old)
		if err != nil {
			return nil, err
		}

		return unknown, convert(context.Background(), old, into.(Hub))
	}
}

// kindOf returns how to decode an object of that kind and version, and whether the kind affects machine configs.
func kindOf(gvk schema.GroupVersionKind) (k kind, relevant bool) {
	if gvk.GroupVersion() != v1beta1 {
		k, relevant = kinds[gvk]

		return k, relevant
	}

	k = kinds[clusterv1.GroupVersion.WithKind(gvk.Kind)]
	k.decode, relevant = v1beta1Decoders[gvk.Kind]

	return k, relevant
}
