// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	"k8s.io/utils/clock"

	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// Each file or folder holds manifests with one realistic mistake, which its name describes, or the state before that
// mistake. Each case gives the command, the file, the exit code, and a pattern that names the cause. Warnings fail a
// run only with --strict.
func TestMisconfiguredManifestsAreReportedWithTheCause(t *testing.T) {
	t.Parallel()

	const booleanID = "beae13f16e26563d27c050eb9088af54497944b1133f6302b1d54d7b864f408f"

	for _, tc := range []struct {
		command, file string
		code          int
		want          string
	}{
		{"validate", "wrong-patch-blamed", 1, `bond.yaml.*TalosConfigPatch default/uplink.*bond mode`},
		{"validate --strict", "default-dhcp-off/before.yaml", 0, `0 errors, 0 warnings`},
		{"validate", "default-dhcp-off/after.yaml", 0, `warning.*jumbo-frames.*DHCP on all links.*no-address`},
		{"validate", "default-dhcp-off/legacy.yaml", 0, `warning.*api-address.*DHCP on this link.*no-address`},
		{"validate", "host-in-service-subnet", 1, `10.100.0.11 is inside service subnet 10.96.0.0/12`},
		{"validate", "copied-host/same-address.yaml", 1, `(?s)error.*lab-worker-2 also has 192.0.2.21.*warning.*spec.systemUUID`},
		{"validate", "copied-host/same-hostname.yaml", 0, `warning.*also the hostname of lab-worker-2.*duplicate-hostname`},
		{"validate", "no-room-on-system-disk", 0, `warning.*TalosStorage.*EPHEMERAL.*no-room`},
		{"validate --strict", "no-room-on-system-disk", 1, `warning.*no-room`},
		{"validate", "pod-subnet-too-small", 1, `Cluster default/lab.*fd00:10:244::/96 is smaller than the /64`},
		{"images", "overlay-boolean/boolean.yaml", 1, `spi_boot.*set schematicID`},
		{"images", "overlay-boolean/quoted.yaml", 0, `warning.*spi_boot.*schematicID: ` + booleanID},
		{"validate --strict", "overlay-boolean/quoted.yaml", 1, `warning.*spi_boot.*schematicID: ` + booleanID},
		{"convert --contract v1.13", "install-extensions/patch.yaml", 0, `warning.*/machine/install/extensions.*spec.talos.schematic`},
		{"convert", "factory-file/image.yaml", 1, `is an Image Factory schematic.*spec.talos.schematic`},
		{"convert", "cluster-name-advice/worker.yaml", 0, `metadata.name of the Cluster to "home-lab"`},
	} {
		t.Run(tc.command+" "+tc.file, func(t *testing.T) {
			t.Parallel()

			g := NewWithT(t)
			out, errOut := exits(g, tc.code, append(strings.Fields(tc.command), "-f", caseFiles+tc.file)...)
			g.Expect(errOut + out).To(MatchRegexp(tc.want))
		})
	}
}

