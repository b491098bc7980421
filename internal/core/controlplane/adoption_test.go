// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"strings"
	"testing"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/etcd"
)

func originAdopted(s *controlplane.Snapshot) {
	s.ControlPlane.Spec.Origin = controlplanev1.OriginAdopted
}

// While the adoption of an existing cluster is incomplete, the plan only waits and reports why. Each case breaks one
// requirement of a healthy adopted control plane, and its key is part of the expected message.
func TestAdoptionWaitsUntilEveryEtcdMemberHasAMachine(t *testing.T) {
	t.Parallel()

	for wantInMessage, change := range map[string]edit{
		"it has no Machine":    with(uninitializedWithoutRecord, noMachines),
		"has no Machine;":      func(s *controlplane.Snapshot) { s.Machines = s.Machines[:2] },
		"has not responded":    func(s *controlplane.Snapshot) { s.Machines[cp02].Etcd = etcd.View{Problem: "no route"} },
		"has no Node yet":      func(s *controlplane.Snapshot) { s.Machines[cp02].NodeName = "" },
		"does not own":         func(s *controlplane.Snapshot) { s.Machines[cp02].Ours = false },
		"is being deleted":     deletingAtEtcdHook(cp02),
		"spec.replicas is 5":   wantReplicas(5),
		"spec.replicas is 1":   func(s *controlplane.Snapshot) { s.ControlPlane.Spec.Replicas = nil }, // the default
		"the bundle is absent": func(s *controlplane.Snapshot) { s.ControlPlane.SecretsProblem = "the bundle is absent" },
		"does not match": func(s *controlplane.Snapshot) {
			s.Machines[cp02].Differences = []controlplane.Difference{{Field: "talosConfigSpec.install.disk", Message: "another disk"}}
		},
	} {
		t.Run(wantInMessage, func(t *testing.T) {
			s := edited(healthyReplicas(3), originAdopted, change)

			d := controlplane.Plan(s)
			if d.Action != (controlplane.Wait{}) || d.Reason != controlplanev1.PlanAdoptionIncompleteReason || !strings.Contains(d.Message, wantInMessage) || needsAPIServerProbe(s) {
				t.Errorf("want a wait because %q, got %+v", wantInMessage, d)
			}
		})
	}
}

// For a healthy control plane with spec.origin Adopted, the plan first records that the adoption is complete. Once that
// is recorded (Adopted), it scales like any other.
func TestCompletedAdoptionIsRecordedBeforeScalingResumes(t *testing.T) {
	t.Parallel()

	s := edited(healthyReplicas(3), originAdopted)
	plansAction(t, s, controlplane.RecordAdoption{})

	s.ControlPlane.Adopted = true
	plansReason(t, edited(s, wantReplicas(5)), controlplanev1.PlanScalingUpReason)
}

// A control-plane Machine with another owner does not count as a replica. The plan must not create a Machine in its
// place: it reports an incomplete adoption and names that Machine.
func TestNoMachineIsCreatedWhileOneHasAnotherOwner(t *testing.T) {
	t.Parallel()

	s := healthyReplicas(3)
	s.Machines[cp03].Ours = false // leaves two Machines for three replicas

	if d := controlplane.Plan(s); d.Reason != controlplanev1.PlanAdoptionIncompleteReason || !strings.Contains(d.Message, "cp03") {
		t.Errorf("got %+v", d)
	}
}
