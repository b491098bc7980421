// SPDX-License-Identifier: Apache-2.0

package admission_test

import (
	"testing"
	"testing/fstest"

	. "github.com/onsi/gomega"
	"sigs.k8s.io/yaml"

	"github.com/maesh-dev/ichor/config/bootstrap/crd"
	"github.com/maesh-dev/ichor/internal/cli/load/admission"
)

// Without an API server, the CLI checks objects against the CRDs itself. Each case gives a manifest and its findings,
// as a field path and a message. A message must tell how to fix the mistake, and never quote a value that may be
// secret.
func TestOfflineValidationExplainsSchemaViolations(t *testing.T) {
	t.Parallel()

	rules, err := admission.Load(crd.Bases())
	NewWithT(t).Expect(err).NotTo(HaveOccurred())

	const patch = "apiVersion: bootstrap.ichor.maesh.dev/v1alpha1\nkind: TalosConfigPatch\nmetadata: {name: p, namespace: default}\n"

	const config = "apiVersion: bootstrap.ichor.maesh.dev/v1alpha1\nkind: TalosClusterConfig\nmetadata: {name: c, namespace: default}\n"

	for name, tc := range map[string]struct {
		in   string
		want []admission.Finding
	}{
		"a valid patch": {
			patch + "spec: {clusterName: a, layer: Cluster, documents: [{kind: SysctlConfig, sysctlConfig: {params: {vm.swappiness: '1'}}}]}", nil,
		},
		"status is ignored": {
			config + "spec: {clusterName: a}\nstatus: {nonsense: 1}", nil,
		},
		"wrong case": {
			patch + "spec: {clustername: a, layer: Cluster, deletions: [{kind: Config}]}",
			[]admission.Finding{{Field: "spec.clustername", Message: "unknown field; did you mean clusterName?"}},
		},
		"missing character": {
			patch + "spec: {clusterName: a, layer: Cluster, deletion: [{kind: Config}]}",
			[]admission.Finding{
				{Field: "spec", Message: "at least one of documents and deletions must be set"},
				{Field: "spec.deletion", Message: "unknown field; did you mean deletions?"},
			},
		},
		"nothing similar is known": {
			patch + "spec: {clusterName: a, layer: Cluster, deletions: [{kind: Config, because: x}]}",
			[]admission.Finding{{Field: "spec.deletions[0].because", Message: "unknown field; valid fields: kind, name, path"}},
		},
		"an unknown key that may be a password": {
			patch + "spec: {clusterName: a, layer: Cluster, documents: [{kind: EnvironmentConfig, environmentConfig: {variables: {A: b}, hunter.2: x}}]}",
			[]admission.Finding{{
				Field: "spec.documents[0].environmentConfig", Message: "unknown field", Unnamed: "spec.documents[0].environmentConfig.hunter.2",
			}},
		},
		"a rule in CEL": {
			patch + "spec: {clusterName: a, layer: Role, deletions: [{kind: Config}]}",
			[]admission.Finding{{Field: "spec", Message: "role must be set with layer Role, and only then"}},
		},
		"an enum": {
			patch + "spec: {clusterName: a, layer: cluster, deletions: [{kind: Config}]}",
			[]admission.Finding{{Field: "spec.layer", Message: `"cluster" is not one of the supported values: "Cluster", "Role", "Pool", "Machine"`}},
		},
		"a pattern, without the value": {
			config + "spec: {clusterName: a, registries: [{host: ghcr.io, endpoints: [{url: 'https://user:hunter2@mirror'}]}]}",
			[]admission.Finding{{
				Field: "spec.registries[0].endpoints[0].url",
				Message: `must be a URL such as https://example.com/path, without a user (field description: url of the mirror, with scheme, for example "https://mirror.example.com/v2/docker.io". ` +
					"It must not contain credentials: use authSecretRef in the mirror host's own entry)",
			}},
		},
		"a list with keys": {
			config + "spec: {clusterName: a, registries: [{host: ghcr.io}, {host: ghcr.io}]}",
			[]admission.Finding{{Field: "spec.registries[1]", Message: "appears in the list more than once"}},
		},
		"number for a string": {
			patch + "spec: {clusterName: a, layer: Cluster, documents: [{kind: SysctlConfig, sysctlConfig: {params: {vm.swappiness: 1}}}]}",
			[]admission.Finding{{Field: "spec.documents[0].sysctlConfig.params.vm.swappiness", Message: "must be a string, not a number: put it in quotes"}},
		},
		"boolean for a string, reported once": {
			patch + "spec: {clusterName: a, layer: Cluster, documents: [{kind: HostnameConfig, hostnameConfig: {auto: off}}]}",
			[]admission.Finding{{
				Field:   "spec.documents[0].hostnameConfig.auto",
				Message: "must be a string, not a boolean: put it in quotes (YAML reads on, off, yes and no without quotes as booleans)",
			}},
		},
		"string for a list": {
			patch + "spec: {clusterName: a, layer: Cluster, documents: [{kind: KubeletConfig, kubeletConfig: {extraArgs: {v: '4'}}}]}",
			[]admission.Finding{{
				Field: "spec.documents[0].kubeletConfig.extraArgs.v", Message: "must be a list, not a string: wrap it in [...], even for a single item",
			}},
		},
		"string for a number": {
			patch + "spec: {clusterName: a, layer: Cluster, documents: [{kind: VLANConfig, vlanConfig: {name: v, vlanID: '4'}}]}",
			[]admission.Finding{{Field: "spec.documents[0].vlanConfig.vlanID", Message: "must be a whole number, not a string: remove any quotes"}},
		},
		"a list for an object": {
			patch + "spec: {clusterName: a, layer: Cluster, documents: [{kind: VLANConfig, vlanConfig: [a]}]}",
			[]admission.Finding{{Field: "spec.documents[0].vlanConfig", Message: "must be a map, not a list"}},
		},
		"a required field": {
			patch + "spec: {clusterName: a, deletions: [{kind: Config}]}",
			[]admission.Finding{{Field: "spec.layer", Message: "must be set"}},
		},
		"forbidden field, without the value": {
			patch + "spec: {clusterName: a, layer: Cluster, documents: [{kind: Config, config: {machine: {token: hunter2}}}]}",
			[]admission.Finding{{Field: "spec.documents[0].config.machine.token", Message: "cluster secret; it comes from the secrets bundle"}},
		},
		"invalid name": {
			"apiVersion: bootstrap.ichor.maesh.dev/v1alpha1\nkind: TalosClusterConfig\nmetadata: {name: My_Config, namespace: default}\nspec: {clusterName: a}",
			[]admission.Finding{{
				Field: "metadata.name",
				Message: "a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, '-' or '.', and must start and end " +
					"with an alphanumeric character (e.g. 'example.com', regex used for validation is " +
					`'[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*')`,
			}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)

			var object map[string]any
			g.Expect(yaml.Unmarshal([]byte(tc.in), &object)).To(Succeed())

			g.Expect(rules.Check(object)).To(Equal(tc.want))
		})
	}
}

// The rules cover the five kinds in the bootstrap provider's CRDs. Checking any other kind is an error, so that it
// cannot pass as valid.
func TestOfflineValidationHandlesOnlyIchorKinds(t *testing.T) {
	t.Parallel()
	g := NewWithT(t)

	rules, err := admission.Load(crd.Bases())
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(rules.Kinds()).To(HaveLen(5))

	_, err = rules.Check(map[string]any{"apiVersion": "v1", "kind": "Secret"})
	g.Expect(err).To(MatchError(ContainSubstring("no rules")))
}

func TestBrokenCRDFileIsNamedInTheError(t *testing.T) {
	t.Parallel()

	_, err := admission.Load(fstest.MapFS{"bad.yaml": {Data: []byte("kind: [")}})
	NewWithT(t).Expect(err).To(MatchError(ContainSubstring("bad.yaml")))
}
