// SPDX-License-Identifier: Apache-2.0

package up_test

import (
	"os"
	"path/filepath"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/maesh-dev/ichor/test/framework/site"
	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/framework/workstation"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// The current up must continue from the state that each of these earlier commits wrote. The test has to build them, so
// it runs only in the long tier. In CI, TestReleasedStateOpensWholeAndMatchesItsFolder reads the first one's state
// file, and TestUpAppliesEditsToTheManifestFolder resumes an upgrade after a kill.
func TestUpResumesTheStateOfAnEarlierRelease(t *testing.T) {
	tier.OnlyLong(t)

	for _, revision := range []string{"8af1c494", "fbea7bf1", "b5fc598b", "f2971f8e", "aa23a1e4", "8032a5a9", "9a1edbb7"} {
		t.Run(revision, func(t *testing.T) { resumesTheStateOf(t, revision) })
	}
}

func resumesTheStateOf(t *testing.T, revision string) {
	earlier := filepath.Join(filepath.Dir(installed), revision)
	NewWithT(t).Expect(workstation.InstallRevision(t.Context(), revision, earlier)).To(Succeed())

	l := newLab(t, earlier, talossim.Options{Kubernetes: true}, 3, 1)

	// The earlier release names no disk and no host.
	l.unchecked.Store(true)
	l.up(0, "--yes")

	l.edit("cluster.yaml", "version: "+site.BootTalos, "version: "+nextTalos)
	l.killAt("Reboot", "lab-cp-1", "lab-cp-2", "lab-cp-3")

	l.Bin = installed
	l.unchecked.Store(false)

	before := l.changes()
	l.Eventually(func() error { return l.workload().List(t.Context(), &corev1.NodeList{}) }).Should(Succeed())

	output := l.up(2)
	l.Expect(output).To(MatchRegexp("Reboots .*lab-worker-1"))
	l.Expect(l.changes()).To(Equal(before))

	// If the earlier init wrote no secrets file, this run has written one.
	if _, err := os.Stat(filepath.Join(l.Home, secretsFile)); os.IsNotExist(err) {
		l.Expect(output).To(ContainSubstring(l.state("secrets.yaml") + " is the secrets file"))
		l.Expect(os.Rename(l.state("secrets.yaml"), filepath.Join(l.Home, secretsFile))).To(Succeed())
	}

	// The state has been carried over, so another computer can finish with the secrets file.
	l.Expect(os.RemoveAll(l.state())).To(Succeed())
	l.Expect(l.up(0, "--yes")).To(ContainSubstring("Continuing from the state"))

	for name, node := range l.nodes {
		l.Expect(node.Version()).To(Equal(nextTalos), name)
		l.Expect(node.CallCount(installMethod)).To(Equal(1), name)
		l.Expect(node.CallCount("Reset")).To(BeZero(), name)
	}

	before = l.changes()
	l.Expect(l.up(0)).To(ContainSubstring("has no changes"))
	l.Expect(l.changes()).To(Equal(before))
	l.Expect(l.watch.Check(t.Context())).To(Succeed())
}
