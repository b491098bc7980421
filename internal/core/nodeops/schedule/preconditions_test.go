// SPDX-License-Identifier: Apache-2.0

package schedule_test

import (
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/test/framework/check"
)

func TestUpgradesWaitUntilSchematicsAreRegistered(t *testing.T) {
	const waiting = "the schematics of TalosClusterConfig c are being registered"

	config := func(status metav1.ConditionStatus, generation int64) *bootstrapv1.TalosClusterConfig {
		config := &bootstrapv1.TalosClusterConfig{ObjectMeta: metav1.ObjectMeta{Name: "c", Generation: 2}}
		config.Spec.Talos.Schematic.Extensions = []string{"siderolabs/iscsi-tools"}

		if status != "" {
			config.Status.Conditions = []metav1.Condition{
				{Type: bootstrapv1.SchematicsRegisteredCondition, Status: status, ObservedGeneration: generation, Message: "no such extension"},
			}
		}

		return config
	}

	for name, test := range map[string]struct {
		config *bootstrapv1.TalosClusterConfig
		want   string
	}{
		"no TalosClusterConfig":   {nil, ""},
		"no schematic":            {&bootstrapv1.TalosClusterConfig{}, ""},
		"no condition yet":        {config("", 0), waiting},
		"earlier list registered": {config(metav1.ConditionTrue, 1), waiting},
		"rejected by the factory": {config(metav1.ConditionFalse, 2), "TalosClusterConfig c: no such extension"},
		"current list registered": {config(metav1.ConditionTrue, 2), ""},
	} {
		check.EqualIn(t, name, test.want, schedule.CheckSchematics(test.config).Message)
	}
}

// The gates were open with a change on a1, and have been closed since b2 got it.
func TestClosedGateLetsOnlyTheNodeRevertThatMayHaveClosedIt(t *testing.T) {
	withReboot := nodeops.Work{Kind: nodeops.KindConfig, Signature: "module", Impact: nodeops.ImpactReboot}
	deleted, takenBack := withReboot, withReboot
	deleted.Purpose, takenBack.Purpose = nodeops.PurposeRevert, nodeops.PurposeTakeBack

	for name, test := range map[string]struct {
		work   nodeops.Work
		openAt time.Time
		want   string
	}{
		"the patch is deleted":           {deleted, now.Add(-time.Minute), "b2"},
		"the change is taken back":       {takenBack, now.Add(-time.Minute), "b2"},
		"another change":                 {withReboot, now.Add(-time.Minute), ""},
		"the gates have been open since": {deleted, now.Add(time.Minute), ""},
		"the gates have no record":       {deleted, time.Time{}, ""},
	} {
		f := newFleet()
		f.needs("", test.work)
		f.get("a1").State.History.Changed, f.get("b2").State.History.Changed = now.Add(-time.Hour), now
		f.GatesOpenAt, f.Checks.Gates = test.openAt, nodeops.Blocked("GateClosed", "Ceph is not healthy")

		check.EqualIn(t, name, test.want, strings.Join(grantedIn(schedule.Admit(f.Input)), " "))
	}
}

func TestFirstNodeOfEachPoolRunsTheCanaryAlone(t *testing.T) {
	g := NewWithT(t)
	granted := func(change func(*nodeops.Machine)) []string {
		f := newFleet()
		f.Spec.MaxUnavailableWorkers = new(intstr.FromString("100%"))
		f.each("", func(m *nodeops.Machine) { m.Settings.Canary = nodeops.CanarySettingsOf(controlplanev1.CanaryPodSpec{}) })
		f.each("a1", change)

		return grantedIn(schedule.Admit(f.Input))
	}
	running := func(canary nodeops.CanaryRecord) func(*nodeops.Machine) {
		return func(m *nodeops.Machine) {
			m.Leased, m.State.Record = true, nodeops.Record{ID: "id", Work: upgrade, Step: nodeops.StepDrain, Canary: canary}
		}
	}

	g.Expect(granted(func(*nodeops.Machine) {})).To(ConsistOf("a1", "b1"))
	g.Expect(granted(running(nodeops.CanaryRecord{Started: now}))).To(ConsistOf("b1"))
	g.Expect(granted(running(nodeops.CanaryRecord{}))).To(ConsistOf("a2", "b1"), "a canary that cannot run holds nothing up")
	g.Expect(granted(func(m *nodeops.Machine) {
		m.State.History.Verified = map[nodeops.Kind]string{nodeops.KindUpgrade: upgrade.Signature}
	})).To(ConsistOf("a1", "a2", "b1"))
}

func TestWorkersGetCAsOnlyAfterEveryControlPlaneNode(t *testing.T) {
	for _, controlPlaneDone := range []bool{false, true} {
		f := newFleet()
		f.only("a1", nodeops.Work{Kind: nodeops.KindConfig, Signature: "cas", Impact: nodeops.ImpactLight, Purpose: nodeops.PurposeRotateCA})
		f.get("a1").Unavailable = true
		f.get("cp1").Assessment.InSync = true
		f.get("cp2").Assessment.InSync = controlPlaneDone

		for _, admission := range schedule.Admit(f.Input) {
			if admission.Machine.Name == "a1" && admission.Granted != controlPlaneDone {
				t.Errorf("control plane done %t: granted %t: %s", controlPlaneDone, admission.Granted, admission.Blocker.Message)
			}
		}
	}
}
