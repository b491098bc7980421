// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/internal/cli/load/admission"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/cli/load/sops"
	"github.com/maesh-dev/ichor/internal/cli/upstate/share/statekey"
	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// useSOPS gives the real sops a new age key, and a creation rule with the given further fields.
func useSOPS(t *testing.T, rule string) {
	t.Helper()

	for _, program := range []string{"sops", "age-keygen"} {
		if _, err := exec.LookPath(program); err != nil {
			tier.Missing(t, program+" is not on the PATH")
		}
	}

	g := NewWithT(t)
	key := filepath.Join(t.TempDir(), "key")
	g.Expect(exec.CommandContext(t.Context(), "age-keygen", "-o", key).Run()).To(Succeed())

	recipient, err := exec.CommandContext(t.Context(), "age-keygen", "-y", key).Output()
	g.Expect(err).NotTo(HaveOccurred())

	t.Setenv("SOPS_AGE_KEY_FILE", key)
	t.Setenv("SOPS_CONFIG", tempFile(t, "creation_rules: [{path_regex: secrets, age: "+strings.TrimSpace(string(recipient))+", "+rule+"}]"))
}

func stateKeyIn(g Gomega, file string) []byte {
	set, err := manifest.Load(manifest.Files{Names: []string{file}}, "other", admission.Embedded())
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(set.Secrets).NotTo(BeEmpty())

	key := set.Secrets[len(set.Secrets)-1]
	g.Expect(key.Namespace + "/" + key.Name).To(Equal("default/lab-state-key"))
	g.Expect(key.Labels).To(HaveKeyWithValue(clusterv1.ClusterNameLabel, "lab"))
	g.Expect(key.Data[statekey.DataKey]).To(HaveLen(32))

	return key.Data[statekey.DataKey]
}

// init writes the key that encrypts up's state to a private secrets file next to the folder, and adds that file to
// .gitignore.
func TestInitWritesTheStateKeyBesideTheFolderAndNeverLosesASecret(t *testing.T) {
	g := NewWithT(t)
	root := t.TempDir()

	node, err := talossim.ForTest(t, talossim.Options{}).Start(t.Context(), talossim.NodeOptions{
		Name: "host", Blank: true, Metal: true, Image: "ghcr.io/siderolabs/installer:v1.13.9",
		Disks: []talossim.Disk{{Name: "sda", Size: 40 << 30, Transport: "sata", Serial: "S1"}},
	}, nil)
	g.Expect(err).NotTo(HaveOccurred())

	folder := filepath.Join(root, "clusters", "home")
	file := filepath.Join(root, "clusters", "home-secrets.yaml")
	args := []string{"init", "lab", "--control-plane", node.Address(), "--output-dir", folder + "/"}

	out, _ := exits(g, ExitFine, args...)
	g.Expect(out).To(And(ContainSubstring("--secrets-file "+file), ContainSubstring(".gitignore now lists it")))
	g.Expect(os.Stat(file)).To(HaveField("Mode()", os.FileMode(0o600)))

	key := stateKeyIn(g, file)

	// A second run keeps the key, and does not repeat the .gitignore entry.
	g.Expect(os.RemoveAll(folder)).To(Succeed())
	exits(g, ExitFine, args...)
	g.Expect(stateKeyIn(g, file)).To(Equal(key))
	g.Expect(textOf(t, filepath.Join(root, "clusters", ".gitignore"))).To(Equal("/home-secrets.yaml\n"))
	g.Expect(os.RemoveAll(folder)).To(Succeed())

	// A file with other content is never overwritten, and no folder is created.
	for _, content := range []string{"{apiVersion: v1, kind: Secret, metadata: {name: mine}}", "certs: {os: hunter2}"} {
		g.Expect(os.WriteFile(file, []byte(content), 0o600)).To(Succeed())
		g.Expect(outputOf(args...)).To(ContainSubstring("already exists with different content"))
		g.Expect(textOf(t, file)).To(Equal(content))
		g.Expect(folder).NotTo(BeADirectory())
	}
}

