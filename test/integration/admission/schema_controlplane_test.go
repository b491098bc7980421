// SPDX-License-Identifier: Apache-2.0

package admission_test

import (
	"bytes"
	"cmp"
	"encoding/json"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Each case submits a spec, which the CRD's schema must reject with an error that contains want, or accept if there is
// none. controlPlane adds fields to a minimal valid spec, and operations adds them to its nodeOperations.
//
// contract: replicas are odd, versions start with v, name templates have a random part, and maxSurge 0 requires three machines.
func TestSchemaRejectsInvalidControlPlanes(t *testing.T) {
	t.Parallel()

	const (
		surge    = "maxSurge 0 removes a machine before its replacement exists and needs at least 3 replicas"
		odd      = "replicas must be odd: etcd survives no more failures with an even number of members"
		template = "TalosControlPlaneTemplate"
	)

	rolling := func(replicas, surge string) string {
		return controlPlane(", replicas: " + replicas + ", rollout: {strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: " + surge + "}}}")
	}
	snapshot := func(more string) string { return operations("etcdSnapshot: {mode: BeforeUpgrade, " + more + "}") }

	cases := map[string]struct {
		// kind defaults to TalosControlPlane.
		kind, spec, want string
	}{
		"as little as there can be":                {spec: controlPlane("")},
		"three replicas":                           {spec: controlPlane(", replicas: 3")},
		"no replicas":                              {spec: controlPlane(", replicas: 0"), want: "spec.replicas: Invalid value: 0: a control plane has at least 1 replica; delete the Cluster to remove it"},
		"fewer than none":                          {spec: controlPlane(", replicas: -1"), want: "a control plane has at least 1 replica"},
		"two replicas":                             {spec: controlPlane(", replicas: 2"), want: odd},
		"four replicas":                            {spec: controlPlane(", replicas: 4"), want: odd},
		"no infrastructure":                        {spec: "{version: v1.36.1}", want: "spec.machineTemplate: Required value"},
		"no version":                               {spec: "{machineTemplate: {spec: {infrastructureRef: {apiGroup: a.b, kind: K, name: t}}}}", want: "spec.version: Required value"},
		"version without v":                        {spec: strings.Replace(controlPlane(""), "v1.36.1", "1.36.1", 1), want: "spec.version: Invalid value: \"1.36.1\": version must be a Kubernetes version with v, minor and patch, such as v1.36.1"},
		"version without a patch":                  {spec: strings.Replace(controlPlane(""), "v1.36.1", "v1.36", 1), want: "such as v1.36.1"},
		"version that floats":                      {spec: strings.Replace(controlPlane(""), "v1.36.1", "latest", 1), want: "such as v1.36.1"},
		"version before its release":               {spec: strings.Replace(controlPlane(""), "v1.36.1", "v1.37.0-rc.1", 1)},
		"no surge with three":                      {spec: rolling("3", "0")},
		"no surge with one":                        {spec: rolling("1", "0"), want: surge},
		"no surge with the default of one replica": {spec: controlPlane(", rollout: {strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 0}}}"), want: surge},
		"surge of one":                             {spec: rolling("1", "1")},
		"surge of two":                             {spec: rolling("3", "2"), want: "spec.rollout.strategy.rollingUpdate.maxSurge"},
		"surge of another type":                    {spec: controlPlane(", replicas: 3, rollout: {strategy: {type: OnDelete, rollingUpdate: {maxSurge: 1}}}"), want: "rollingUpdate is only for type RollingUpdate"},
		"surge of no type":                         {spec: controlPlane(", replicas: 3, rollout: {strategy: {rollingUpdate: {maxSurge: 1}}}"), want: "rollingUpdate is only for type RollingUpdate"},
		"fallback of the default type":             {spec: controlPlane(", rollout: {strategy: {inPlace: {fallback: Replace}}}")},
		"fallback of another type":                 {spec: controlPlane(", rollout: {strategy: {type: RollingUpdate, inPlace: {fallback: Replace}}}"), want: "inPlace is only for type InPlace"},
		"unknown strategy":                         {spec: controlPlane(", rollout: {strategy: {type: Recreate}}"), want: "RollingUpdate"},
		"rollout after a time":                     {spec: controlPlane(", rollout: {after: '2026-11-30T08:00:00Z'}")},
		"names without anything random":            {spec: controlPlane(", machineNaming: {template: '{{ .cluster.name }}-cp'}"), want: "template must contain {{ .random }}"},
		"names":                                    {spec: controlPlane(", machineNaming: {template: '{{ .cluster.name }}-cp-{{ .random }}'}")},
		"names without spaces":                     {spec: controlPlane(", machineNaming: {template: 'cp-{{.random}}'}")},
		"remediation":                              {spec: controlPlane(", remediation: {maxRetry: 3, retryPeriodSeconds: 600, minHealthyPeriodSeconds: 3600}")},
		"remediation less than never":              {spec: controlPlane(", remediation: {maxRetry: -1}"), want: "spec.remediation.maxRetry"},
		"config spec with a fault":                 {spec: controlPlane(", talosConfigSpec: {install: {disk: sda}}"), want: "spec.talosConfigSpec.install.disk"},
		"one worker at a time":                     {spec: operations("maxUnavailableWorkers: 1")},
		"a tenth of the workers":                   {spec: operations("maxUnavailableWorkers: 10%")},
		"no worker at a time":                      {spec: operations("maxUnavailableWorkers: 0"), want: "maxUnavailableWorkers must be at least 1, or a percentage from 1% to 100%"},
		"none in a hundred workers":                {spec: operations("maxUnavailableWorkers: 0%"), want: "maxUnavailableWorkers must be at least 1"},
		"workers by a word":                        {spec: operations("maxUnavailableWorkers: half"), want: "maxUnavailableWorkers must be at least 1"},
		"a window":                                 {spec: operations("windows: [{name: night, cron: '0 2 * * 6', durationMinutes: 120, timeZone: Europe/Berlin}]")},
		"a window that opens at no time":           {spec: operations("windows: [{name: night, cron: '0 2 * *  ', durationMinutes: 120}]"), want: "cron must have five fields"},
		"a window that never closes":               {spec: operations("windows: [{name: night, cron: '0 2 * * 6'}]"), want: "durationMinutes"},
		"the same window twice":                    {spec: operations("windows: [{name: a, cron: '0 2 * * 6', durationMinutes: 1}, {name: a, cron: '0 2 * * 6', durationMinutes: 1}]"), want: "Duplicate"},
		"a gate":                                   {spec: operations("gates: [{name: backup, object: {apiVersion: v1, kind: ConfigMap, namespace: a, name: b}, expression: 'object.data.done == \"yes\"', message: no backup}]")},
		"a gate without a message":                 {spec: operations("gates: [{name: backup, object: {apiVersion: v1, kind: ConfigMap, name: b}, expression: 'true'}]"), want: "message: Required value"},
		"a pool that replaces":                     {spec: operations("pools: [{name: gpu, machineSelector: {matchLabels: {pool: gpu}}, strategy: Replace}]")},
		"a pool with settings of its own":          {spec: operations("pools: [{name: gpu, machineSelector: {matchLabels: {pool: gpu}}, mode: PlanOnly, maxUnavailableWorkers: 20%, windows: [{name: night, cron: '0 2 * * 6', durationMinutes: 60}], drain: {timeoutSeconds: 60}, readyTimeoutSeconds: 600, configChanges: Report}]")},
		"a pool of which no worker may be away":    {spec: operations("pools: [{name: gpu, machineSelector: {matchLabels: {pool: gpu}}, maxUnavailableWorkers: 0}]"), want: "maxUnavailableWorkers must be at least 1"},
		"a pool with a number of workers":          {spec: operations("pools: [{name: a, machineSelector: {}, maxUnavailableWorkers: 200}]")},
		"a pool with a quoted number":              {spec: operations("pools: [{name: a, machineSelector: {}, maxUnavailableWorkers: '2'}]"), want: "pools[0].maxUnavailableWorkers"},
		"a pool with a percentage of zero":         {spec: operations("pools: [{name: a, machineSelector: {}, maxUnavailableWorkers: 0%}]"), want: "pools[0].maxUnavailableWorkers"},
		"a pool with a percentage above 100":       {spec: operations("pools: [{name: a, machineSelector: {}, maxUnavailableWorkers: 101%}]"), want: "pools[0].maxUnavailableWorkers"},
		"an order of pools":                        {spec: operations("order: {pools: [b, a]}, pools: [{name: a, machineSelector: {}}, {name: b, machineSelector: {}}]")},
		"an order with an unknown pool":            {spec: operations("order: {pools: [a, gpu]}, pools: [{name: a, machineSelector: {}}]"), want: "order.pools names a pool that is not in pools: add it there, or take it out of order.pools"},
		"an order without pools":                   {spec: operations("order: {pools: [a]}"), want: "order.pools names a pool that is not in pools"},
		"an order with a pool twice":               {spec: operations("order: {pools: [a, a]}, pools: [{name: a, machineSelector: {}}]"), want: "Duplicate"},
		"an unknown mode":                          {spec: operations("mode: Manual"), want: "PlanOnly"},
		"a snapshot to nowhere":                    {spec: operations("etcdSnapshot: {mode: BeforeUpgrade}"), want: "mode BeforeUpgrade needs exactly one of directory and s3"},
		"a snapshot to two places":                 {spec: snapshot("directory: /backup, s3: {endpoint: 'https://s3', bucket: bkt, credentialsSecretRef: {name: s}}"), want: "mode BeforeUpgrade needs exactly one of directory and s3"},
		"a snapshot to a directory":                {spec: snapshot("directory: /backup")},
		"a snapshot to a relative directory":       {spec: snapshot("directory: ../backup"), want: "directory must be an absolute path"},
		"a snapshot to a bucket":                   {spec: snapshot("s3: {endpoint: 'https://s3.example.com', bucket: bkt, credentialsSecretRef: {name: s}}")},
		"a snapshot with credentials in the URL":   {spec: snapshot("s3: {endpoint: 'https://u:p@s3.example.com', bucket: bkt, credentialsSecretRef: {name: s}}"), want: "spec.nodeOperations.etcdSnapshot.s3.endpoint"},
		"a snapshot without credentials":           {spec: snapshot("s3: {endpoint: 'https://s3.example.com', bucket: bkt}"), want: "credentialsSecretRef: Required value"},
		"a template of nothing":                    {kind: template, spec: "{}", want: "spec.template: Required value"},
		"a template":                               {kind: template, spec: "{template: {spec: {talosConfigSpec: {hostname: {source: MachineName}}, rollout: {strategy: {type: RollingUpdate}}, machineTemplate: {spec: {deletion: {nodeDrainTimeoutSeconds: 60}}}}}}"},
		"a template without anything in its spec":  {kind: template, spec: "{template: {spec: {}}}"},
		"a template with an order of no pools":     {kind: template, spec: "{template: {spec: {nodeOperations: {order: {pools: [a]}}}}}", want: "order.pools names a pool that is not in pools"},
		"a template with a surge of another type":  {kind: template, spec: "{template: {spec: {rollout: {strategy: {type: OnDelete, rollingUpdate: {maxSurge: 1}}}}}}", want: "rollingUpdate is only for type RollingUpdate"},
		"a template with a name that is no random": {kind: template, spec: "{template: {spec: {machineNaming: {template: cp}}}}", want: "template must contain {{ .random }}"},
	}

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			expectSchemaVerdict(t, cmp.Or(tc.kind, "TalosControlPlane"), tc.spec, tc.want)
		})
	}
}

