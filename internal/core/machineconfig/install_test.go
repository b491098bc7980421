// SPDX-License-Identifier: Apache-2.0

package machineconfig_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/siderolabs/talos/pkg/machinery/config/types/runtime"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// vanilla is the Image Factory's schematic without any extension.
const vanilla = "376567988ad370138ad8b2698212367b8edcb69b5fd68c80be1f2ec7d603b4ba"

// The installer image is built from the cluster's Talos settings, as registry/platform-installer/schematic:version. The
// first Talos pool that selects the machine overrides the fields that it sets, and an image in the TalosConfig
// overrides everything. pool takes a name and the value of the label to select. vanilla is the ID of the empty
// schematic, and schematic("a") is a made-up ID.
func TestInstallerImageFollowsClusterAndPoolSettings(t *testing.T) {
	t.Parallel()

	metal := bootstrapv1.InstallerSpec{Platform: "metal"}
	pool := func(name, label string) bootstrapv1.TalosPool {
		return bootstrapv1.TalosPool{Name: name, MachineSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"pool": label}}}
	}
	with := func(pool bootstrapv1.TalosPool, change func(*bootstrapv1.TalosPool)) bootstrapv1.TalosPool {
		change(&pool)

		return pool
	}

	// In all cases, the machine has the label pool=storage.
	cases := map[string]struct {
		talos bootstrapv1.TalosSpec
		image string
		want  string
	}{
		"version and platform": {
			talos: bootstrapv1.TalosSpec{Version: "v1.13.4", Installer: metal},
			want:  "factory.talos.dev/metal-installer/" + vanilla + ":v1.13.4",
		},
		"own registry, platform, secure boot and schematic": {
			talos: bootstrapv1.TalosSpec{
				Version: "v1.13.4", SchematicID: schematic("a"),
				Installer: bootstrapv1.InstallerSpec{Registry: "r.example:5000/f", Platform: "vmware", SecureBoot: bootstrapv1.Enabled},
			},
			want: "r.example:5000/f/vmware-installer-secureboot/" + schematic("a") + ":v1.13.4",
		},
		"secure boot disabled": {
			talos: bootstrapv1.TalosSpec{Version: "v1.13.4", Installer: bootstrapv1.InstallerSpec{Platform: "metal", SecureBoot: bootstrapv1.Disabled}},
			want:  "factory.talos.dev/metal-installer/" + vanilla + ":v1.13.4",
		},
		"explicit image": {
			talos: bootstrapv1.TalosSpec{
				Version: "v1.13.4", SchematicID: schematic("a"), Installer: metal,
				Pools: []bootstrapv1.TalosPool{with(pool("p", "storage"), func(p *bootstrapv1.TalosPool) { p.SchematicID = schematic("b") })},
			},
			image: "r.example/own:v1", want: "r.example/own:v1",
		},
		"pool that does not match": {
			talos: bootstrapv1.TalosSpec{
				Version: "v1.13.4", Installer: metal,
				Pools: []bootstrapv1.TalosPool{with(pool("gpu", "gpu"), func(p *bootstrapv1.TalosPool) { p.SchematicID = schematic("b") })},
			},
			want: "factory.talos.dev/metal-installer/" + vanilla + ":v1.13.4",
		},
		"pool sets one thing, the cluster the rest": {
			talos: bootstrapv1.TalosSpec{
				Version: "v1.13.4", SchematicID: schematic("a"), Installer: metal,
				Pools: []bootstrapv1.TalosPool{with(pool("p", "storage"), func(p *bootstrapv1.TalosPool) { p.Version = "v1.13.6" })},
			},
			want: "factory.talos.dev/metal-installer/" + schematic("a") + ":v1.13.6",
		},
		"pool sets everything": {
			talos: bootstrapv1.TalosSpec{
				Version: "v1.13.4", SchematicID: schematic("a"), Installer: bootstrapv1.InstallerSpec{Platform: "metal", SecureBoot: bootstrapv1.Enabled},
				Pools: []bootstrapv1.TalosPool{with(pool("p", "storage"), func(p *bootstrapv1.TalosPool) {
					p.Version = "v1.13.6"
					p.SchematicID = schematic("b")
					p.Installer = bootstrapv1.InstallerSpec{Registry: "r.example", Platform: "nocloud", SecureBoot: bootstrapv1.Disabled}
				})},
			},
			want: "r.example/nocloud-installer/" + schematic("b") + ":v1.13.6",
		},
		"the first pool that matches wins, whole": {
			talos: bootstrapv1.TalosSpec{
				Version: "v1.13.4", SchematicID: schematic("a"), Installer: metal,
				Pools: []bootstrapv1.TalosPool{
					with(pool("gpu", "gpu"), func(p *bootstrapv1.TalosPool) { p.SchematicID = schematic("b") }),
					with(pool("canary", "storage"), func(p *bootstrapv1.TalosPool) { p.Version = "v1.13.6" }),
					with(pool("storage", "storage"), func(p *bootstrapv1.TalosPool) {
						p.Version = "v1.13.5"
						p.SchematicID = schematic("c")
					}),
				},
			},
			want: "factory.talos.dev/metal-installer/" + schematic("a") + ":v1.13.6",
		},
	}

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			in := input(t, "v1.13", asWorker)
			clusterConfig(&in).Spec.Talos = tc.talos
			in.TalosConfig.Spec.Install = bootstrapv1.InstallSpec{Disk: "/dev/sda", Image: tc.image}

			check.Equal(t, tc.want, renderOf(t, in).legacy().MachineConfig.MachineInstall.InstallImage)
		})
	}
}

