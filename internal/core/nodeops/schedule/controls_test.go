// SPDX-License-Identifier: Apache-2.0

package schedule_test

import (
	"os"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
)

// The gates are read from the examples in docs/how-to/upgrade-controls.md.
func TestDocumentedGateExamplesOpenAndCloseAsDescribed(t *testing.T) {
	_, recipes, _ := strings.Cut(string(must(os.ReadFile("../../../../docs/how-to/upgrade-controls.md"))), "```yaml\ngates:")
	recipes, _, _ = strings.Cut(recipes, "```")

	var gates []controlplanev1.Gate

	must(0, yaml.UnmarshalStrict([]byte(recipes), &gates))

	const healthy = "spec: {instances: 3}\nstatus: {phase: Cluster in healthy state, readyInstances: 3, currentPrimary: a, targetPrimary: a}"

	for _, test := range []struct {
		objects []string
		open    bool
	}{
		{[]string{healthy, healthy}, true},
		{[]string{healthy, strings.Replace(healthy, "readyInstances: 3", "readyInstances: 2", 1)}, false},
		{[]string{strings.Replace(healthy, "targetPrimary: a", "targetPrimary: b", 1)}, false},
		{nil, false},
	} {
		objects := make([]unstructured.Unstructured, len(test.objects))
		for i, text := range test.objects {
			must(0, yaml.Unmarshal([]byte("kind: Any\n"+text), &objects[i]))
		}

		if got := schedule.CheckGate(gates[0], objects); got.Blocks() == test.open {
			t.Errorf("gate %s on %q: got %q", gates[0].Name, test.objects, got.Message)
		}
	}
}
