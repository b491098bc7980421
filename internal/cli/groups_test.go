// SPDX-License-Identifier: Apache-2.0

package cli

import "testing"

// An object of one of Ichor's kinds with a wrong API group, such as the misspelled "mesh", would otherwise be silently
// ignored. Every offline command must reject it and name the right group. A kind that Sidero's provider really has gets
// only a warning. extra is added to a valid cluster.
func TestOwnKindInAnotherAPIGroupIsRejected(t *testing.T) {
	const (
		patch     = "{apiVersion: bootstrap.ichor.mesh.dev/v1alpha1, kind: TalosConfigPatch, metadata: {name: more}, spec: {clusterName: lab, layer: Cluster}}"
		sidero    = "{apiVersion: bootstrap.cluster.x-k8s.io/v1alpha3, kind: TalosConfigTemplate, metadata: {name: old}, spec: {template: {spec: {generateType: worker}}}}"
		bootstrap = "apiVersion: is .*use bootstrap.ichor.maesh.dev/v1alpha1"
	)

	object := func(apiVersion, kind string) string {
		return "{apiVersion: " + apiVersion + ", kind: " + kind + ", metadata: {name: more}}"
	}

	cases := map[string]capiCase{
		"in Sidero's group":  {command: "validate", extra: object("bootstrap.cluster.x-k8s.io/v1alpha3", "TalosStorage"), exit: 1, want: bootstrap},
		"in another of ours": {command: "validate", extra: object("infrastructure.ichor.maesh.dev/v1alpha1", "TalosStorage"), exit: 1, want: bootstrap},
		"without a group":    {command: "validate", extra: object("v1alpha1", "TalosHostCluster"), exit: 1, want: "use infrastructure.ichor.maesh.dev/v1alpha1"},
		"another version":    {command: "validate", extra: object("infrastructure.ichor.maesh.dev/v1", "TalosHost"), exit: 1, want: "has no kind TalosHost in v1;"},
		"a list":             {command: "validate", extra: object("ichor.maesh.dev/v1alpha1", "TalosConfigPatchList"), exit: 1, want: bootstrap},
		"a reference": {
			command: "validate", before: pairs("apiGroup: bootstrap.ichor.maesh.dev", "apiGroup: bootstrap.ichor.dev"), exit: 1,
			want: "configRef.apiGroup: is bootstrap.ichor.dev.*use the API group bootstrap.ichor.maesh.dev",
		},
		"Sidero's own kind": {command: "validate", extra: sidero, want: "warning: .*belongs to another provider"},
		"convert":           {command: "convert", extra: sidero + "\n---\n" + patch, exit: 1, want: bootstrap},
		"diff":              {extra: patch, exit: 1, want: bootstrap},
	}

	for _, command := range []string{"validate", "render --machine workers", "explain --machine workers", "images", "modernize"} {
		cases[command] = capiCase{command: command, extra: patch, exit: 1, want: bootstrap}
	}

	runCAPICases(t, textOf(t, "testdata/capi/plain.yaml"), cases)
}
