// SPDX-License-Identifier: Apache-2.0

package up_test

import (
	"os"
	"path/filepath"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

func TestKubernetesCARotationSurvivesKillsAndReplacesTheSecretsFile(t *testing.T) {
	tier.OnlyLong(t) // CI has TestKubernetesCARotationLocksNothingOutDespiteKillsAndOutages.
	t.Parallel()

	l := newLab(t, installed, talossim.Options{Kubernetes: true}, 1, 1)
	l.up(0, "--yes")

	old := l.nodes["lab-worker-1"].KubeletIssuer()

	l.succeeds("rotate-ca", "--kubernetes", "--dir", folder, "--yes")
	l.Expect(l.up(2)).To(And(ContainSubstring("Rotates the Kubernetes CA"), ContainSubstring("rotate-ca --kubernetes --cancel")))

	// The worker goes first, and skips phase 2. These kills therefore hit phases 1 and 3.
	l.killAt("ApplyConfiguration", "lab-cp-1")
	l.killAt("ApplyConfiguration", "lab-worker-1")

	l.Expect(l.up(0, "--yes")).To(ContainSubstring("The Kubernetes CA has been rotated"))
	l.Expect(l.nodes["lab-worker-1"].KubeletIssuer()).NotTo(Equal(old))

	// A colleague gets the new secrets file.
	l.Expect(os.Rename(l.state("secrets.yaml"), filepath.Join(l.Home, secretsFile))).To(Succeed())
	l.Expect(os.RemoveAll(l.state())).To(Succeed())
	l.Expect(l.up(0)).To(endsWithoutAManagementCluster())
	l.Expect(l.kubernetesNodes()).To(HaveLen(2))
}
