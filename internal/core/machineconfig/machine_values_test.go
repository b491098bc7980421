// SPDX-License-Identifier: Apache-2.0

package machineconfig_test

import (
	"fmt"
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/values"
)

// everySource takes a value of each kind. Its literal form is everySourceWritten.
const (
	everySource = `
  - {kind: HostnameConfig, hostnameConfig: {hostname: $(host.name)}}
  - {kind: LinkAliasConfig, linkAliasConfig: {name: net0, selector: {match: 'mac(link.permanent_addr)=="$(host.values.mac)"'}}}
  - {kind: LinkConfig, linkConfig: {name: net0, addresses: [{address: $(host.address)/24}]}}
  - kind: DummyLinkConfig
    dummyLinkConfig:
      name: $(machine.values.link)
      hardwareAddr: $(host.values.mac)
      addresses: [{address: $(ipam.data.address)/$(ipam.data.prefix)}]
      routes: [{destination: "2001:db8:1::/64", gateway: $(ipam.data.gateway)}]
  - {kind: KubeletConfig, kubeletConfig: {extraArgs: {provider-id: ["x://$(machine.name)"]}}}
  - {kind: UserVolumeConfig, userVolumeConfig: {name: data, provisioning: {minSize: 1GiB, diskSelector: {match: $(host.values.disk)}}}}
  - {kind: EtcFileConfig, etcFileConfig: {name: nfsmount.conf, mode: 420, contents: "# $(hostname)\nclientaddr=$(host.address)\n"}}`

	everySourceWritten = `
  - {kind: HostnameConfig, hostnameConfig: {hostname: h1}}
  - {kind: LinkAliasConfig, linkAliasConfig: {name: net0, selector: {match: 'mac(link.permanent_addr)=="02:00:00:00:00:AB"'}}}
  - {kind: LinkConfig, linkConfig: {name: net0, addresses: [{address: 10.0.0.7/24}]}}
  - kind: DummyLinkConfig
    dummyLinkConfig:
      name: dummy7
      hardwareAddr: "02:00:00:00:00:AB"
      addresses: [{address: "2001:db8::7/64"}]
      routes: [{destination: "2001:db8:1::/64", gateway: "2001:db8::1"}]
  - {kind: KubeletConfig, kubeletConfig: {extraArgs: {provider-id: ["x://w1"]}}}
  - {kind: UserVolumeConfig, userVolumeConfig: {name: data, provisioning: {minSize: 1GiB, diskSelector: {match: disk.serial == 'S7'}}}}
  - {kind: EtcFileConfig, etcFileConfig: {name: nfsmount.conf, mode: 420, contents: "# $(hostname)\nclientaddr=10.0.0.7\n"}}`
)

func valuesPatch(t *testing.T, state bootstrapv1.EnabledState, documents string) *machineconfig.Patch {
	t.Helper()

	return patch(t, fmt.Sprintf("metadata: {name: p}\nspec:\n  layer: Cluster\n  clusterName: c1\n  values: %q\n  documents:\n%s", state, documents))
}

// withValues returns a worker on a host, with an annotation and an allocated address.
func withValues(t *testing.T, documents string) machineconfig.Input {
	t.Helper()

	in := input(t, "v1.14", asWorker)
	in.Patches = []*machineconfig.Patch{valuesPatch(t, bootstrapv1.Enabled, documents)}

	in.Machine.Values = values.OfMachine(map[string]string{bootstrapv1.ValueAnnotationPrefix + "link": "dummy7"})
	in.Machine = in.Machine.OnHost(&infrastructurev1.TalosHost{
		ObjectMeta: metav1.ObjectMeta{Name: "h1"},
		Spec:       infrastructurev1.TalosHostSpec{Address: "10.0.0.7", Values: map[string]string{"mac": "02:00:00:00:00:AB", "disk": "disk.serial == 'S7'"}},
	})

	in.TalosConfig.Spec.AddressClaims = []bootstrapv1.AddressClaim{{Name: "data"}}
	in.TalosConfig.Annotations = map[string]string{bootstrapv1.AddressesAnnotation: values.OfAddress("data", "2001:db8:0::7", 64, "2001:db8::1").Encode()}

	return in
}

