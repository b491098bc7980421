// SPDX-License-Identifier: Apache-2.0

package hosts_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/cli/load/kustomize"
	"github.com/maesh-dev/ichor/test/framework/site"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// convert rewrites a kustomize repository that was written for Sidero Labs' providers. The result must build and create
// a working cluster on two hosts, whose configs still have the original installer image and label.
func TestConvertedRepositoryCreatesAnAvailableCluster(t *testing.T) {
	l := newLab(t, infrav1.FidelityInMemory)
	repository := t.TempDir()
	l.addHost("first")
	l.addHost("second")

	template, err := os.ReadFile("testdata/sidero.yaml")
	l.Expect(err).NotTo(HaveOccurred())

	installer := "factory.talos.dev/metal-installer/" + longhornSchematic + ":" + site.BootTalos
	values := strings.NewReplacer("${CLUSTER}", cluster, "${HOST}", l.endpoint, "${INSTALLER}", installer)

	for name, content := range map[string]string{
		"cluster.yaml":       values.Replace(string(template)),
		"single.yaml":        "{apiVersion: controlplane.cluster.x-k8s.io/v1alpha3, kind: TalosControlPlane, metadata: {name: cp}, spec: {replicas: 1}}",
		"kustomization.yaml": "{resources: [cluster.yaml], patches: [{path: single.yaml}]}",
	} {
		l.Expect(os.WriteFile(filepath.Join(repository, name), []byte(content), 0o600)).To(Succeed())
	}

	output, exit := site.CLI("convert", "-f", repository, "--write")
	l.Expect(exit).To(BeZero(), output)

	built, err := kustomize.Builder{}.Build(repository)
	l.Expect(err).NotTo(HaveOccurred())

	manifests := filepath.Join(t.TempDir(), "built.yaml")
	l.Expect(os.WriteFile(manifests, built, 0o600)).To(Succeed())
	l.Apply(manifests)
	l.UpToDate(2)
	l.Available()

	for name, node := range l.nodes {
		l.Expect(string(node.ActiveConfig())).To(And(ContainSubstring(installer), ContainSubstring("example.com/origin: converted")), name)
	}
}
