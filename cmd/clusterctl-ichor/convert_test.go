// SPDX-License-Identifier: Apache-2.0

package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/cli"
)

// convert writes credentials only to the secrets file, which only its owner can read.
func TestCredentialsGoOnlyToTheSecretsFile(t *testing.T) {
	t.Parallel()
	g := NewWithT(t)

	const key = "4MG8VQdTXVs4wvwSZxdsdPdRLRYGxtVjp5XAq28GF3E="

	file := filepath.Join(t.TempDir(), "secret.yaml")
	got := run("", "convert", "-f", convertFiles+"/wireguard.yaml", "--secrets-file", file, "--no-render").exits(g, cli.ExitFine)
	g.Expect(got.out + got.errOut).NotTo(ContainSubstring(key))
	g.Expect(got.out).To(ContainSubstring("privateKeySecretRef:\n        key: WireguardConfig.wg0.privateKey\n        name: wireguard\n"))
	g.Expect(got.errOut).To(Equal("note: credentials are in Secret wireguard, whose manifest is in " + file +
		": keep that file out of Git, or encrypt it, and apply it with the patch\n"))

	g.Expect(os.Stat(file)).To(HaveField("Mode()", fs.FileMode(0o600)))

	g.Expect(textOf(g, file)).To(Equal(`apiVersion: v1
kind: Secret
metadata:
  labels:
    clusterctl.cluster.x-k8s.io/move: ""
  name: wireguard
stringData:
  WireguardConfig.wg0.peers.0.presharedKey: ` + key + `
  WireguardConfig.wg0.privateKey: ` + key + `
type: Opaque
`))

	g.Expect(os.ReadDir(filepath.Dir(file))).To(ConsistOf(HaveField("Name()", ".gitignore"), HaveField("Name()", filepath.Base(file))), "nothing half-written is left behind")
}

// convert must not overwrite an existing secrets file, which may hold the only copy of some credentials.
func TestExistingSecretsFileIsNotOverwritten(t *testing.T) {
	t.Parallel()
	g := NewWithT(t)

	file := filepath.Join(t.TempDir(), "secret.yaml")
	g.Expect(os.WriteFile(file, []byte("from before"), 0o600)).To(Succeed())

	args := []string{"convert", "-f", convertFiles + "/wireguard.yaml", "--secrets-file", file, "--no-render"}
	refused := run("", args...).exits(g, cli.ExitUsage)
	g.Expect(refused.out).To(BeEmpty())
	g.Expect(refused.errOut).To(ContainSubstring(file + " already exists with different content: delete it if it is no longer needed, or choose another file"))
	g.Expect(os.ReadFile(file)).To(Equal([]byte("from before")))

	g.Expect(os.Remove(file)).To(Succeed())

	first := run("", args...).exits(g, cli.ExitFine)
	g.Expect(os.Chmod(file, 0o644)).To(Succeed()) //nolint:gosec // what others can read becomes private
	g.Expect(run("", args...)).To(Equal(first), "the same may be written again")

	g.Expect(os.Stat(file)).To(HaveField("Mode()", fs.FileMode(0o600)))
}

// convert prints a note for each legacy v1alpha1 setting that the config contract replaces with a newer document kind.
// Talos accepts the legacy setting, but the newer document overrides it regardless of patch order.
func TestConvertNotesLegacySettingsThatTheConfigContractReplaces(t *testing.T) {
	t.Parallel()
	g := NewWithT(t)

	const document = "machine:\n  sysctls:\n    vm.swappiness: \"1\"\n  registries:\n    mirrors:\n      docker.io:\n        endpoints: [https://mirror.example.com]\n"

	newest := run(document, "convert", "-f", "-", "--name", "a", "--contract", "v1.14").exits(g, cli.ExitFine)
	g.Expect(newest.errOut).To(Equal("note: -:2: document 0: Config: /machine/sysctls: is a legacy setting: config contract v1.14 replaces it with SysctlConfig (params)\n" +
		"note: -:5: document 0: Config: /machine/registries/mirrors: is a legacy setting: config contract v1.14 replaces it with " +
		"spec.registries of the TalosClusterConfig, or a RegistryMirrorConfig for each registry\n"))

	older := run(document, "convert", "-f", "-", "--name", "a", "--contract", "v1.13").exits(g, cli.ExitFine)
	g.Expect(older.errOut).NotTo(ContainSubstring("SysctlConfig"))
}