// Each case gives a TalosHost's fields, a patch for it, and a pattern for validate's output. A nodeID encryption key
// derives from the system UUID, so a vendor's placeholder UUID is an error with such a key. The host's address must
// also fit its config and the cluster's subnets.
func TestValidateChecksConfigsAgainstTheHostsAddressAndSystemUUID(t *testing.T) {
	t.Parallel()

	const (
		address = "address: 192.0.2.11"
		nodeID  = "documents: [{kind: VolumeConfig, volumeConfig: {name: STATE, encryption: {provider: luks2, keys: [{slot: 0, nodeID: {}}]}}}]"
		static  = "documents: [{kind: LinkConfig, linkConfig: {name: eno1, addresses: [{address: 192.0.2.11/24}]}}]"
	)

	legacyNodeID := legacyDocument("machine: {systemDiskEncryption: {state: {provider: luks2, keys: [{slot: 0, nodeID: {}}]}}}")
	placeholder := address + "\n  systemUUID: 03000200-0400-0500-0006-000700080009"

	for name, tc := range map[string]struct{ host, spec, want string }{
		"placeholder UUID":        {placeholder, nodeID, `error.*spec.systemUUID.*placeholder`},
		"legacy key":              {placeholder, legacyNodeID, `error.*spec.systemUUID.*placeholder`},
		"placeholder without key": {placeholder, static, `0 errors, 0 warnings`},
		"real UUID":               {address + "\n  systemUUID: 4c4c4544-0051-3910-8046-b8c04f4d3732", nodeID, `0 errors, 0 warnings`},
		"other static address":    {"address: 192.0.2.12", static, `warning.*neither DHCP nor the static address 192.0.2.12`},
		"pod subnet":              {"address: 10.244.3.4", nodeID, `error.*inside pod subnet 10.244.0.0/16`},
		"other family":            {"address: 2001:db8::11", nodeID, `warning.*IP family`},
	} {
		t.Run(name, func(t *testing.T) {
			_, out, _ := runCLI("validate", "-f", edited(t, hostCluster, address, tc.host), "-f", hostPatch(t, "", tc.spec))
			NewWithT(t).Expect(out).To(MatchRegexp(tc.want), name)
		})
	}
}

func TestValidateRejectsTheStaticAddressOfAnotherHost(t *testing.T) {
	t.Parallel()

	other := tempFile(t, "{apiVersion: infrastructure.ichor.maesh.dev/v1alpha1, kind: TalosHost, metadata: {name: other}, spec: {address: 192.0.2.12}}")
	copied := hostPatch(t, "", "documents: [{kind: LinkConfig, linkConfig: {name: eno1, addresses: [{address: 192.0.2.12/24}]}}]")

	g := NewWithT(t)
	out, _ := exits(g, ExitFindings, "validate", "-f", caseFiles+"default-dhcp-off/before.yaml", "-f", other, "-f", copied)
	g.Expect(out).To(MatchRegexp("error.*192.0.2.12, which belongs to TalosHost other"))
}

// The cluster takes its secrets bundle from a Secret, and each case gives that Secret before and after. A running
// cluster cannot switch to another bundle. If the Secret is encrypted and its ciphertext differs, diff cannot tell
// whether it did.
func TestDiffReportsAChangedSecretsBundleAsImpossibleOrUnknown(t *testing.T) {
	t.Parallel()

	cluster := edited(t, hostCluster, "spec:\n  clusterName: lab\n  talos:", "spec:\n  secretsRef: {name: own}\n  clusterName: lab\n  talos:")
	secret := func(content string) string {
		return tempFile(t, "{apiVersion: v1, kind: Secret, metadata: {name: own}, "+content+"}")
	}
	encrypted := func(value string) string {
		return secret("stringData: {bundle: 'ENC[" + value + "]'}, sops: {version: 3.9.0}")
	}
	plain := func() string {
		bundle, err := secrets.New(clock.RealClock{}, version.Newest(), secrets.WithECDSAServiceAccountKey())
		NewWithT(t).Expect(err).NotTo(HaveOccurred())

		encoded, err := secrets.Encode(bundle)
		NewWithT(t).Expect(err).NotTo(HaveOccurred())

		return secret(fmt.Sprintf("stringData: {bundle: %q}", encoded))
	}

	same := plain()

	for want, files := range map[string][2]string{"Unknown": {encrypted("a"), encrypted("b")}, "Impossible": {same, plain()}, "Unchanged": {same, same}} {
		t.Run(want, func(t *testing.T) {
			_, out, errOut := runCLI("diff", "--from", cluster, "--from", files[0], "-f", cluster, "-f", files[1])
			NewWithT(t).Expect(out).To(ContainSubstring("lab-cp-1: "+want), errOut)
		})
	}
}

