// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/cluster-api/util/conditions"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
)

// The fixture counts the writes of the reconciler's client, so the test also shows that no other client is used.
func TestMachineConditionIsWrittenOnce(t *testing.T) {
	f := newFixture(t)
	f.settle()

	stored := f.machines()[0]
	m := &machine{object: stored.DeepCopy(), stored: stored.DeepCopy()}
	conditions.Set(m.object, metav1.Condition{
		Type: controlplanev1.MachineTalosHealthyCondition, Status: metav1.ConditionFalse, Reason: controlplanev1.MachineNotHealthyReason, Message: "unhealthy",
	})

	seen := &observation{controlPlane: f.controlPlane(), machines: []*machine{m}}
	seen.snapshot.Machines = []controlplane.Machine{{Ours: true}}

	writes := f.store.writes
	f.Expect(f.r.reporter().reportMachines(f.ctx, seen, controlplane.Decision{})).To(Succeed())
	f.Expect(f.store.writes).To(Equal(writes + 1))
	f.Expect(conditions.GetMessage(&f.machines()[0], controlplanev1.MachineTalosHealthyCondition)).To(Equal("unhealthy"))
}