// A patch is incomplete only if another patch could supply its missing fields. convert then suggests --no-render.
func TestConvertSuggestsTheNoRenderFlagForAnIncompletePatch(t *testing.T) {
	t.Parallel()
	g := NewWithT(t)

	const note = "use --no-render"

	part := "apiVersion: v1alpha1\nkind: UserVolumeConfig\nname: data\nprovisioning: {diskSelector: {match: system_disk}}\n"
	lacking := run(part, "convert", "-f", "-", "--name", "a").exits(g, cli.ExitFindings)
	g.Expect(lacking.errOut).To(ContainSubstring(note))
	g.Expect(run(part, "convert", "-f", "-", "--name", "a", "--no-render").code).To(BeZero())

	wrong := "apiVersion: v1alpha1\nkind: HostnameConfig\nhostname: worker..1\nauto: \"off\"\n"
	refused := run(wrong, "convert", "-f", "-", "--name", "a").exits(g, cli.ExitFindings)
	g.Expect(refused.errOut).NotTo(ContainSubstring(note))

	alone := run(wrong, "convert", "-f", "-", "--name", "a", "--no-render")
	g.Expect(alone.code).To(Equal(cli.ExitFindings), "admission rejects it")
	g.Expect(alone.errOut).To(ContainSubstring("/hostname: not a hostname"))
}

// If convert fails, it writes neither to standard output nor to a file.
func TestNothingIsWrittenOnFailure(t *testing.T) {
	t.Parallel()
	g := NewWithT(t)

	file := filepath.Join(t.TempDir(), "secret.yaml")
	got := run("", "convert", "-f", convertFiles+"/wireguard.yaml", "-f", convertFiles+"/unfit.yaml", "--secrets-file", file).exits(g, cli.ExitFindings)
	g.Expect(got.out).To(BeEmpty())
	g.Expect(file).NotTo(BeAnExistingFile())

	unwritable := run("", "convert", "-f", convertFiles+"/wireguard.yaml", "--no-render", "--secrets-file", filepath.Join(t.TempDir(), "absent", "secret.yaml")).exits(g, cli.ExitUsage)
	g.Expect(unwritable.out).To(BeEmpty())
	g.Expect(unwritable.errOut).To(ContainSubstring("write the Secret"))

	without := run("", "convert", "-f", convertFiles+"/volume.yaml", "--secrets-file", file).exits(g, cli.ExitFine)
	g.Expect(without.errOut).To(ContainSubstring("no credentials were recognized in the documents"))
	g.Expect(file).NotTo(BeAnExistingFile())
}

func TestConvertedPatchValidates(t *testing.T) {
	t.Parallel()

	for _, name := range []string{"volume", "legacy"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := NewWithT(t)

			converted := run("", "convert", "-f", convertFiles+"/"+name+".yaml", "--contract", "v1.13").exits(g, cli.ExitFine)

			validated := run(converted.out, "validate", "-f", "-").exits(g, cli.ExitFine)
			g.Expect(validated.out).To(Equal("0 errors, 0 warnings; 0 machine configs valid\n"))
		})
	}
}

// convert yields the same output from standard input as from a file, provided that --name supplies the name that would
// come from the file.
func TestConvertReadsStandardInput(t *testing.T) {
	t.Parallel()
	g := NewWithT(t)

	data := textOf(g, convertFiles+"/volume.yaml")
	g.Expect(run(data, "convert", "-f", "-", "--name", "volume")).To(Equal(run("", "convert", "-f", convertFiles+"/volume.yaml")))

	broken := run("machine: [\n", "convert", "-f", "-", "--name", "a").exits(g, cli.ExitUsage)
	g.Expect(broken.out).To(BeEmpty())
}
