// SPDX-License-Identifier: Apache-2.0

package up

import (
	"fmt"
	"strings"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/load/admission"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
)

// The offline commands read Cluster API's v1beta1 objects, but the management cluster of up serves only v1beta2. A
// folder with an otherwise valid cluster must be rejected for one such object.
func TestFolderRejectsAnOlderVersionOfClusterAPI(t *testing.T) {
	g := NewWithT(t)
	c := firstCommit()

	manifests := "---" + fmt.Sprintf(clusterManifests, c.talos, c.rotation, c.controlPlanes, c.kubernetes, c.mode) +
		fmt.Sprintf(hostManifests, "host", "cp", "192.0.2.1", "/dev/sda") +
		"---\n{apiVersion: cluster.x-k8s.io/v1beta1, kind: MachineHealthCheck, metadata: {name: old}, spec: {clusterName: lab}}"

	set, err := manifest.Load(manifest.Files{Names: []string{"-"}, Stdin: strings.NewReader(manifests)}, "ns", admission.Embedded())
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(NewFolder("lab", "", set)).Error().To(MatchError(MatchRegexp(`MachineHealthCheck ns/old: apiVersion: .* only cluster.x-k8s.io/v1beta2`)))
}

// The first commit is compared with a copy that has only its three control-plane hosts and no workers. Adding the
// workers must show only new and unchanged machines, although the empty pool's template is no longer listed.
func TestEmptyPoolThatGetsItsFirstHostsIsNotPreviewedAsDeleted(t *testing.T) {
	g := NewWithT(t)
	empty := firstCommit()
	empty.hosts = empty.hosts[:3]
	empty.workers = 0

	side := func(c commit) analysis.Side {
		found := analysis.NewFindings(c.folder(g).Set)

		return analysis.Side{Findings: found, Subjects: found.Subjects(func(string) {})}
	}

	g.Expect(analysis.CompareFiles(side(empty), side(firstCommit()), true)).
		To(HaveEach(HaveField("Effect", BeElementOf(analysis.EffectUnchanged, analysis.EffectCreated))))
}