// diff must predict effects that a plain comparison of machine configs would miss: a change next to an unavailable
// Secret, hosts that leave a pool and are reset, new warnings, and image settings that reach only new Machines. Each
// case gives the file, flags, edits as old and new strings, the exit code, and a pattern for the output.
func TestDiffReportsChangesToSecretsPoolsAndHosts(t *testing.T) {
	t.Parallel()

	const pool, image, secret = "pool-renamed/before.yaml", "image-not-installed/before.yaml", "secret-hides-change/before.yaml"

	for name, tc := range map[string]struct {
		// before is the file with the original manifests. The changed manifests are that file with edits applied or, if there
		// are no edits, after.yaml in the same directory.
		before, flags string
		edits         []string
		code          int
		want          string
	}{
		"absent Secret":   {secret, "--fail-on-impossible", nil, 1, `maxSize \(Impossible\)`},
		"other Secret":    {secret, "", []string{"name: disk", "name: other"}, 0, `lab-cp-1: Impossible`},
		"same reference":  {secret, "", []string{"none", "none"}, 0, `lab-cp-1: Unchanged`},
		"renamed pool":    {pool, "", nil, 0, `(?s)lab-worker-1: Reset.*lab-worker-2: Reset.*MachineDeployment default/lab-workers: Deleted`},
		"smaller pool":    {pool, "", []string{"replicas: 2", "replicas: 1"}, 0, `lab-workers: Reset\s+Note: replicas drops from 2 to 1`},
		"relabeled host":  {pool, "", []string{"role: worker\nspec:\n  address: 192.0.2.22", "role: gpu\nspec:\n  address: 192.0.2.22"}, 0, `lab-worker-2: Reset\s+Note: .*no longer selects`},
		"lost extensions": {"comment-lacks-warning/before.yaml", "-o markdown", nil, 0, "- ` warning: .*add siderolabs/iscsi-tools"},
		"lost DHCP":       {"default-dhcp-off/before.yaml", "-o markdown", nil, 0, "- ` warning: .*no-address"},
		"unused patch":    {image, "-o markdown", []string{"host: lab-cp-1", "host: typo", "platform: Metal", "platform: Cloud"}, 1, "- ` error: .*endpoint-vip.*\n- ` warning: .*selects no machine"},
		"no schematic":    {image, "", nil, 0, `(?s)lab-cp-1: NewMachinesOnly.*no running node installs`},
		"other platform":  {image, "", []string{"platform: metal", "platform: nocloud"}, 0, `lab-cp-1: NewMachinesOnly`},
		"with an upgrade": {image, "", []string{"platform: metal", "platform: nocloud", "v1.13.6", "v1.13.7"}, 0, `(?s)lab-cp-1: Upgrade.*image \(NewMachinesOnly\)`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			after := caseFiles + filepath.Dir(tc.before) + "/after.yaml"
			if tc.edits != nil {
				after = edited(t, caseFiles+tc.before, tc.edits...)
			}

			g := NewWithT(t)
			out, _ := exits(g, tc.code, append([]string{"diff", "--from", caseFiles + tc.before, "-f", after}, strings.Fields(tc.flags)...)...)
			g.Expect(out).To(MatchRegexp(tc.want))
		})
	}
}

// The file causes a warning about missing extensions. diff reports only warnings that a change introduces, so comparing
// the file with itself must print none.
func TestDiffOmitsExistingWarnings(t *testing.T) {
	t.Parallel()

	const file = caseFiles + "comment-lacks-warning/after.yaml"

	_, _, errOut := runCLI("diff", "--from", file, "-f", file)
	NewWithT(t).Expect(errOut).To(BeEmpty())
}

