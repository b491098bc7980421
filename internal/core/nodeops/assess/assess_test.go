// SPDX-License-Identifier: Apache-2.0

package assess_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/siderolabs/talos/pkg/machinery/config"
	"github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/yaml"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/assess"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// upToDate returns a bare-metal worker that runs its desired config.
func upToDate(bundle *secrets.Bundle) *assess.Subject {
	s := &assess.Subject{Node: nodeops.Node{System: before, Platform: "metal", BootID: "first"}, Fingerprint: "inputs", Input: machineconfig.Input{
		Cluster: &clusterv1.Cluster{
			ObjectMeta: metav1.ObjectMeta{Name: "c"},
			Spec:       clusterv1.ClusterSpec{ControlPlaneEndpoint: clusterv1.APIEndpoint{Host: "c.example.com", Port: 6443}},
		},
		Machine: machineconfig.Machine{Name: "w", Kind: machineconfig.KindMachine, KubernetesVersion: "v1.35.4"},
		Bundle:  bundle, Contract: must(version.ParseContract("v1.13")),
		TalosConfig: &bootstrapv1.TalosConfig{Spec: bootstrapv1.TalosConfigSpec{Install: bootstrapv1.InstallSpec{Disk: "/dev/sda"}}},
		ClusterConfig: &bootstrapv1.TalosClusterConfig{Spec: bootstrapv1.TalosClusterConfigSpec{
			Talos: bootstrapv1.TalosSpec{Version: before.Version, Installer: bootstrapv1.InstallerSpec{Platform: "metal"}},
		}},
	}}
	s.Node.Active = must(machineconfig.Render(s.Input)).Bytes
	s.Node.Persistent = s.Node.Active

	return s
}

// raise requests the upgrade of Talos to the target version.
func raise(s *assess.Subject) { s.Input.ClusterConfig.Spec.Talos.Version = target.Version }

// record annotates the Machine as running the active config, rendered from the current inputs.
func record(s *assess.Subject) {
	s.Annotations = map[string]string{bootstrapv1.RunningFingerprintAnnotation: "inputs", bootstrapv1.RunningHashAnnotation: nodeops.Hash(s.Node.Active)}
}

// patch sets the documents of the cluster's only TalosConfigPatch.
func patch(documents string) func(*assess.Subject) {
	return func(s *assess.Subject) {
		object := bootstrapv1.TalosConfigPatch{ObjectMeta: metav1.ObjectMeta{Name: "patch"}}
		must(0, yaml.UnmarshalStrict([]byte("{clusterName: c, layer: Cluster, documents: ["+documents+"]}"), &object.Spec))
		s.Input.Patches = []*machineconfig.Patch{machineconfig.ParsePatch(&object)}
	}
}