// contract: a template has none of the fields that the topology controller sets.
func TestTemplateRejectsFieldsThatTheTopologyControllerSets(t *testing.T) {
	t.Parallel()

	for _, field := range []string{"replicas: 3", "version: v1.36.1", "machineTemplate: {spec: {infrastructureRef: {apiGroup: a.b, kind: K, name: n}}}"} {
		t.Run(field, func(t *testing.T) {
			spec := "{template: {spec: {" + field + "}}}"

			err := admin.Create(t.Context(), object("TalosControlPlaneTemplate", "topology", spec), client.FieldValidation("Strict"), client.DryRunAll)
			NewWithT(t).Expect(err).To(MatchError(ContainSubstring("unknown field")), field)
		})
	}
}

// The rules for replicas must also hold for the scale subresource, which kubectl scale and autoscalers use.
//
// contract: the scale subresource has the selector, and enforces the rules for replicas.
func TestScaleSubresourceEnforcesReplicaRules(t *testing.T) {
	t.Parallel()

	scaled := object("TalosControlPlane", "scaled", controlPlane(", replicas: 3, rollout: {strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 0}}}"))
	scaled.SetAnnotations(map[string]string{clusterv1.PausedAnnotation: ""})
	create(t, scaled)

	cases := map[int32]string{5: "", 4: "replicas must be odd", 0: "at least 1 replica", 1: "needs at least 3 replicas"}

	for replicas, want := range cases {
		scale := &unstructured.Unstructured{Object: map[string]any{
			"apiVersion": "autoscaling/v1", "kind": "Scale", "spec": map[string]any{"replicas": int64(replicas)},
		}}
		err := admin.SubResource("scale").Update(t.Context(), scaled.DeepCopy(), client.WithSubResourceBody(scale), client.DryRunAll)

		expectVerdict(NewWithT(t), err, want)
	}

	status := mergePatch("{status: {replicas: 0, selector: a=b}}")
	NewWithT(t).Expect(admin.Status().Patch(t.Context(), scaled, status)).To(Succeed())

	scale := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "autoscaling/v1", "kind": "Scale"}}
	NewWithT(t).Expect(admin.SubResource("scale").Get(t.Context(), scaled.DeepCopy(), scale)).To(Succeed())

	NewWithT(t).Expect(scale.Object["spec"]).To(HaveKeyWithValue("replicas", int64(3)))
	NewWithT(t).Expect(scale.Object["status"]).To(HaveKeyWithValue("selector", "a=b"))

	// A status counter must be present even when it is zero, because Cluster API reads zero values too.
	NewWithT(t).Expect(scaled.Object["status"]).To(HaveKeyWithValue("replicas", int64(0)))
}

