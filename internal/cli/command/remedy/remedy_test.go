// SPDX-License-Identifier: Apache-2.0

package remedy_test

import (
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/command/remedy"
	"github.com/maesh-dev/ichor/internal/cli/load/input"
)

var beRejected = BeAssignableToTypeOf(&remedy.RejectedError{})

func newTarget(objects ...client.Object) *remedy.Cluster {
	meta := metav1.ObjectMeta{Namespace: "team", Name: "c"}
	target := &remedy.Cluster{Cluster: &clusterv1.Cluster{ObjectMeta: meta}, ControlPlane: &controlplanev1.TalosControlPlane{ObjectMeta: meta}}
	target.Cluster.Spec.ControlPlaneRef.Name = meta.Name
	target.Client = fake.NewClientBuilder().WithScheme(input.NewScheme()).WithObjects(target.Cluster, target.ControlPlane).WithObjects(objects...).Build()

	return target
}