func annotation(text string) string {
	return fmt.Sprintf("  - {kind: KubeNodeConfig, kubeNodeConfig: {annotations: {example.com/note: %q}}}", text)
}

// A patch with placeholders such as $(host.name) must render the same config as one with the values written out.
// everySource takes values from the host, the Machine and an address claim, and everySourceWritten is its literal twin.
// Admission (Review), which has no values, must accept the patch too.
func TestValuesRenderAsIfTheyWereWritten(t *testing.T) {
	t.Parallel()

	g := NewWithT(t)
	in := withValues(t, everySource)
	g.Expect(string(mustRender(t, in).Bytes)).To(Equal(string(mustRender(t, withValues(t, everySourceWritten)).Bytes)))

	warnings, err := in.Patches[0].Review()
	g.Expect(err).NotTo(HaveOccurred(), "admission knows no machine")
	g.Expect(warnings).To(BeEmpty())
}

// For each placeholder such as $(host.name), provenance names the object and field that supplied the value. The patch
// everySource uses values of TalosHost h1, Machine w1 and IPAddressClaim w1-data. One address is listed twice because
// it has two placeholders.
func TestProvenanceNamesWhereEachPlaceholderWasFilledFrom(t *testing.T) {
	t.Parallel()

	in := withValues(t, everySource)
	in.Provenance = true

	var uses []string

	for _, leaf := range mustRender(t, in).Provenance.Leaves {
		for _, used := range leaf.Uses {
			uses = append(uses, fmt.Sprintf("%s %s: %s %s %s", leaf.Document, leaf.Path, used.Source.Kind, used.Source.Name, used.Source.Path))
		}
	}

	NewWithT(t).Expect(uses).To(ConsistOf(
		"HostnameConfig /hostname: TalosHost h1 metadata.name",
		"LinkAliasConfig/net0 /selector/match: TalosHost h1 spec.values.mac",
		"LinkConfig/net0 /addresses/0/address: TalosHost h1 spec.address",
		"DummyLinkConfig/dummy7 /name: Machine w1 metadata.annotations[values.ichor.maesh.dev/link]",
		"DummyLinkConfig/dummy7 /hardwareAddr: TalosHost h1 spec.values.mac",
		"DummyLinkConfig/dummy7 /addresses/0/address: IPAddressClaim w1-data ",
		"DummyLinkConfig/dummy7 /addresses/0/address: IPAddressClaim w1-data ",
		"DummyLinkConfig/dummy7 /routes/0/gateway: IPAddressClaim w1-data ",
		"KubeletConfig /extraArgs/provider-id: Machine w1 metadata.name",
		"UserVolumeConfig/data /provisioning/diskSelector/match: TalosHost h1 spec.values.disk",
		"EtcFileConfig/nfsmount.conf /contents: TalosHost h1 spec.address",
	))
}

// In a patch without spec.values: Enabled, a placeholder stays literal text, and the render warns about one that names
// a real value. annotation builds a document that sets the node annotation example.com/note.
func TestPlaceholdersStayTextUnlessThePatchEnablesValues(t *testing.T) {
	t.Parallel()

	g := NewWithT(t)
	in := withValues(t, "")
	in.Patches = []*machineconfig.Patch{valuesPatch(t, "", annotation("$(host.name) $(host.typo)"))}

	rendered := mustRender(t, in)
	g.Expect(string(rendered.Bytes)).To(ContainSubstring("example.com/note: $(host.name) $(host.typo)\n"))
	g.Expect(rendered.Warnings).To(ContainElement(HaveSuffix("$(host.name) stays as it is written: to replace it, set spec.values to Enabled [rule: unfilled-variable]")))
}