func TestRequiredOperationIsDeterminedForEachNode(t *testing.T) {
	bundle := must(secrets.NewBundle(secrets.NewFixedClock(now), config.TalosVersion1_13, secrets.WithECDSAServiceAccountKey()))
	own := strings.Repeat("a", 64)

	differ := func(s *assess.Subject) {
		s.Node.Active = withDebug(s.Node.Active)
		s.Node.Persistent = s.Node.Active
	}

	tests := map[string]struct {
		change        func(*assess.Subject)
		work, problem string
	}{
		"up to date":            {func(*assess.Subject) {}, "", ""},
		"renderer changed":      {func(s *assess.Subject) { differ(s); record(s) }, "", ""},
		"inputs changed":        {func(s *assess.Subject) { differ(s); record(s); s.Fingerprint = "new" }, "apply config changes at Config:/debug", ""},
		"drift":                 {func(s *assess.Subject) { record(s); differ(s) }, "repair config drift at Config:/debug", ""},
		"upgrade":               {raise, "factory.talos.dev/metal-installer/" + machineconfig.VanillaSchematic + ":v1.14.1", ""},
		"config before upgrade": {func(s *assess.Subject) { raise(s); differ(s) }, "apply config changes", ""},
		"unknown extensions":    {func(s *assess.Subject) { raise(s); s.Node.Extensions = []string{"tailscale"} }, "", "set spec.talos.schematic or schematicID"},
		"kubelet too old":       {func(s *assess.Subject) { raise(s); s.KubeletVersion = "v1.31.0" }, "", "v1.31.0"},
		"unsupported release":   {func(s *assess.Subject) { raise(s); s.Node.Version = "v1.9.5" }, "", "runs an unsupported release"},
		"unreadable config":     {func(s *assess.Subject) { raise(s); s.Node.Active = []byte("{") }, "", "failed to read the node's config"},
		"own image":             {func(s *assess.Subject) { raise(s); s.Input.TalosConfig.Spec.Install.Image = "r.example/own:v1.14.1" }, "r.example/own:v1.14.1", ""},
		"outdated own image":    {func(s *assess.Subject) { raise(s); s.Input.TalosConfig.Spec.Install.Image = "r.example/own:v1.13.9" }, "", "not tagged v1.14.1"},
		"install disk":          {func(s *assess.Subject) { s.Input.TalosConfig.Spec.Install.Disk = "/dev/sdb" }, "", "/machine/install/disk cannot be changed"},
		"kernel arguments":      {func(s *assess.Subject) { s.Input.TalosConfig.Spec.Install.ExtraKernelArgs = []string{"quiet"} }, ":v1.13.9", ""},
		"kernel arguments on a UKI": {func(s *assess.Subject) {
			s.Input.TalosConfig.Spec.Install.ExtraKernelArgs, s.Node.UKI = []string{"quiet"}, true
		}, "", "move the arguments to the schematic"},
		"Secure Boot with own keys": {func(s *assess.Subject) { raise(s); s.Node.SecureBoot = true }, "", "signed with those keys"},
		"Secure Boot with own keys and image": {func(s *assess.Subject) {
			raise(s)
			s.Node.SecureBoot, s.Input.TalosConfig.Spec.Install.Image = true, "r.example/own:v1.14.1"
		}, "r.example/own:v1.14.1", ""},
		"Secure Boot with own keys and registry": {func(s *assess.Subject) {
			raise(s)
			s.Node.SecureBoot, s.Input.ClusterConfig.Spec.Talos.Installer.Registry = true, "r.example"
		}, "r.example/metal-installer-secureboot", ""},
		"another spelling": {func(s *assess.Subject) {
			s.Node.Active = bytes.Replace(s.Node.Active, []byte("wipe: false"), []byte("legacyBIOSSupport: false"), 1)
			s.Node.Persistent = s.Node.Active
		}, "", ""},
		"objects stay": {func(s *assess.Subject) {
			s.Input.Machine.ControlPlane = true
			s.Node.Active, s.Node.Persistent = must(machineconfig.Render(s.Input)).Bytes, nil
			s.Input.ClusterConfig.Spec.Network.KubeProxy = bootstrapv1.Disabled
		}, "(the existing kube-proxy DaemonSet stays until you delete it)", ""},
		"node keeps its image's properties": {func(s *assess.Subject) {
			raise(s)
			s.Node.Platform, s.Node.SecureBoot, s.Node.Schematic = "nocloud", true, own
		}, "nocloud-installer-secureboot/" + own, ""},
		"upgrade before a config that needs it": {func(s *assess.Subject) {
			raise(s)
			s.Input.Machine.KubernetesVersion = "v1.37.0"
		}, "upgrade Talos", "failed to render the config for Talos v1.13.9"},
	}

	for name, test := range tests {
		subject := upToDate(bundle)
		test.change(subject)

		got := assess.Assess(*subject)
		if work := got.Work.Summary + " " + got.Work.Installer; got.Work.Pending() != (test.work != "") || !strings.Contains(work, test.work) {
			t.Errorf("%s: work %q, want %q", name, work, test.work)
		}

		if got.Problem.Blocks() != (test.problem != "") || !strings.Contains(got.Problem.Message, test.problem) {
			t.Errorf("%s: problem %q, want %q", name, got.Problem.Message, test.problem)
		}
	}
}

