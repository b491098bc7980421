// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/event"

	"github.com/maesh-dev/ichor/test/framework/scopetest"
)

// Each case changes a Machine, and Want is whether the update triggers a reconcile of its node operations. Status
// fields that no operation reads, such as the phase, must not.
func TestOnlyChangesThatConcernOperationsWakeAMachine(t *testing.T) {
	scopetest.Variants[bool]{
		"other status":       {Given: func(f *scopetest.Fixture) { f.Machine.Status.Phase = "Running" }, Want: false},
		"spec":               {Given: func(f *scopetest.Fixture) { f.Machine.Generation++ }, Want: true},
		"a label":            {Given: scopetest.OnControlPlane, Want: true},
		"annotation":         {Given: scopetest.Annotated("other"), Want: true},
		"its Node reference": {Given: scopetest.WithoutNode, Want: true},
		"address":            {Given: func(f *scopetest.Fixture) { f.Machine.Status.Addresses = clusterv1.MachineAddresses{{}} }, Want: true},
		"boot":               {Given: func(f *scopetest.Fixture) { f.Machine.Status.NodeInfo = &corev1.NodeSystemInfo{BootID: "next"} }, Want: true},
		"readiness":          {Given: scopetest.HasCondition(clusterv1.MachineNodeReadyCondition, metav1.ConditionTrue, ""), Want: true},
	}.Check(t, scopetest.IdleWorker, func(f *scopetest.Fixture) (wakes bool) {
		return machineChanged(event.UpdateEvent{ObjectOld: scopetest.NewMachine("w1"), ObjectNew: f.Machine})
	})
}
