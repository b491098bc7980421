// SPDX-License-Identifier: Apache-2.0

package templates_test

import (
	"slices"
	"testing"

	. "github.com/onsi/gomega"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/json"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	utilyaml "sigs.k8s.io/cluster-api/util/yaml"

	"github.com/maesh-dev/ichor/internal/cli/load/topology"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// classes maps the template of a Cluster to its class.
var classes = map[string]string{
	"cluster-template-hosts-topology.yaml":   "clusterclass-ichor-hosts.yaml",
	"cluster-template-proxmox-topology.yaml": "clusterclass-ichor-proxmox.yaml",
	"sim/cluster-template-topology.yaml":     "sim/clusterclass-ichor.yaml",
}

// In each shipped ClusterClass, these variables must reach the control plane's nodeOperations and change nothing else,
// so that Cluster API has no reason to replace a Machine. expand computes a topology's objects, and takeNodeOperations
// removes that field from them and returns it.
func TestOperationVariablesChangeOnlyNodeOperations(t *testing.T) {
	const (
		windows = `"windows": [{"name": "saturday", "cron": "0 4 * * 6", "durationMinutes": 240, "timeZone": "Europe/Berlin"}]`
		bucket  = `"etcdSnapshot": {"mode": "Scheduled", "schedule": "0 */6 * * *", "retention": 3, "s3": {"endpoint": "https://s3.example.com",
			"bucket": "etcd", "region": "eu", "prefix": "a", "credentialsSecretRef": {"name": "s3"}}}`
		after = `"after": {"clusterSelector": {"matchLabels": {"stage": "staging"}}, "healthyMinutes": 1440, "namespaces": ["staging"]}`
		gates = `"gates": [{"name": "db", "object": {"apiVersion": "v1", "kind": "Pod", "namespace": "db", "selector": {"matchLabels": {"a": "b"}}},
			"expression": "object.status.phase == 'Running'", "message": "down", "deletions": "Hold"}]`
	)

	for template := range classes {
		t.Run(template, func(t *testing.T) {
			g := NewWithT(t)
			plain := expand(t, template, `{}`)
			g.Expect(plain.Errors).To(BeEmpty())
			g.Expect(takeNodeOperations(t, plain)).To(MatchJSON(`null`), template)

			for _, variables := range []string{
				`{"mode": "PlanOnly"}`, `{"maxUnavailableWorkers": 2}`, `{` + windows + `}`, `{` + bucket + `}`,
				`{` + after + `}`, `{` + gates + `}`, `{"upgradePath": {"mode": "Stepwise", "talosVersions": ["v1.13.9"]}}`,
				`{"mode": "Automatic", "maxUnavailableWorkers": "25%", "etcdSnapshot": {"mode": "BeforeUpgrade", "directory": "/snapshots"}, ` + windows + `}`,
			} {
				changed := expand(t, template, variables)
				g.Expect(changed.Errors).To(BeEmpty())
				g.Expect(takeNodeOperations(t, changed)).To(MatchJSON(variables), template)
				g.Expect(changed.Objects).To(ConsistOf(plain.Objects), template)
			}
		})
	}
}

func TestInvalidOperationVariablesAreRejectedWithTheCluster(t *testing.T) {
	for template := range classes {
		t.Run(template, func(t *testing.T) {
			for _, variables := range []string{
				`{"mode": "Paused"}`, `{"maxUnavailableWorkers": 0}`, `{"maxUnavailableWorkers": ""}`, `{"etcdSnapshot": {}}`,
				`{"after": {"clusterSelector": {}}}`, `{"gates": [{"name": "db"}]}`,
				`{"windows": [{"name": "saturday", "cron": "4 * * 6", "durationMinutes": 60}]}`,
				`{"windows": [{"name": "saturday", "cron": "0 4 * * 6", "durationMinutes": 60, "timezone": "UTC"}]}`,
			} {
				NewWithT(t).Expect(expand(t, template, variables).Errors.ToAggregate()).To(MatchError(ContainSubstring("spec.topology.variables")), "%s: %s", template, variables)
			}
		})
	}
}

// expand runs Cluster API's topology code on a template, with more variables from a JSON object.
func expand(t *testing.T, template, variables string) topology.Result {
	t.Helper()

	objects, err := utilyaml.ToUnstructured(generate(t, read(t, folder+template)+"\n---\n"+read(t, folder+classes[template]), "v1.14.7"))
	check.NoError(t, err)

	find := func(kind, name string) *unstructured.Unstructured {
		found := objects[slices.IndexFunc(objects, func(o unstructured.Unstructured) bool { return o.GetKind() == kind && o.GetName() == name })].DeepCopy()
		found.SetNamespace("default")

		return found
	}

	cluster := &clusterv1.Cluster{}
	class := &clusterv1.ClusterClass{}
	check.NoError(t, runtime.DefaultUnstructuredConverter.FromUnstructured(find("Cluster", "c").Object, cluster))
	check.NoError(t, runtime.DefaultUnstructuredConverter.FromUnstructured(find("ClusterClass", cluster.Spec.Topology.ClassRef.Name).Object, class))

	var values map[string]apiextensionsv1.JSON

	check.NoError(t, json.Unmarshal([]byte(variables), &values))

	for name, value := range values {
		cluster.Spec.Topology.Variables = append(cluster.Spec.Topology.Variables, clusterv1.ClusterVariable{Name: name, Value: value})
	}

	return topology.Expand(cluster, class, func(ref clusterv1.ClusterClassTemplateReference) *unstructured.Unstructured {
		return find(ref.Kind, ref.Name)
	})
}

// takeNodeOperations removes that field from the control plane, and returns it as JSON.
func takeNodeOperations(t *testing.T, result topology.Result) []byte {
	t.Helper()

	tcp := result.Objects[slices.IndexFunc(result.Objects, func(o *unstructured.Unstructured) bool { return o.GetKind() == "TalosControlPlane" })]
	field, _, _ := unstructured.NestedFieldNoCopy(tcp.Object, "spec", "nodeOperations")
	unstructured.RemoveNestedField(tcp.Object, "spec", "nodeOperations")

	encoded, err := json.Marshal(field)
	check.NoError(t, err)

	return encoded
}
