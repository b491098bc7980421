// SPDX-License-Identifier: Apache-2.0

package records_test

import (
	"testing"

	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/maesh-dev/ichor/internal/core/records"
)

// When a user's manifest replaces a stored object, Keep carries over the state that Ichor and Cluster API recorded on
// it, unless the manifest sets its own value. What the user had set, including requests in Ichor's annotations, is
// dropped if the manifest omits it.
func TestReplacementKeepsIchorsRecordsAndNothingOfTheUser(t *testing.T) {
	for name, test := range map[string]struct{ kind, stored, manifest, want string }{
		"a control plane stays activated, and keeps its owner": {
			kind: "TalosControlPlane",
			stored: `metadata: {finalizers: [controlplane.ichor.maesh.dev/taloscontrolplane, example.com/other], ownerReferences: [{apiVersion: a, kind: Cluster, name: c, uid: u}],
				labels: {cluster.x-k8s.io/cluster-name: c, team: a},
				annotations: {controlplane.ichor.maesh.dev/node-operations: Enabled, controlplane.ichor.maesh.dev/served-elsewhere: "a:1", note: old}}`,
			manifest: `metadata: {annotations: {reviewed: "yes"}}`,
			want: `metadata: {finalizers: [controlplane.ichor.maesh.dev/taloscontrolplane], ownerReferences: [{apiVersion: a, kind: Cluster, name: c, uid: u}],
				labels: {cluster.x-k8s.io/cluster-name: c},
				annotations: {controlplane.ichor.maesh.dev/node-operations: Enabled, controlplane.ichor.maesh.dev/served-elsewhere: "a:1", reviewed: "yes"}}`,
		},
		"a value of the manifest wins": {
			kind:     "TalosControlPlane",
			stored:   `metadata: {annotations: {controlplane.ichor.maesh.dev/node-operations: Enabled}}`,
			manifest: `metadata: {annotations: {controlplane.ichor.maesh.dev/node-operations: Disabled}}`,
			want:     `metadata: {annotations: {controlplane.ichor.maesh.dev/node-operations: Disabled}}`,
		},
		"a request is withdrawn": {
			kind: "Machine",
			stored: `metadata: {labels: {ichor.maesh.dev/lock: ""},
				annotations: {bootstrap.ichor.maesh.dev/accept-data-loss: pv, values.ichor.maesh.dev/rack: a, cluster.x-k8s.io/skip-remediation: ""}}`,
			manifest: `metadata: {name: m}`,
			want:     `metadata: {name: m}`,
		},
		"a Machine keeps its hooks, its host and its operation": {
			kind: "Machine",
			stored: `metadata: {finalizers: [machine.cluster.x-k8s.io], labels: {infrastructure.ichor.maesh.dev/host: h},
				annotations: {pre-drain.delete.hook.machine.cluster.x-k8s.io/ichor-storage: "", pre-drain.delete.hook.machine.cluster.x-k8s.io/other: "",
				controlplane.ichor.maesh.dev/operation: "{}", cluster.x-k8s.io/skip-remediation: ""}}`,
			manifest: `metadata: {}`,
			want: `metadata: {finalizers: [machine.cluster.x-k8s.io], labels: {infrastructure.ichor.maesh.dev/host: h},
				annotations: {pre-drain.delete.hook.machine.cluster.x-k8s.io/ichor-storage: "",
				controlplane.ichor.maesh.dev/operation: "{}", cluster.x-k8s.io/skip-remediation: ""}}`,
		},
		"a Cluster that another manager holds stays paused": {
			kind:     "Cluster",
			stored:   `metadata: {annotations: {controlplane.ichor.maesh.dev/held-elsewhere: x}}, spec: {paused: true, infrastructureRef: {kind: TalosHostCluster}}`,
			manifest: `metadata: {}, spec: {clusterNetwork: {}}`,
			want: `metadata: {annotations: {controlplane.ichor.maesh.dev/held-elsewhere: x}},
				spec: {clusterNetwork: {}, paused: true, infrastructureRef: {kind: TalosHostCluster}}`,
		},
		"the user's own pause ends": {
			kind:     "Cluster",
			stored:   `metadata: {}, spec: {paused: true}`,
			manifest: `metadata: {}, spec: {}`,
			want:     `metadata: {}, spec: {}`,
		},
		"a Machine keeps the identity of its node": {
			kind:     "Machine",
			stored:   `metadata: {}, spec: {providerID: p, version: v1, bootstrap: {dataSecretName: s}}`,
			manifest: `metadata: {}, spec: {bootstrap: {configRef: {name: c}}}`,
			want:     `metadata: {}, spec: {providerID: p, bootstrap: {configRef: {name: c}, dataSecretName: s}}`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			parse := func(fields string) *unstructured.Unstructured {
				object := &unstructured.Unstructured{}
				g.Expect(yaml.Unmarshal([]byte("{apiVersion: v1, kind: "+test.kind+", "+fields+"}"), object)).To(Succeed())

				return object
			}

			replacement := parse(test.manifest)
			records.Keep(parse(test.stored), replacement)
			g.Expect(replacement.Object).To(Equal(parse(test.want).Object))
		})
	}
}
