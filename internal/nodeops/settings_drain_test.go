// SPDX-License-Identifier: Apache-2.0

package nodeops_test

import (
	"reflect"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/nodeops"
)

func TestPoolInheritsDrainFields(t *testing.T) {
	ofCluster := []metav1.LabelSelector{{MatchLabels: map[string]string{"app": "cluster"}}}
	ofPool := []metav1.LabelSelector{{MatchLabels: map[string]string{"app": "pool"}}}

	for name, test := range map[string]struct {
		pool    controlplanev1.DrainSpec
		timeout time.Duration
		skip    []metav1.LabelSelector
	}{
		"neither":        {controlplanev1.DrainSpec{}, time.Minute, ofCluster},
		"only timeout":   {controlplanev1.DrainSpec{TimeoutSeconds: 3600}, time.Hour, ofCluster},
		"only selectors": {controlplanev1.DrainSpec{SkipSelectors: ofPool}, time.Minute, ofPool},
	} {
		tcp := &controlplanev1.TalosControlPlane{}
		tcp.Spec.NodeOperations.Drain = controlplanev1.DrainSpec{TimeoutSeconds: 60, SkipSelectors: ofCluster}
		tcp.Spec.NodeOperations.Pools = []controlplanev1.NodeOperationsPool{{Name: "all", MachineSelector: &metav1.LabelSelector{}, Drain: test.pool}}

		got := nodeops.SettingsFor(tcp, &clusterv1.Machine{})
		if got.DrainTimeout != test.timeout || !reflect.DeepEqual(got.SkipSelectors, test.skip) {
			t.Errorf("%s: got timeout %s and selectors %v", name, got.DrainTimeout, got.SkipSelectors)
		}
	}
}
