// SPDX-License-Identifier: Apache-2.0

package validation_test

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/validation"
)

// Cluster API would reject invalid taints on every Machine, so they are rejected in the template.
func TestInvalidTaintsAreRejected(t *testing.T) {
	for key, want := range map[string]string{
		"example.com/a":                           "",
		"node.kubernetes.io/out-of-service":       "",
		"node-role.kubernetes.io/control-plane":   "",
		"node-role.kubernetes.io/master":          "is no longer used by Kubernetes",
		"node.kubernetes.io/not-ready":            "is managed by Kubernetes",
		"node.cloudprovider.kubernetes.io/x":      "is managed by Kubernetes",
		"node.cluster.x-k8s.io/uninitialized":     "is managed by Cluster API",
		"node.cluster.x-k8s.io/outdated-revision": "is managed by Cluster API",
	} {
		t.Run(key, func(t *testing.T) {
			object := &controlplanev1.TalosControlPlane{}
			object.Spec.MachineTemplate.Spec.Taints = []clusterv1.MachineTaint{
				{Key: key, Effect: corev1.TaintEffectNoSchedule, Propagation: clusterv1.MachineTaintPropagationAlways},
			}

			var got string

			for _, text := range faultsOf(validation.TalosControlPlane(object)) {
				if strings.HasPrefix(text, "spec.machineTemplate.spec.taints[0].key: ") {
					got = text
				}
			}

			if (want == "" && got != "") || !strings.Contains(got, want) {
				t.Errorf("%s: got %q, want %q", key, got, want)
			}
		})
	}
}
