// SPDX-License-Identifier: Apache-2.0

package nodeops_test

import (
	"testing"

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