// A value that looks like YAML syntax or another placeholder must not change the config's structure. The render with a
// placeholder must equal that of a patch which contains the value as a literal string.
func TestValueStaysOneString(t *testing.T) {
	t.Parallel()

	for _, value := range []string{`a", "other": "b`, "a: {b: [c]} # d", "--- !!binary", "*alias", "$(host.name)", "true"} {
		t.Run(value, func(t *testing.T) {
			in, written := withValues(t, annotation("$(host.values.note)")), withValues(t, "")
			in.Machine.Values["host.values.note"] = value
			written.Patches = []*machineconfig.Patch{valuesPatch(t, "", annotation(value))}

			NewWithT(t).Expect(string(mustRender(t, in).Bytes)).To(Equal(string(mustRender(t, written).Bytes)), value)
		})
	}
}

// If a placeholder's value is missing or unsafe, the render fails, and the error says which value and where to set it.
// withValues is worker w1 on TalosHost h1, with the address claim "data" and a patch p of the given documents.
// annotation puts its argument into a node annotation.
func TestMissingOrUnusableValueBlocksWithItsName(t *testing.T) {
	t.Parallel()

	type edit = func(*machineconfig.Input)

	set := func(value string) edit {
		return func(in *machineconfig.Input) { in.Machine.Values["host.values.x"] = value }
	}
	offHost := func(in *machineconfig.Input) { in.Machine = input(t, "v1.14", asWorker).Machine }
	inPool := func(in *machineconfig.Input) { in.Machine.Kind = machineconfig.KindMachinePool }
	noGateway := func(in *machineconfig.Input) {
		in.TalosConfig.Annotations[bootstrapv1.AddressesAnnotation] = values.OfAddress("data", "10.1.0.7", 24, "").Encode()
	}

	const (
		file    = `  - {kind: EtcFileConfig, etcFileConfig: {name: nfsmount.conf, mode: 420, contents: "{a: $(host.values.x)}"}}`
		address = `  - {kind: LinkConfig, linkConfig: {name: eth0, addresses: [{address: $(host.values.x)}]}}`
	)

	for name, tc := range map[string]struct {
		documents string
		edit      edit
		want      string
	}{
		"key of the host":       {documents: annotation("$(host.values.y)"), edit: set("a"), want: "/annotations/example.com~1note: the value host.values.y is missing: set spec.values.y of TalosHost h1"},
		"annotation":            {documents: annotation("$(machine.values.y)"), edit: set("a"), want: "set metadata.annotations[values.ichor.maesh.dev/y] of Machine w1"},
		"no host":               {documents: annotation("$(host.address)"), edit: offHost, want: "the value host.address is missing: the machine does not run on a TalosHost"},
		"no claim":              {documents: annotation("$(ipam.other.address)"), edit: set("a"), want: `the value ipam.other.address is missing: add "other" to spec.addressClaims`},
		"no gateway":            {documents: annotation("$(ipam.data.gateway)"), edit: noGateway, want: "the value ipam.data.gateway is missing: set it in the pool of IPAddressClaim w1-data"},
		"MachinePool":           {documents: annotation("$(machine.name)"), edit: inPool, want: "the value machine.name is missing: the instances of a MachinePool share one config"},
		"two lines":             {documents: annotation("$(host.values.x)"), edit: set("a\nb: c"), want: "the value host.values.x of TalosHost h1 must be one line"},
		"structure in a file":   {documents: file, edit: set("b, c: d"), want: "the value host.values.x of TalosHost h1 could change the structure of this content"},
		"not of the field type": {documents: address, edit: set("eth0"), want: "TalosConfigPatch p spec.documents[0]: LinkConfig"},
	} {
		t.Run(name, func(t *testing.T) {
			in := withValues(t, tc.documents)
			tc.edit(&in)

			_, err := machineconfig.Render(in)
			NewWithT(t).Expect(err).To(MatchError(ContainSubstring(tc.want)))
		})
	}
}

