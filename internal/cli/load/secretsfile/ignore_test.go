// SPDX-License-Identifier: Apache-2.0

package secretsfile

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	. "github.com/onsi/gomega"
)

// Writing a plain secrets file adds it to .gitignore, even if its name has glob characters and that file lacks a final
// newline. setIgnored removes the entry again, as encrypting the file does, so that it can be committed.
func TestGitIgnoresASecretsFileUntilItIsEncrypted(t *testing.T) {
	g := NewWithT(t)
	directory := t.TempDir()
	name := filepath.Join(directory, "lab [1]-secrets.yaml")
	untracked := func() string {
		git := exec.CommandContext(t.Context(), "sh", "-c", "git init -q . && git ls-files --others --exclude-standard")
		git.Dir = directory

		out, err := git.Output()
		g.Expect(err).NotTo(HaveOccurred())

		return string(out)
	}

	g.Expect(os.WriteFile(filepath.Join(directory, ".gitignore"), []byte(".gitignore"), 0o600)).To(Succeed())
	g.Expect(WriteOnce(name, []byte("key"))).To(Succeed())
	g.Expect(untracked()).To(BeEmpty())

	g.Expect(setIgnored(name, false)).To(Succeed())
	g.Expect(untracked()).To(Equal("lab [1]-secrets.yaml\n"))
}
