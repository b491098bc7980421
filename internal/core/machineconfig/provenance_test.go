// SPDX-License-Identifier: Apache-2.0

package machineconfig_test

import (
	"testing"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// explained is a config value with its source, as the explain command shows it.
type explained struct {
	Value, SetBy string
	Covered      []string
}

func explain(t *testing.T, config machineconfig.Config, document, path string) explained {
	t.Helper()

	for _, leaf := range config.Provenance.Leaves {
		if leaf.Document != document || leaf.Path != path {
			continue
		}

		got := explained{Value: leaf.Value.String(), SetBy: leaf.SetBy.String()}
		for _, setting := range leaf.Covered {
			got.Covered = append(got.Covered, setting.Source.String()+" = "+setting.Value.String())
		}

		return got
	}

	t.Fatalf("%s has no leaf %s", document, path)

	return explained{}
}

func layered(t *testing.T, in *machineconfig.Input) {
	t.Helper()

	withStorage(in)

	in.Patches = []*machineconfig.Patch{
		patch(t, "metadata: {name: z-cluster}\nspec: {layer: Cluster, clusterSelector: {matchLabels: {site: lab}}, documents: [{kind: SysctlConfig, sysctlConfig: {params: {vm.swappiness: '1', vm.max_map_count: '1'}}}]}"),
		patch(t, "metadata: {name: a-early}\nspec: {layer: Cluster, priority: -1, clusterName: c1, documents: [{kind: SysctlConfig, sysctlConfig: {params: {vm.max_map_count: '0'}}}]}"),
		patch(t, "metadata: {name: other-cluster}\nspec: {layer: Machine, clusterName: c2, documents: [{kind: SysctlConfig, sysctlConfig: {params: {vm.max_map_count: '666'}}}]}"),
		patch(t, "metadata: {name: control-planes}\nspec: {layer: Role, role: ControlPlane, clusterName: c1, documents: [{kind: SysctlConfig, sysctlConfig: {params: {vm.max_map_count: '666'}}}]}"),
		patch(t, "metadata: {name: workers}\nspec: {layer: Role, role: Worker, clusterName: c1, documents: [{kind: SysctlConfig, sysctlConfig: {params: {vm.max_map_count: '2'}}}]}"),
		patch(t, "metadata: {name: referenced}\nspec: {layer: Machine, documents: [{kind: SysctlConfig, sysctlConfig: {params: {vm.max_map_count: '4'}}}]}"),
		patch(t, "metadata: {name: pool}\nspec: {layer: Pool, clusterName: c1, machineSelector: {matchLabels: {pool: storage}}, documents: [{kind: SysctlConfig, sysctlConfig: {params: {vm.max_map_count: '3'}}}, {kind: UserVolumeConfig, userVolumeConfig: {name: longhorn, provisioning: {maxSize: 75%}}}]}"),
		patch(t, "metadata: {name: same}\nspec: {layer: Machine, clusterName: c1, documents: [{kind: SysctlConfig, sysctlConfig: {params: {vm.swappiness: '1'}}}], deletions: [{kind: NetworkRuleConfig, name: none}]}"),
	}
	in.TalosConfig.Spec.PatchRefs = []bootstrapv1.PatchReference{{Name: "referenced"}}
	in.Provenance = true
}

// Provenance names the source that set each value (SetBy), the sources that it overrode, latest first (Covered), and
// the patch entries that changed nothing (Ineffective). layered adds patches in several layers that set the same
// fields.
func TestProvenanceNamesTheSourceOfEachValue(t *testing.T) {
	t.Parallel()

	in := input(t, "v1.14", asWorker)
	layered(t, &in)

	config := mustRender(t, in)

	want := explained{
		Value: "4",
		SetBy: "Pool layer: TalosConfigPatch referenced spec.documents[0]",
		Covered: []string{
			"Pool layer: TalosConfigPatch pool spec.documents[0] = 3",
			"Role layer: TalosConfigPatch workers spec.documents[0] = 2",
			"Cluster layer: TalosConfigPatch z-cluster spec.documents[0] = 1",
			"Cluster layer: TalosConfigPatch a-early spec.documents[0] = 0",
		},
	}
	check.Equal(t, want, explain(t, config, "SysctlConfig", "/params/vm.max_map_count"))

	want = explained{
		Value:   "75%",
		SetBy:   "Pool layer: TalosConfigPatch pool spec.documents[1]",
		Covered: []string{"System layer: TalosStorage longhorn = 100%"},
	}
	check.Equal(t, want, explain(t, config, "UserVolumeConfig/longhorn", "/provisioning/maxSize"))

	want = explained{Value: `disk.transport == "nvme" && !system_disk`, SetBy: "System layer: TalosStorage longhorn"}
	check.Equal(t, want, explain(t, config, "UserVolumeConfig/longhorn", "/provisioning/diskSelector/match"))

	wantIneffective := []machineconfig.Source{
		{Layer: machineconfig.LayerMachine, Kind: machineconfig.KindTalosConfigPatch, Name: "same", Path: "spec.documents[0]"},
		{Layer: machineconfig.LayerMachine, Kind: machineconfig.KindTalosConfigPatch, Name: "same", Path: "spec.deletions[0]"},
	}
	check.Equal(t, wantIneffective, config.Provenance.Ineffective)
}

// Provenance traces a value that no patch sets to the Machine, the Cluster, the secrets bundle or Talos' defaults. For
// each contract, the cases map a document and a pointer to the expected source.
func TestBaseConfigValuesHaveARecordedSource(t *testing.T) {
	t.Parallel()

	const bundle = "Base layer: Secret c1-talos"

	cases := map[string]map[[2]string]string{
		"v1.13": {
			{"Config", "/machine/type"}:                  "Base layer: Machine cp1 metadata.labels",
			{"Config", "/machine/token"}:                 bundle,
			{"Config", "/machine/kubelet/image"}:         "Base layer: Machine cp1 spec.version",
			{"Config", "/cluster/ca/key"}:                bundle,
			{"Config", "/cluster/controlPlane/endpoint"}: "Base layer: Cluster c1 spec.controlPlaneEndpoint",
			{"Config", "/cluster/network/podSubnets/0"}:  "Base layer: Cluster c1 spec.clusterNetwork",
			{"Config", "/debug"}:                         "Base layer: Talos v1.13 defaults",
		},
		"v1.14": {
			{"KubeAPIServerConfig", "/image"}:             "Base layer: Machine cp1 spec.version",
			{"KubeClusterConfig", "/clusterName"}:         "Base layer: Cluster c1 metadata.name",
			{"DiscoveryIdentityConfig", "/clusterSecret"}: bundle,
			{"KubeletConfig", "/kind"}:                    "Base layer: Talos v1.14 defaults",
			{"FilesystemTrimConfig", "/interval"}:         "Base layer: Talos v1.14 defaults",
		},
	}

	for contract, leaves := range cases {
		t.Run(contract, func(t *testing.T) {
			in := input(t, contract, asControlPlane)
			in.Provenance = true

			config := mustRender(t, in)

			for at, want := range leaves {
				check.EqualIn(t, contract+" "+at[0]+" "+at[1], want, explain(t, config, at[0], at[1]).SetBy)
			}
		})
	}
}

// With every config contract, each value has a recorded source, and recording sources does not change the config.
func TestEveryConfigValueHasARecordedSource(t *testing.T) {
	t.Parallel()

	for _, contract := range version.Supported() {
		in := input(t, contract.String(), asControlPlane)
		withInstall(&in)
		withRegistries(t, &in)
		withStorage(&in)

		without := mustRender(t, in)

		in.Provenance = true

		with := mustRender(t, in)

		check.EqualIn(t, contract.String(), string(without.Bytes), string(with.Bytes))

		if len(with.Provenance.Leaves) < 50 {
			t.Errorf("%s: only %d leaves", contract, len(with.Provenance.Leaves))
		}

		for _, leaf := range with.Provenance.Leaves {
			if leaf.SetBy.Kind == "" || leaf.SetBy.Name == "" || leaf.SetBy.Layer == "" {
				t.Errorf("%s: %s %s has no source: %+v", contract, leaf.Document, leaf.Path, leaf.SetBy)
			}
		}
	}
}