// Users and their scripts expect kubectl get to print the same columns as for Cluster API's own control planes.
func TestPrinterColumnsMatchClusterAPI(t *testing.T) {
	t.Parallel()

	crd := &apiextensionsv1.CustomResourceDefinition{}
	NewWithT(t).Expect(admin.Get(t.Context(), client.ObjectKey{Name: "taloscontrolplanes.controlplane.ichor.maesh.dev"}, crd)).To(Succeed())

	var got []string
	for _, column := range crd.Spec.Versions[0].AdditionalPrinterColumns {
		if column.Priority == 0 {
			got = append(got, column.Name+" "+column.Type)
		}
	}

	want := "Cluster string, Available string, Desired integer, Current integer, Ready integer, Available integer, Up-to-date integer, Version string, Plan string, " +
		"Talos string, Progress string, Age date"
	NewWithT(t).Expect(strings.Join(got, ", ")).To(Equal(want))
}

// contract: the specs of the control plane CRDs have no defaults.
func TestControlPlaneCRDsHaveNoDefaults(t *testing.T) {
	t.Parallel()

	for _, name := range []string{"taloscontrolplanes", "taloscontrolplanetemplates"} {
		t.Run(name, func(t *testing.T) {
			crd := &apiextensionsv1.CustomResourceDefinition{}
			NewWithT(t).Expect(admin.Get(t.Context(), client.ObjectKey{Name: name + ".controlplane.ichor.maesh.dev"}, crd)).To(Succeed())

			// The topology controller compares dry runs, so a default in a spec would cause a rollout.
			data, err := json.Marshal(crd.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["spec"])
			NewWithT(t).Expect(err).NotTo(HaveOccurred())

			// Ignore the empty default that a Secret reference's name has: the name is required, so that default never applies.
			data = bytes.ReplaceAll(data, []byte(`"default":""`), nil)

			if found := strings.Index(string(data), `"default":`); found >= 0 {
				t.Errorf("%s: the spec has a default: %s", name, data[max(0, found-100):found+50])
			}
		})
	}
}