// Talos does not allow extra kernel arguments together with the command line of a unified kernel image (UKI). The
// render therefore sets grubUseUKICmdline to false, but only if the TalosConfig has such arguments.
func TestKernelArgumentsDisableTheUKICommandLine(t *testing.T) {
	t.Parallel()

	for _, contract := range []string{"v1.12", "v1.13"} {
		t.Run(contract, func(t *testing.T) {
			in := input(t, contract, asWorker)
			withInstall(&in)

			plain := renderOf(t, in).legacy().MachineConfig.MachineInstall
			if plain.InstallGrubUseUKICmdline != nil && !*plain.InstallGrubUseUKICmdline {
				t.Errorf("%s: grubUseUKICmdline is off without kernel arguments", contract)
			}

			in.TalosConfig.Spec.Install.ExtraKernelArgs = []string{"console=ttyS0", "quiet"}

			got := renderOf(t, in).legacy().MachineConfig.MachineInstall
			check.EqualIn(t, contract, []string{"console=ttyS0", "quiet"}, got.InstallExtraKernelArgs)
			check.EqualIn(t, contract+" grubUseUKICmdline", new(false), got.InstallGrubUseUKICmdline)
		})
	}
}

func TestDiskSelectorReachesTheInstallDocument(t *testing.T) {
	t.Parallel()

	in := input(t, version.Newest().String(), asControlPlane)
	in.TalosConfig.Spec.Install = bootstrapv1.InstallSpec{DiskSelector: `disk.transport == "nvme"`, Image: "r.example/installer:v1"}

	documents := documentsOf[*runtime.UnattendedInstallConfigV1Alpha1](renderOf(t, in))
	if len(documents) != 1 {
		t.Fatalf("%d documents, want one", len(documents))
	}

	check.Equal(t, `disk.transport == "nvme"`, documents[0].ProvisioningSpec.DiskSelector.Match.String())
}

// Before config contract 1.14, Talos requires an install disk on the metal platform. A TalosConfig without one is
// therefore rejected for that platform, and for no other.
func TestPlatformDeterminesWhetherAnInstallDiskIsRequired(t *testing.T) {
	t.Parallel()

	for platform, refused := range map[bootstrapv1.Platform]bool{
		"": false, bootstrapv1.PlatformCloud: false, bootstrapv1.PlatformContainer: false, bootstrapv1.PlatformMetal: true,
	} {
		t.Run(fmt.Sprint(platform), func(t *testing.T) {
			in := input(t, "v1.13", asWorker)
			in.TalosConfig.Spec.Platform = platform

			_, err := machineconfig.Render(in)
			if (err != nil) != refused {
				t.Errorf("platform %q without an install disk: %v, refused should be %t", platform, err, refused)
			}
		})
	}
}

