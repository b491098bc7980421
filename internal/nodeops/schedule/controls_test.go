// SPDX-License-Identifier: Apache-2.0

package schedule_test

import (
	"os"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/nodeops/schedule"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// The gates are read from the examples in docs/how-to/upgrade-controls.md.
func TestDocumentedGateExamplesOpenAndCloseAsDescribed(t *testing.T) {
	_, recipes, _ := strings.Cut(string(must(os.ReadFile("../../../docs/how-to/upgrade-controls.md"))), "```yaml\ngates:")
	recipes, _, _ = strings.Cut(recipes, "```")

	var gates []controlplanev1.Gate

	must(0, yaml.UnmarshalStrict([]byte(recipes), &gates))

	const (
		ceph, postgres = 0, 1
		healthy        = "spec: {instances: 3}\nstatus: {phase: Cluster in healthy state, readyInstances: 3, currentPrimary: a, targetPrimary: a}"
	)

	for _, test := range []struct {
		gate    int
		objects []string
		open    bool
	}{
		{ceph, []string{"status: {ceph: {health: HEALTH_OK}}"}, true},
		{ceph, []string{"status: {ceph: {health: HEALTH_WARN}}"}, false},
		{ceph, []string{"status: {phase: Progressing}"}, false},
		{postgres, []string{healthy, healthy}, true},
		{postgres, []string{healthy, strings.Replace(healthy, "readyInstances: 3", "readyInstances: 2", 1)}, false},
		{postgres, []string{strings.Replace(healthy, "targetPrimary: a", "targetPrimary: b", 1)}, false},
		{postgres, nil, false},
	} {
		objects := make([]unstructured.Unstructured, len(test.objects))
		for i, text := range test.objects {
			must(0, yaml.Unmarshal([]byte("kind: Any\n"+text), &objects[i]))
		}

		if got := schedule.CheckGate(gates[test.gate], objects); got.Blocks() == test.open {
			t.Errorf("gate %s on %q: got %q", gates[test.gate].Name, test.objects, got.Message)
		}
	}
}

func TestRookExampleWaitsForCephAndNamesItsCronJobs(t *testing.T) {
	var tcp controlplanev1.TalosControlPlane

	must(0, yaml.UnmarshalStrict(must(os.ReadFile("../../../examples/rook/controlplane-patch.yaml")), &tcp))

	spec := tcp.Spec.NodeOperations
	cronJobs := string(must(os.ReadFile("../../../examples/rook/cronjobs.yaml")))

	for _, ref := range []controlplanev1.CronJobReference{spec.Hooks.BeforeDrain, spec.Hooks.AfterReboot} {
		check.Contains(t, cronJobs, "  name: "+ref.Name+"\n  namespace: "+ref.Namespace+"\nspec:\n  suspend: true\n")
	}

	if strings.Contains(cronJobs, "noout") {
		t.Error("a hook sets noout, which stays if the node never returns")
	}

	for health, open := range map[string]bool{"HEALTH_OK": true, "HEALTH_WARN": false, "HEALTH_ERR": false} {
		cephCluster := unstructured.Unstructured{Object: map[string]any{"status": map[string]any{"ceph": map[string]any{"health": health}}}}

		if got := schedule.CheckGate(spec.Gates[0], []unstructured.Unstructured{cephCluster}); got.Blocks() == open {
			t.Errorf("with %s: got %q", health, got.Message)
		}
	}
}
