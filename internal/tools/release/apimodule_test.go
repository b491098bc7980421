// SPDX-License-Identifier: Apache-2.0

package release_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/test/tools"
)

const importer = `package main

import (
	"fmt"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
)

func main() { fmt.Print(bootstrapv1.GroupVersion, " ", controlplanev1.GroupVersion, " ", infrastructurev1.GroupVersion) }
`

func TestProgramImportsTheAPIWithoutTalosOrEtcd(t *testing.T) {
	g := NewWithT(t)
	dir := t.TempDir()

	root, err := tools.RepositoryRoot()
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(os.WriteFile(filepath.Join(dir, "main.go"), []byte(importer), 0o600)).To(Succeed())

	// With the checksums of the API module, the go command needs no checksum database.
	sums, err := os.ReadFile(filepath.Join(root, "api", "go.sum"))
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(os.WriteFile(filepath.Join(dir, "go.sum"), sums, 0o600)).To(Succeed())

	run := func(args ...string) string {
		command := exec.CommandContext(t.Context(), "go", args...)
		command.Dir = dir
		output, err := command.CombinedOutput()
		g.Expect(err).NotTo(HaveOccurred(), "go %v: %s", args, output)

		return string(output)
	}

	const module = "github.com/maesh-dev/ichor/api"

	run("mod", "init", "example.com/importer")
	run("mod", "edit", "-require", module+"@v0.0.0", "-replace", module+"="+filepath.Join(root, "api"))
	g.Expect(run("run", "-mod=mod", ".")).To(ContainSubstring("bootstrap.ichor.maesh.dev/v1alpha1 controlplane.ichor.maesh.dev/v1alpha1"))

	for _, file := range []string{"go.mod", "go.sum"} {
		g.Expect(os.ReadFile(filepath.Join(dir, file))).NotTo(MatchRegexp("siderolabs|etcd"), file)
	}

	// Cluster API's types import the module of CRDs, whose go.mod names etcd. Nothing of it is downloaded or built.
	for edge := range strings.Lines(run("mod", "graph")) {
		g.Expect(edge).To(Or(Not(MatchRegexp("siderolabs|etcd")), MatchRegexp(`^k8s.io/apiextensions-apiserver@\S+ go.etcd.io/`)))
	}
}
