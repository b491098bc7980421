// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/internal/core/scaffold"
)

// renovateFinds returns what the preset extracts from a file. Renovate uses RE2, as Go does, and searches each match of
// the first expression with the second.
func renovateFinds(t *testing.T, content string) (found []string) {
	t.Helper()

	var preset struct {
		CustomManagers []struct {
			MatchStringsStrategy, DepNameTemplate string
			MatchStrings                          [2]string
		}
	}

	g := NewWithT(t)
	g.Expect(json.Unmarshal([]byte(textOf(t, "../../docs/gitops/renovate.json")), &preset)).To(Succeed())

	for _, manager := range preset.CustomManagers {
		g.Expect(manager.MatchStringsStrategy).To(Equal("recursive"))

		field := regexp.MustCompile(manager.MatchStrings[1])

		for _, object := range regexp.MustCompile(manager.MatchStrings[0]).FindAllString(content, -1) {
			for _, match := range field.FindAllStringSubmatch(object, -1) {
				found = append(found, manager.DepNameTemplate+" "+match[field.SubexpIndex("currentValue")])
			}
		}
	}

	return found
}

// renovateFinds applies the patterns of the project's Renovate preset. In the manifests that init writes, they must
// find the Talos version and the Kubernetes version of the control plane, which the workers follow, but not bootVersion.
// Line endings and quotes must not matter.
func TestRenovatePresetFindsTheVersionsInAFolderOfInit(t *testing.T) {
	t.Parallel()

	g := NewWithT(t)
	node := hosts.Node{Version: "v1.13.6", Platform: "container"}

	files, _, err := scaffold.Files(scaffold.Options{Name: "lab", TalosVersion: "v1.13.9", KubernetesVersion: "v1.35.4"},
		[]scaffold.Host{{Node: node, Address: "192.0.2.11", ControlPlane: true}, {Node: node, Address: "192.0.2.21"}})
	g.Expect(err).NotTo(HaveOccurred())

	cluster := string(files[0].Content)
	g.Expect(cluster).To(ContainSubstring("bootVersion: v1.13.6"))

	for _, content := range []string{cluster, strings.ReplaceAll(cluster, "\n", "\r\n"), strings.ReplaceAll(cluster, "v1.35.4", `"v1.35.4"`)} {
		t.Run(content, func(t *testing.T) {
			g := NewWithT(t)
			g.Expect(renovateFinds(t, content)).To(ConsistOf("talos v1.13.9", "kubernetes v1.35.4"))
		})
	}
}

func TestRenovatePresetFindsTheVersionOfAMachineDeployment(t *testing.T) {
	t.Parallel()

	found := renovateFinds(t, textOf(t, "testdata/capi/hosts.yaml"))
	NewWithT(t).Expect(found).To(ConsistOf("kubernetes v1.35.4", "kubernetes v1.35.4"), "the control plane and the workers")
}

// In an adopted folder, the Renovate preset must find only the cluster's Talos version and its Kubernetes version.
// It must not update a Talos pool's own version (v1.13.4), a Machine's, or a label that is named version.
func TestRenovatePresetLeavesPoolsAndMachinesOfAnAdoptedFolderAlone(t *testing.T) {
	t.Parallel()

	a := newAdoption(t, 12)
	a.add("cp1", `machine: {nodeLabels: {version: v9.9.9}}`)
	a.Installer = "ghcr.io/siderolabs/installer:v1.13.4"
	a.add("worker1")
	a.succeeds()

	a.Expect(a.allFiles()).To(ContainSubstring("version: v1.13.4"))
	a.Expect(renovateFinds(t, a.allFiles())).To(ConsistOf("talos v1.12.1", "kubernetes v1.34.3"))
}

// For a Cluster with a ClusterClass, the Renovate preset must find the Talos version and spec.topology.version, with
// any line endings or quotes. Other keys named version, in a label or a variable, must not match.
func TestRenovatePresetFindsTheVersionOfATopology(t *testing.T) {
	t.Parallel()

	g := NewWithT(t)
	cluster := regexp.MustCompile(`\$\{TALOS_VERSION[^}]*\}`).ReplaceAllString(textOf(t, "../../templates/cluster-template-hosts-topology.yaml"), "v1.13.9")
	cluster = strings.ReplaceAll(cluster, "${KUBERNETES_VERSION}", "v1.35.4")

	for _, content := range []string{cluster, strings.ReplaceAll(cluster, "\n", "\r\n"), strings.ReplaceAll(cluster, "v1.35.4", `"v1.35.4"`)} {
		g.Expect(renovateFinds(t, content)).To(ConsistOf("talos v1.13.9", "kubernetes v1.35.4"))
	}

	g.Expect(renovateFinds(t, `kind: Cluster
metadata:
  labels:
    version: v9.9.9
spec:
  topology:
    variables:
    - name: addon
      value:
        version: v8.8.8
    version: v1.35.4
`)).To(ConsistOf("kubernetes v1.35.4"))
}
