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
	for change, reconciles := range map[string]bool{
		"metadata: {generation: 2}":                                                   true,
		"metadata: {labels: {a: b}}":                                                  true,
		"metadata: {annotations: {a: b}}":                                             true,
		"status: {nodeRef: {name: w1}}":                                               true,
		"status: {conditions: [{type: Deleting, reason: DrainingNode}]}":              true,
		"status: {conditions: [{type: Ready, reason: Ready}]}":                        false, // no deletion depends on it
		"metadata: {annotations: {" + controlplanev1.OperationAnnotation + ": '{}'}}": false, // an operation's frequent progress records
	} {
		t.Run(change, func(t *testing.T) {
			check.EqualIn(t, change, reconciles, machineChanged(event.UpdateEvent{ObjectOld: &clusterv1.Machine{}, ObjectNew: parse[clusterv1.Machine](t, change)}))
		})
	}
}
