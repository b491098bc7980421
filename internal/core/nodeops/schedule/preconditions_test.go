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

func TestControlPlaneGetsKubernetesCAsOnlyAfterEveryWorker(t *testing.T) {
	closed := nodeops.Blocked("GateClosed", "Ceph is not healthy")

	for name, test := range map[string]struct {
		change func(*fleet)
		want   string
	}{
		"all workers have them":       {func(*fleet) {}, "cp1"},
		"a worker lacks them":         {func(f *fleet) { f.get("a1").Assessment.InSync = false }, ""},
		"a worker is being checked":   {func(f *fleet) { f.get("a1").Leased = true }, ""},
		"a deleted worker lacks them": {func(f *fleet) { f.get("a1").Assessment.InSync, f.get("a1").Deleting = false, true }, "cp1"},
		"a gate holds the first node": {func(f *fleet) { f.Checks.Gates = closed }, ""},
		"a gate holds no later node":  {func(f *fleet) { f.Checks.Gates, f.get("cp2").Assessment.InSync = closed, true }, "cp1"},
	} {
		f := newFleet()
		f.onlyConfig("cp1", nodeops.PurposeRotateCA, nodeops.ImpactRestart)
		f.each("", func(m *nodeops.Machine) { m.Assessment.InSync = !m.ControlPlane })
		test.change(f)

		check.EqualIn(t, name, test.want, f.granted())
	}
}

// The work of a1 was postponed. The other work, on b1, is postponed for another hour.
func TestPostponedWorkWaitsForItsRetry(t *testing.T) {
	due, waiting := nodeops.Postponed{Until: now}, nodeops.Postponed{Until: now.Add(time.Minute)}

	for name, test := range map[string]struct {
		purpose   nodeops.Purpose
		impact    nodeops.Impact
		postponed nodeops.Postponed
		other     nodeops.Work
		want      string
	}{
		"before the retry":               {postponed: waiting},
		"a live change ignores a reboot": {postponed: due, other: reboot, want: "a1"},
		"a reboot waits for another":     {impact: nodeops.ImpactReboot, postponed: due, other: reboot},
		"a reboot ignores a live change": {impact: nodeops.ImpactReboot, postponed: due, other: restart, want: "a1"},
		"the work has become urgent":     {purpose: nodeops.PurposeUrgentRevert, postponed: waiting, want: "a1"},
		"the work was already urgent":    {purpose: nodeops.PurposeUrgentRevert, postponed: nodeops.Postponed{Until: waiting.Until, Urgent: true}},
	} {
		f := newFleet()
		f.onlyConfig("a1", test.purpose, test.impact)
		f.needs("b1", test.other)
		f.get("a1").State.History.Postponed = &test.postponed
		f.get("b1").State.History.Postponed = &nodeops.Postponed{Until: now.Add(time.Hour)}

		check.EqualIn(t, name, test.want, f.granted())
	}
}

func TestOldEtcdDoesNotHoldTheUpgradeOfAWorker(t *testing.T) {
	f := newFleet()
	old := nodeops.System{Version: "v1.13.0"}
	f.get("cp2").Assessment = nodeops.Assessment{Current: old, Target: old}

	check.Equal(t, "a1", f.granted())
}

func TestRebootOfTheOnlyControlPlaneNodeExcludesConfigChangesOnWorkers(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*fleet)
		want   string
	}{
		"neither has started":    {func(*fleet) {}, "cp2"},
		"the change has started": {func(f *fleet) { f.runs("a1", restart) }, ""},
		"the reboot has started": {func(f *fleet) { f.runs("cp2", reboot) }, ""},
		"the reboot is stuck":    {func(f *fleet) { f.runs("cp2", reboot).Stuck = true }, "a1"},
		"the reboot is held":     {func(f *fleet) { f.get("cp2").Settings.Hold = nodeops.Queued("locked") }, "a1"},
	} {
		f := newFleet()
		f.Machines = f.Machines[1:]
		f.only("cp2", reboot)
		f.needs("a1", restart)
		test.change(f)

		check.EqualIn(t, name, test.want, f.granted())
	}
}

func TestGatesAreAwaitedFromAChangeUntilTheyAreOpen(t *testing.T) {
	f := newFleet()
	f.get("a1").State.History.Changed = now
	check.EqualIn(t, "no gates", false, f.AwaitsOpenGates())

	f.Spec.Gates = []controlplanev1.Gate{{Name: "ceph"}}
	check.EqualIn(t, "after the change", true, f.AwaitsOpenGates())

	f.GatesOpenAt = now.Add(time.Second)
	check.EqualIn(t, "open since", false, f.AwaitsOpenGates())
}
