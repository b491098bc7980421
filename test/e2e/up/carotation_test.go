// SPDX-License-Identifier: Apache-2.0

package up_test

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// A rotation of the Kubernetes CA needs confirmation and --revoke-secrets-file, and must finish although up is killed
// twice. A colleague with the old state is told to get the new secrets file, and can then continue. The first argument
// of l.up is the expected exit code.
func TestKubernetesCARotationSurvivesKillsAndReplacesTheSecretsFile(t *testing.T) {
	tier.OnlyLong(t) // CI has TestKubernetesCARotationLocksNothingOutDespiteKillsAndOutages.
	t.Parallel()

	l := newLab(t, installed, talossim.Options{Kubernetes: true}, 1, 1)
	l.up(0, "--yes")

	old := l.nodes["lab-worker-1"].KubeletIssuer()

	colleague := filepath.Join(l.Home, "colleague")
	l.Expect(exec.CommandContext(t.Context(), "cp", "-a", l.state(), colleague).Run()).To(Succeed()) // It keeps the owner.

	l.succeeds("rotate-ca", "--kubernetes", "--dir", folder, "--yes")
	l.Expect(l.up(2)).To(And(ContainSubstring("Rotates the Kubernetes CA"), ContainSubstring("rotate kubernetes-ca --cancel")))

	l.Expect(l.up(1, "--yes")).To(ContainSubstring("add --revoke-secrets-file"))

	// The worker goes first, and skips phase 2. These kills therefore hit phases 1 and 3.
	l.killRunAt(l.startUp("--yes", "--revoke-secrets-file"), "ApplyConfiguration", "lab-cp-1")
	l.killAt("ApplyConfiguration", "lab-worker-1")

	l.Expect(l.up(0, "--yes")).To(ContainSubstring("The Kubernetes CA has been rotated"))
	l.Expect(l.nodes["lab-worker-1"].KubeletIssuer()).NotTo(Equal(old))

	// A colleague has missed the rotation, and then gets the new secrets file.
	rotated := filepath.Join(l.Home, "rotated")
	l.Expect(errors.Join(os.Rename(l.state(), rotated), os.Rename(colleague, l.state()))).To(Succeed())
	l.Expect(l.up(1, "--yes")).To(And(ContainSubstring("Get the new secrets file"), Not(ContainSubstring("--take-over"))))

	l.Expect(os.Rename(filepath.Join(rotated, "secrets.yaml"), filepath.Join(l.Home, secretsFile))).To(Succeed())
	l.up(0, "--secrets-file", secretsFile)

	l.Expect(os.RemoveAll(l.state())).To(Succeed())
	l.Expect(l.up(0)).To(endsWithoutAManagementCluster())
	l.Expect(l.kubernetesNodes()).To(HaveLen(2))
}