// With the default hostname source, Automatic, Ichor sets no hostname. With the source MachineName, a patch's hostname
// in either form takes precedence, and must be the only one in the config. hostname returns the name in the
// HostnameConfig, or "0 documents" if there is none.
func TestAutomaticSourceSetsNoHostnameAndPatchesOverrideTheMachineName(t *testing.T) {
	t.Parallel()

	for _, source := range []bootstrapv1.HostnameSource{"", bootstrapv1.HostnameSourceAutomatic} {
		in := input(t, "v1.14", asWorker)
		in.TalosConfig.Spec.Hostname.Source = source

		check.EqualIn(t, "source "+string(source), "", hostname(renderOf(t, in), on{}))
	}

	for layout, document := range map[string]string{
		"modern": "{kind: HostnameConfig, hostnameConfig: {hostname: mine}}",
		"legacy": "{kind: Config, config: {machine: {network: {hostname: mine}}}}",
	} {
		t.Run(layout, func(t *testing.T) {
			in := input(t, "v1.13", asWorker)
			in.TalosConfig.Spec.Hostname.Source = bootstrapv1.HostnameSourceMachineName
			in.Patches = []*machineconfig.Patch{patch(t, "metadata: {name: p}\nspec: {layer: Machine, clusterName: c1, documents: ["+document+"]}")}

			r := renderOf(t, in)

			names := []string{}
			if network := r.legacy().MachineConfig.MachineNetwork; network != nil {
				names = append(names, network.NetworkHostname)
			}

			if modern := hostname(r, on{}); modern != "0 documents" {
				names = append(names, fmt.Sprint(modern))
			}

			check.EqualIn(t, layout, []string{"mine"}, names)
		})
	}
}

// Talos cuts a Node's name at the first dot or after 63 characters, which could give two machines the same Node. Such a
// Machine name is rejected as a hostname, unless a patch sets another one or, for a dot, enables registerWithFQDN. want
// is part of the error, or empty if there is none.
func TestHostnameThatTalosWouldTruncateIsRejected(t *testing.T) {
	t.Parallel()

	const modern, legacy = "{kind: KubeNodeConfig, kubeNodeConfig: {registerWithFQDN: true}}", "{kind: Config, config: {machine: {kubelet: {registerWithFQDN: true}}}}"

	long := strings.Repeat("m", 63)

	tests := map[string]struct{ contract, machine, document, want string }{
		"maximum length":                                {contract: "v1.14", machine: long},
		"longer":                                        {contract: "v1.14", machine: long + "m", want: "64 characters before the first dot"},
		"longer, and a patch names it":                  {contract: "v1.14", machine: long + "m", document: "{kind: HostnameConfig, hostnameConfig: {hostname: mine}}"},
		"longer, and a legacy patch names it":           {contract: "v1.13", machine: long + "m", document: "{kind: Config, config: {machine: {network: {hostname: mine}}}}"},
		"dotted":                                        {contract: "v1.14", machine: "pool.a-x7f2k", want: "contains a dot"},
		"dotted, contract 1.13":                         {contract: "v1.13", machine: "pool.a-x7f2k", want: "contains a dot"},
		"dotted, and the Node has all of it":            {contract: "v1.14", machine: "w1.example.com", document: modern},
		"dotted with the full Node name, contract 1.13": {contract: "v1.13", machine: "w1.example.com", document: legacy},
		"dotted with the full Node name switched off":   {contract: "v1.13", machine: "w1.example.com", document: strings.Replace(legacy, "true", "false", 1), want: "contains a dot"},
		"dotted and longer":                             {contract: "v1.14", machine: long + "m.example.com", document: modern, want: "64 characters"},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			in := input(t, test.contract, asWorker)
			in.TalosConfig.Spec.Hostname.Source = bootstrapv1.HostnameSourceMachineName
			in.Machine.Name = test.machine

			if test.document != "" {
				in.Patches = []*machineconfig.Patch{patch(t, "metadata: {name: p}\nspec: {layer: Machine, clusterName: c1, documents: ["+test.document+"]}")}
			}

			_, err := machineconfig.Render(in)
			check.ErrorContains(t, err, test.want)

			if test.want != "" {
				check.ErrorContains(t, err, "TalosConfig w1 spec.hostname")
			}
		})
	}
}

// On the Container platform, a patch may mount any host directory into the kubelet, because Talos then sees its host's
// files. On other platforms, a directory that cannot exist on Talos is rejected.
func TestContainersMayMountHostDirectories(t *testing.T) {
	t.Parallel()

	for platform, refused := range map[bootstrapv1.Platform]bool{bootstrapv1.PlatformContainer: false, bootstrapv1.PlatformCloud: true} {
		t.Run(fmt.Sprint(platform), func(t *testing.T) {
			patch := talosPatch(t, "data", bootstrapv1.PatchLayerCluster, "{machine: {kubelet: {extraMounts: [{destination: /var/data, type: bind, source: /data, options: [bind, rw]}]}}}")
			in := input(t, "v1.13", asWorker)
			in.TalosConfig.Spec.Platform = platform
			in.Patches = append(in.Patches, patch)

			if _, err := machineconfig.Render(in); (err != nil) != refused {
				t.Errorf("platform %s: got %v", platform, err)
			}
		})
	}
}