// Admission does not know the values of a patch's placeholders. It still rejects what is wrong with any value: an
// unknown placeholder, one in a key or a deletion, and unrelated errors such as an invalid label or a password in a
// URL.
func TestAdmissionRejectsWhatNoValueCanFix(t *testing.T) {
	t.Parallel()

	for documents, want := range map[string]string{
		annotation("$(host.addr)"): "$(host.addr) is not a value",
		`  - {kind: SysctlConfig, sysctlConfig: {params: {"net.ipv4.conf.$(host.values.link).rp_filter": "1"}}}`:                  "a key cannot take a value",
		"  deletions: [{kind: LinkConfig, name: $(host.values.link)}]":                                                            "a deletion cannot take a value",
		`  - {kind: KubeNodeConfig, kubeNodeConfig: {labels: {"a b": c, example.com/host: $(host.name)}}}`:                        "/labels/a b",
		`  - {kind: KubeExternalManifestConfig, kubeExternalManifestConfig: {name: a, url: "https://u:p@$(host.address)/a.yml"}}`: "password",
	} {
		t.Run(documents, func(t *testing.T) {
			NewWithT(t).Expect(valuesPatch(t, bootstrapv1.Enabled, documents).Check()).To(MatchError(ContainSubstring(want)), documents)
		})
	}
}

// The patch uses only the host's value mac. A change of another value, disk, must not change the fingerprint of the
// render inputs, but a change of mac must.
func TestFingerprintCoversOnlyTheValuesInUse(t *testing.T) {
	t.Parallel()

	g := NewWithT(t)
	in := withValues(t, annotation("$(host.values.mac)"))
	before, err := machineconfig.Fingerprint(in)
	g.Expect(err).NotTo(HaveOccurred())

	in.Machine.Values["host.values.disk"] = "true"
	g.Expect(machineconfig.Fingerprint(in)).To(Equal(before))

	in.Machine.Values["host.values.mac"] = "02:00:00:00:00:01"
	g.Expect(machineconfig.Fingerprint(in)).NotTo(Equal(before))
}

// A Machine has no host and no allocated address yet. WithoutAwaited sets aside the documents that need those values,
// because they will arrive. A value from an address claim that is not declared never will, so it still fails the
// render.
func TestOnlyValuesThatAreYetToComeAreAwaited(t *testing.T) {
	t.Parallel()

	machine := &clusterv1.Machine{Spec: clusterv1.MachineSpec{Version: "v1.36.1"}}
	machine.Name = "w1"
	machine.Spec.InfrastructureRef.Kind = infrastructurev1.TalosHostMachineKind

	g := NewWithT(t)
	in := withValues(t, annotation("$(host.address)")+"\n"+annotation("$(ipam.data.address)")+"\n"+annotation("$(ipam.typo.address)"))
	in.Machine = machineconfig.NewMachine(machine)
	in.TalosConfig.Annotations = nil

	in, awaited := machineconfig.WithoutAwaited(in)
	g.Expect(awaited).To(HaveExactElements(HaveField("Value", "host.address"), HaveField("Value", "ipam.data.address")))

	_, err := machineconfig.Render(in)
	g.Expect(machineconfig.Errors(err)).To(HaveExactElements(MatchError(ContainSubstring("ipam.typo.address is missing"))))
}

// A new machine is rejected if its hostname placeholder resolves to the same name as for another machine, w2. It
// renders once w2 has a different value.
func TestHostnameFromAValueMustNotBeShared(t *testing.T) {
	t.Parallel()

	g := NewWithT(t)
	in := withValues(t, "  - {kind: HostnameConfig, hostnameConfig: {hostname: $(machine.values.link)}}")
	other := in.Machine
	other.Name = "w2"
	in.FirstInstall = true
	in.Machines = []machineconfig.Peer{{Machine: other, TalosConfig: in.TalosConfig}}

	_, err := machineconfig.Render(in)
	g.Expect(err).To(MatchError(ContainSubstring("w2")))

	in.Machines[0].Machine.Values = values.Set{"machine.values.link": "dummy8"}
	mustRender(t, in)
}
