// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"testing"

	"sigs.k8s.io/cluster-api/util/conditions"
)

// A Talos node keeps only its latest events, so the health check must not depend on them, however long ago the node booted.
func TestRestartedManagerKnowsNodeHealthImmediately(t *testing.T) {
	l, old := grown(t)
	name := l.machines()[0].Name

	before := len(l.nodes[name].Calls())
	l.nodes[name].ForgetEvents()
	old.kill()

	// Remove the health conditions that the previous manager stored on the Machine.
	machine := l.machines()[0]
	for _, gate := range readinessGates {
		conditions.Delete(&machine, gate.ConditionType)
	}

	l.must(l.store.Status().Update(l.ctx, &machine))
	l.start().reconcile()

	machine = l.machines()[0]
	for _, gate := range readinessGates {
		if !conditions.IsTrue(&machine, gate.ConditionType) {
			t.Errorf("after one reconcile %s is %v", gate.ConditionType, conditions.Get(&machine, gate.ConditionType))
		}
	}

	for _, call := range l.nodes[name].Calls()[before:] {
		if call.Method == "Events" {
			t.Error("the node's events were queried")
		}
	}
}