// The diff command cannot read SOPS-encrypted values. A machine's effect is Unknown if ciphertext that it may use has
// changed, and Unchanged if the ciphertext is the same or the Secret is unrelated.
func TestDiffReportsAnUnknownEffectForEncryptedValues(t *testing.T) {
	t.Parallel()

	const cluster = caseFiles + "secret-hides-change/before.yaml"

	encrypted := func(name, value string) string {
		return tempFile(t, fmt.Sprintf("{apiVersion: v1, kind: Secret, metadata: {name: %q}, stringData: {passphrase: 'ENC[%s]'}, sops: {version: 3.9.0}}", name, value))
	}

	// staticPod returns a patch whose pod comes from a missing ConfigMap. A placeholder is no pod, so diff leaves out the
	// whole document.
	staticPod := func(swappiness string) string {
		return hostPatch(t, "", legacyDocument("machine: {sysctls: {vm.swappiness: '"+swappiness+"'}, podsFrom: [{configMapKeyRef: {name: a, key: a}}]}"))
	}

	for name, tc := range map[string]struct{ before, after, want string }{
		"same ciphertext":  {encrypted("disk", "a"), encrypted("disk", "a"), "Unchanged"},
		"other ciphertext": {encrypted("disk", "a"), encrypted("disk", "b"), "Unknown"},
		"encrypted name":   {encrypted("ENC[n]", "a"), encrypted("ENC[n]", "b"), "Unknown"},
		"unrelated Secret": {encrypted("other", "a"), encrypted("other", "b"), "Unchanged"},
		"newly encrypted":  {caseFiles + "secret-hides-change/secret.yaml", encrypted("disk", "a"), "Unknown"},
		"omitted document": {staticPod("1"), staticPod("2"), "Unknown"},
	} {
		t.Run(name, func(t *testing.T) {
			_, out, errOut := runCLI("diff", "--from", cluster, "--from", tc.before, "-f", cluster, "-f", tc.after)
			NewWithT(t).Expect(out).To(ContainSubstring("lab-cp-1: "+tc.want), name+": "+errOut)
		})
	}
}

// The Markdown report limits its list of messages. Here 80 skipped files each cause a note, but the one error, an
// invalid layer, must come first and survive the cut.
func TestMarkdownDiffKeepsErrorsWhenThereAreManyNotes(t *testing.T) {
	t.Parallel()

	g := NewWithT(t)
	head := t.TempDir()

	for i := range 80 {
		app := fmt.Sprintf("%s/app-%d", head, i)
		g.Expect(os.Mkdir(app, 0o750)).To(Succeed())
		g.Expect(os.WriteFile(app+"/skipped.YAML", nil, 0o600)).To(Succeed())
	}

	g.Expect(os.WriteFile(head+"/empty.yaml", nil, 0o600)).To(Succeed())

	invalid := edited(t, hostCluster, "layer: Machine", "layer: Node")

	out, _ := exits(g, ExitFindings, "diff", "-R", "--from", hostCluster, "-f", head, "-f", invalid, "-o", "markdown")
	g.Expect(out).To(MatchRegexp("(?s)Messages\n\n- ` error: .*spec.layer.*- and \\d+ more"))
}

func TestMachineFlagSelectsAMachineByTheNameOfItsTalosHost(t *testing.T) {
	t.Parallel()

	machine := tempFile(t, `apiVersion: cluster.x-k8s.io/v1beta2
kind: Machine
metadata: {name: lab-x7k2p, labels: {cluster.x-k8s.io/control-plane: "", infrastructure.ichor.maesh.dev/host: lab-cp-1}}
spec: {clusterName: lab, version: v1.35.2, bootstrap: {configRef: {apiGroup: bootstrap.ichor.maesh.dev, kind: TalosConfig, name: lab-x7k2p}}}
---
{apiVersion: bootstrap.ichor.maesh.dev/v1alpha1, kind: TalosConfig, metadata: {name: lab-x7k2p}, spec: {platform: Metal}}
`)

	for _, command := range []string{"render --machine lab-cp-1", "explain --machine TalosHost/lab-cp-1"} {
		g := NewWithT(t)
		out, _ := exits(g, ExitFine, append(strings.Fields(command), "-f", hostCluster, "-f", machine, "-o", "json")...)
		g.Expect(out).To(ContainSubstring("lab-x7k2p"))
	}
}