// With --sops, adopt encrypts the secrets file under the user's SOPS rule, and other commands decrypt it, even from
// standard input. A later run without the flag must keep both the encryption and the state key.
func TestAdoptEncryptsTheSecretsFileAndCommandsReadIt(t *testing.T) {
	for name, rule := range map[string]string{"all fields": "", "only the data": "encrypted_regex: '^(data|stringData)$'"} {
		t.Run(name, func(t *testing.T) {
			useSOPS(t, rule)

			a := newAdoption(t, 13)
			a.addCustomized(1, 0)
			a.Expect(a.succeeds("--sops")).To(ContainSubstring("sops decrypt " + a.secrets + " | kubectl apply --server-side"))
			a.Expect(textOf(t, a.secrets)).To(And(ContainSubstring("ENC["), Not(ContainSubstring(a.Bundle.Secrets.BootstrapToken))))
			a.rendersItsConfigs()

			_, out, messages := runWithInput(textOf(t, a.secrets), "validate", "-f", a.folder, "-f", "-")
			a.Expect(out + messages).To(And(ContainSubstring("0 errors"), Not(ContainSubstring("SOPS"))))

			key := stateKeyIn(a, a.secrets)

			a.Expect(os.RemoveAll(a.folder)).To(Succeed())
			a.succeeds()
			a.Expect(textOf(t, a.secrets)).To(ContainSubstring("ENC["), "a second run without --sops")
			a.Expect(stateKeyIn(a, a.secrets)).To(Equal(key))
		})
	}
}

func TestAdoptWritesNothingUnlessSOPSEncryptsEverySecret(t *testing.T) {
	for name, tc := range map[string]struct{ rule, file, want string }{
		"a rule for other fields": {"encrypted_regex: '^key$'", "secrets.yaml", "leaves a secret unencrypted"},
		"no rule":                 {"", "other.yaml", "no matching creation rules"},
	} {
		t.Run(name, func(t *testing.T) {
			useSOPS(t, tc.rule)

			a := newAdoption(t, 13)
			a.add("cp")

			code, output := a.adopt("--sops", "--secrets-file", filepath.Join(filepath.Dir(a.folder), tc.file))
			a.Expect(code).NotTo(BeZero())
			a.Expect(output).To(ContainSubstring(tc.want))
			a.Expect(os.ReadDir(filepath.Dir(a.folder))).To(BeEmpty())
		})
	}
}

// If up cannot decrypt a file, it must fail with the reason (want) instead of applying ciphertext, and must not print
// the secret. Each file is plaintext after encryption, followed by appended. The field variable names an environment
// variable that the case points to a missing path.
func TestUpRejectsWhatIsStillEncrypted(t *testing.T) {
	const secret = "{apiVersion: v1, kind: Secret, metadata: {name: a}, stringData: {a: b}}"

	for name, tc := range map[string]struct {
		plaintext, appended, variable, want string
	}{
		"no sops":          {plaintext: secret, variable: "PATH", want: "sops is not on the PATH"},
		"no key":           {plaintext: secret, variable: "SOPS_AGE_KEY_FILE", want: "sops has no key for it"},
		"a plain addition": {plaintext: secret, appended: "---\n" + strings.Replace(secret, "a: b", "a: hunter2", 1), want: "sops failed with exit status"},
		"a ConfigMap":      {plaintext: "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {a: hunter2}}", want: "only a file of Secrets"},
		"no metadata":      {appended: strings.Replace(secret, "a: b", "a: 'ENC[AES256_GCM,data:a]'", 1), want: "sops failed with exit status"},
	} {
		t.Run(name, func(t *testing.T) {
			useSOPS(t, "encrypted_regex: '^(data|stringData)$'")

			a := newAdoption(t, 13)
			a.addCustomized(1, 0)
			a.succeeds()

			var content []byte

			if tc.plaintext != "" {
				var err error

				content, err = sops.Encrypt("secrets.yaml", []byte(tc.plaintext))
				a.Expect(err).NotTo(HaveOccurred())
			}

			if content = append(content, tc.appended...); tc.variable != "" {
				t.Setenv(tc.variable, filepath.Join(t.TempDir(), "missing"))
			}

			rejects := func(source, secretsFile string) {
				code, _, messages := runWithInput(string(content), "up", a.folder, "--secrets-file", secretsFile)
				a.Expect(messages).To(ContainSubstring(source + " is encrypted and cannot be applied, because " + tc.want))
				a.Expect(messages).NotTo(ContainSubstring("hunter2"))
				a.Expect(code).To(Equal(ExitFindings))
			}

			rejects("standard input", "-")

			inFolder := filepath.Join(a.folder, "more.yaml")
			a.Expect(os.WriteFile(inFolder, content, 0o600)).To(Succeed())
			rejects(inFolder, a.secrets)
		})
	}
}