func TestProcedureIsChosenForEachKindOfChange(t *testing.T) {
	bundle := must(secrets.NewBundle(secrets.NewFixedClock(now), config.TalosVersion1_13, secrets.WithECDSAServiceAccountKey()))

	raiseWithKernelArguments := func(s *assess.Subject) {
		s.Input.TalosConfig.Spec.Install.ExtraKernelArgs = []string{"quiet"}
		s.Node.Active, s.Node.Persistent = must(machineconfig.Render(s.Input)).Bytes, nil
		raise(s)
	}
	requestReboot := func(s *assess.Subject) { s.Annotations = map[string]string{controlplanev1.RebootAnnotation: "once"} }

	tests := map[string]struct {
		change             func(*assess.Subject)
		procedure, summary string
	}{
		"sysctl": {patch(`{kind: Config, config: {machine: {sysctls: {vm.swappiness: "1"}}}}`), "light", "/sysctls/vm.swappiness"},
		"firewall": {
			patch(`{kind: NetworkDefaultActionConfig, networkDefaultActionConfig: {ingress: accept}}, {kind: NetworkRuleConfig, networkRuleConfig:
{name: kubelet, portSelector: {ports: [10250], protocol: tcp}, ingress: [{subnet: 10.0.0.0/8}]}}`), "try", "",
		},
		"file":                    {patch(`{kind: Config, config: {machine: {files: [{path: /var/x, op: create, content: x}]}}}`), "reboot", " with a reboot"},
		"upgrade":                 {raise, "reboot", "upgrade Talos from v1.13.9 to v1.14.1"},
		"with kernel arguments":   {raiseWithKernelArguments, "reboot legacy", ""},
		"which a UKI ignores":     {func(s *assess.Subject) { raiseWithKernelArguments(s); s.Node.UKI = true }, "reboot", ""},
		"of the same schematic":   {func(s *assess.Subject) { raise(s); s.Node.Schematic = strings.Repeat("a", 64) }, "reboot", "from v1.13.9 to v1.14.1"},
		"requested reboot":        {requestReboot, "reboot", "reboot on request"},
		"a request served before": {func(s *assess.Subject) { requestReboot(s); s.History.Rebooted = nodeops.Digest("once") }, "", ""},
	}

	for name, test := range tests {
		subject := upToDate(bundle)
		test.change(subject)

		got := assess.Assess(*subject)

		var flags []string

		for flag, set := range map[string]bool{"light": got.Work.Light(), "try": got.Work.Impact == nodeops.ImpactNetwork, "reboot": got.Work.Reboots(), "legacy": got.Work.Impact == nodeops.ImpactLegacyUpgrade} {
			if set {
				flags = append(flags, flag)
			}
		}

		sameFlags := slices.Equal(slices.Sorted(slices.Values(flags)), slices.Sorted(strings.FieldsSeq(test.procedure)))
		if !sameFlags || !strings.HasSuffix(got.Work.Summary, test.summary) {
			t.Errorf("%s: got %v to %q with problem %q, want %q", name, flags, got.Work.Summary, got.Problem.Message, test.procedure)
		}
	}
}

func TestOldDiskKeyIsRemovedOnlyAfterTheNewOneIsEnrolled(t *testing.T) {
	bundle := must(secrets.NewBundle(secrets.NewFixedClock(now), config.TalosVersion1_13, secrets.WithECDSAServiceAccountKey()))

	for _, test := range []struct {
		volume              string
		appliedLive, enroll bool
	}{
		{volume: "EPHEMERAL"},
		{volume: "EPHEMERAL", appliedLive: true, enroll: true},
		{volume: "STATE", enroll: true},
	} {
		s := upToDate(bundle)
		setKeys := func(keys string) {
			patch("{kind: VolumeConfig, volumeConfig: {name: " + test.volume + ", encryption: {provider: luks2, keys: [" + keys + "]}}}")(s)
		}

		setKeys("{slot: 0, nodeID: {}}, {slot: 1, tpm: {}}")
		s.Node.Active, s.Node.Persistent = must(machineconfig.Render(s.Input)).Bytes, nil
		setKeys("{slot: 1, tpm: {}}")

		if test.appliedLive {
			s.Node.Persistent = s.Node.Active
		}

		first := assess.Assess(*s)
		if keepsKeys := bytes.Equal(first.Config, s.Node.Active); !first.Work.Reboots() || keepsKeys != test.enroll {
			t.Errorf("%+v: first work is %q", test, first.Work.Summary)
		}

		s.History.Booted = first.Work.Key

		if second := assess.Assess(*s); !second.Work.Reboots() || bytes.Contains(second.Config, []byte("nodeID")) {
			t.Errorf("%+v: second work is %q", test, second.Work.Summary)
		}
	}
}
