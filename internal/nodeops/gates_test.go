// SPDX-License-Identifier: Apache-2.0

package nodeops_test

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/nodeops"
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
		if got := nodeops.CheckSchematics(test.config).Message; got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

// The gates were open with a change on a1, and have been closed since b2 got it.
func TestClosedGateLetsOnlyTheNodeReturnThatMayHaveClosedIt(t *testing.T) {
	withReboot := nodeops.Work{Kind: nodeops.KindConfig, Signature: "module", Reboot: true}
	deleted, takenBack := withReboot, withReboot
	deleted.Returns, takenBack.TakesBack = true, true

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

		var granted string

		for _, admission := range nodeops.Admit(f.Cluster) {
			if admission.Granted {
				granted += admission.Machine.Name
			}
		}

		if granted != test.want {
			t.Errorf("%s: granted %q, want %q", name, granted, test.want)
		}
	}
}
