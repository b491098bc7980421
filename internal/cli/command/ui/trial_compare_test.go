// SPDX-License-Identifier: Apache-2.0

package ui

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	"sigs.k8s.io/yaml"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	bootstrapcrd "github.com/maesh-dev/ichor/config/bootstrap/crd"
	"github.com/maesh-dev/ichor/internal/cli/load/admission"
	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
)

const workerManifest = `---
{apiVersion: cluster.x-k8s.io/v1beta2, kind: Machine, metadata: {name: %[1]s, labels: {pool: %[2]s}}, spec: {clusterName: demo, version: v1.36.1,
  infrastructureRef: {name: %[1]s}, bootstrap: {configRef: {apiGroup: bootstrap.ichor.maesh.dev, kind: TalosConfig, name: %[1]s}}}}
---
{apiVersion: bootstrap.ichor.maesh.dev/v1alpha1, kind: TalosConfig, metadata: {name: %[1]s}, spec: {hostname: {source: MachineName}}}
`

// To save time, the preview compares one machine of each group of identical machines. For every patch, the diffs and
// findings must equal those from comparing all eight machines individually.
func TestGroupingIdenticalMachinesDoesNotChangeTheDiff(t *testing.T) {
	g := NewWithT(t)

	var workers strings.Builder
	for _, name := range []string{"web-1", "web-2", "web-3", "db-1", "db-2"} {
		fmt.Fprintf(&workers, workerManifest, name, strings.Split(name, "-")[0])
	}

	rules, err := admission.Load(bootstrapcrd.Bases())
	g.Expect(err).NotTo(HaveOccurred())

	before, err := manifest.Load(manifest.Files{Names: []string{"../../../../examples/demo", "-"}, Stdin: strings.NewReader(workers.String())}, "default", rules)
	g.Expect(err).NotTo(HaveOccurred())

	cluster := before.Clusters[0]
	g.Expect(groupIdentical(subjectsIn(before, cluster))).To(HaveLen(3 + 2))

	lines := func(result comparison) (all []string) {
		for _, diff := range result.diffs {
			all = append(all, fmt.Sprint(diff))
		}

		for _, finding := range result.findings {
			all = append(all, fmt.Sprint(finding.Message, slices.Sorted(slices.Values(finding.Machines))))
		}

		return all
	}

	for _, spec := range []string{
		"documents: [{kind: KernelModuleConfig, kernelModuleConfig: {name: nvme_tcp}}]",
		"machineSelector: {matchLabels: {pool: db}}, documents: [{kind: EnvironmentConfig, environmentConfig: {variables: {A: b}}}]",
		"deletions: [{kind: HostnameConfig}]",
		"machineSelector: {matchLabels: {pool: web}}, documents: [{kind: HostnameConfig, hostnameConfig: {hostname: web-2}}]",
		"machineSelector: {matchLabels: {pool: web}}, documents: [{kind: UserVolumeConfig, userVolumeConfig: {name: incomplete}}]",
	} {
		patch := &bootstrapv1.TalosConfigPatch{}
		g.Expect(yaml.UnmarshalStrict([]byte("{metadata: {name: p, namespace: default}, spec: {layer: Machine, clusterName: demo, "+spec+"}}"), patch)).To(Succeed())

		after := *before
		after.TalosConfigPatches = withReplacement(before.TalosConfigPatches, patch)

		each := compareEach(before, &after, cluster, func(*inventory.Subject) bool { return true })
		g.Expect(each.diffs).To(HaveLen(8))
		g.Expect(lines(compareSets(before, &after, cluster))).To(ConsistOf(lines(each)), spec)
	}
}
