// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"errors"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/cluster-api/util/conditions"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/rollout"
)

// A running manager sets a Machine's condition with a single write. A killed manager writes nothing, which shows that the write goes
// through the same client as all other changes.
func TestMachineConditionIsWrittenOnceAndNotByAKilledManager(t *testing.T) {
	l, p := grown(t)
	written := l.machines()[0]

	report := func(message string) error {
		m := &machine{object: written.DeepCopy(), stored: written.DeepCopy()}
		conditions.Set(m.object, metav1.Condition{
			Type: controlplanev1.MachineTalosHealthyCondition, Status: metav1.ConditionFalse, Reason: controlplanev1.MachineNotHealthyReason, Message: message,
		})

		seen := &observation{controlPlane: l.controlPlane(), machines: []*machine{m}}
		seen.snapshot.Machines = []rollout.Machine{{Ours: true}}

		return p.reportMachines(l.ctx, seen, rollout.Decision{})
	}

	writes := l.store.writes
	l.must(report("unhealthy"))

	reported := func() string {
		m := l.machines()[0]

		return conditions.GetMessage(&m, controlplanev1.MachineTalosHealthyCondition)
	}

	if reported() != "unhealthy" || l.store.writes != writes+1 {
		t.Errorf("the condition says %q, after %d writes", reported(), l.store.writes-writes)
	}

	p.kill()

	if err := report("healthy"); !errors.Is(err, errKilled) || reported() != "unhealthy" {
		t.Errorf("a manager that was killed gets %v, and the condition says %q", err, reported())
	}
}
