// SPDX-License-Identifier: Apache-2.0

package up_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/test/framework/site"
	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/sim/talossim"
	"github.com/maesh-dev/ichor/test/tools"
)

// earlierRevision is the first release with the up command.
const earlierRevision = "8af1c494"

// The test must build the earlier release. Without -long, TestReleasedStateOpensWholeAndMatchesItsFolder reads that release's state file,
// and TestUpFromAReleaseArchiveCreatesASelfHostedCluster resumes an upgrade after a kill.
func TestUpResumesTheStateOfAnEarlierRelease(t *testing.T) {
	tier.OnlyLong(t)
	t.Parallel()

	earlier := installRevision(t, earlierRevision)
	l := newLab(t, earlier, talossim.Options{Kubernetes: true}, 3, 1)

	// The earlier release names no disk and no host.
	l.unchecked.Store(true)
	l.up(0, "--yes")

	l.edit("cluster.yaml", "version: "+site.BootTalos, "version: "+nextTalos)
	l.killAt("Reboot", "lab-cp-1", "lab-cp-2", "lab-cp-3")

	l.Bin = installed
	l.unchecked.Store(false)

	before := l.changes()
	l.Expect(l.up(2)).To(MatchRegexp("Reboots .*lab-worker-1"))
	l.Expect(l.changes()).To(Equal(before))

	l.up(0, "--yes")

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

// installRevision builds in a directory that is always the same, so that Go's build cache can be reused.
func installRevision(t *testing.T, revision string) string {
	t.Helper()

	g := NewWithT(t)
	root, err := tools.RepositoryRoot()
	g.Expect(err).NotTo(HaveOccurred())

	source, bin := filepath.Join(root, "_artifacts", "up-from"), filepath.Join(filepath.Dir(installed), revision)
	g.Expect(os.MkdirAll(source, 0o755)).To(Succeed())
	t.Cleanup(func() { g.Expect(os.RemoveAll(source)).To(Succeed()) })

	const script = `git -C "$1" archive "$2" | tar -x -C "$3" && make -C "$3" install VERSION=v0.1.0 INSTALL_DIR="$4"`

	output, err := exec.CommandContext(t.Context(), "sh", "-c", script, "sh", root, revision, source, bin).CombinedOutput()
	g.Expect(err).NotTo(HaveOccurred(), "install revision %s, which must be in this clone:\n%s", revision, output)

	return bin
}
