// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"strings"
	"testing"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/etcd"
)

func adopting() controlplane.Snapshot {
	s := settled(3)
	s.ControlPlane.Spec.Origin = controlplanev1.OriginAdopted

	return s
}

func TestAdoptionWaitsUntilEveryEtcdMemberHasAMachine(t *testing.T) {
	t.Parallel()

	for want, change := range map[string]edit{
		"it has no Machine":    with(uninitialized, noMachines),
		"has no Machine;":      func(s *controlplane.Snapshot) { s.Machines = s.Machines[:2] },
		"has not responded":    func(s *controlplane.Snapshot) { s.Machines[cp02].Etcd = etcd.View{Problem: "no route"} },
		"has no Node yet":      func(s *controlplane.Snapshot) { s.Machines[cp02].NodeName = "" },
		"does not own":         func(s *controlplane.Snapshot) { s.Machines[cp02].Ours = false },
		"is being deleted":     atItsHook(cp02),
		"spec.replicas is 5":   wantReplicas(5),
		"spec.replicas is 1":   func(s *controlplane.Snapshot) { s.ControlPlane.Spec.Replicas = nil },
		"the bundle is absent": func(s *controlplane.Snapshot) { s.ControlPlane.SecretsProblem = "the bundle is absent" },
		"does not match": func(s *controlplane.Snapshot) {
			s.Machines[cp02].Differences = []controlplane.Difference{{Field: "talosConfigSpec.install.disk", Message: "another disk"}}
		},
	} {
		s := adopting()
		change(&s)

		d := controlplane.Plan(s)
		if d.Action != (controlplane.Wait{}) || d.Reason != controlplanev1.PlanAdoptionIncompleteReason || !strings.Contains(d.Message, want) || controlplane.Begins(s) {
			t.Errorf("want a wait because %q, got %+v", want, d)
		}
	}
}

func TestCompletedAdoptionIsRecordedBeforeScalingResumes(t *testing.T) {
	t.Parallel()

	s := adopting()
	plansAction(t, s, controlplane.RecordAdoption{})

	s.ControlPlane.Adopted, s.ControlPlane.Spec.Replicas = true, new(int32(5))
	plansReason(t, s, controlplanev1.PlanScalingUpReason)
}

func TestNoMachineIsCreatedWhileOneHasAnotherOwner(t *testing.T) {
	t.Parallel()

	s := settled(3)
	s.Machines[cp03].Ours = false

	if d := controlplane.Plan(s); d.Reason != controlplanev1.PlanAdoptionIncompleteReason || !strings.Contains(d.Message, s.Machines[cp03].Name) {
		t.Errorf("got %+v", d)
	}
}
