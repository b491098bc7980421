// SPDX-License-Identifier: Apache-2.0

package evacuation

import (
	"testing"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/event"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/check"
)

func TestOnlyRelevantChangesOfAMachineCauseAReconcile(t *testing.T) {
	for change, want := range map[string]bool{
		"metadata: {generation: 2}":                                                   true,
		"metadata: {labels: {a: b}}":                                                  true,
		"metadata: {annotations: {a: b}}":                                             true,
		"status: {nodeRef: {name: w1}}":                                               true,
		"status: {conditions: [{type: Deleting, reason: DrainingNode}]}":              true,
		"status: {conditions: [{type: Ready, reason: Ready}]}":                        false,
		"metadata: {annotations: {" + controlplanev1.OperationAnnotation + ": '{}'}}": false,
	} {
		check.Equal(t, want, machineChanged(event.UpdateEvent{ObjectOld: &clusterv1.Machine{}, ObjectNew: parse[clusterv1.Machine](t, change)}))
	}
}
