// SPDX-License-Identifier: Apache-2.0

package cli_test

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli"
)

// editedCluster writes a cluster on Talos v1.13.9 and Kubernetes v1.35.2, with pairs of strings replaced.
func editedCluster(t *testing.T, replacements ...string) string {
	t.Helper()

	g, name := NewWithT(t), filepath.Join(t.TempDir(), "cluster.yaml")
	base, err := os.ReadFile("testdata/diff/add-module/before.yaml")
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(os.WriteFile(name, []byte(strings.NewReplacer(replacements...).Replace(string(base))), 0o600)).To(Succeed())

	return name
}

func outputOf(args ...string) string {
	var out bytes.Buffer

	cli.Main(slices.Concat([]string{"clusterctl-ichor"}, args), "test", genericiooptions.IOStreams{Out: &out, ErrOut: &out})

	return out.String()
}

func TestReleaseThatBreaksISCSIIsReportedOnlyToItsUsers(t *testing.T) {
	const warning = "no longer attach; use a later release (https://github.com/siderolabs/extensions/issues/1182)"

	g := NewWithT(t)
	on := func(talos, extension string) string {
		return editedCluster(t, "v1.13.9", talos+"\n    schematic: {extensions: [siderolabs/"+extension+"]}")
	}

	g.Expect(outputOf("validate", "-f", on("v1.13.8", "iscsi-tools"))).To(ContainSubstring(warning))
	g.Expect(outputOf("validate", "-f", on("v1.13.8", "zfs"))).To(And(ContainSubstring("0 errors"), Not(ContainSubstring("iSCSI"))))
	g.Expect(outputOf("validate", "-f", on("v1.13.9", "iscsi-tools"))).To(And(ContainSubstring("0 errors"), Not(ContainSubstring("iSCSI"))))

	g.Expect(outputOf("diff", "--from", on("v1.13.7", "iscsi-tools"), "-f", on("v1.13.8", "iscsi-tools"))).To(ContainSubstring(warning))
	g.Expect(outputOf("diff", "--from", on("v1.13.7", "iscsi-tools"), "-f", on("v1.13.9", "iscsi-tools"))).To(ContainSubstring("is patched"))
	g.Expect(outputOf("diff", "--from", on("v1.13.7", "zfs"), "-f", on("v1.13.8", "zfs"))).To(And(ContainSubstring("Reinstall"), Not(ContainSubstring("iSCSI"))))
}

func TestDiffRejectsAnUpgradeOfAnEtcdThatIsTooOld(t *testing.T) {
	g, after := NewWithT(t), editedCluster(t, "v1.13.9", "v1.14.1")

	g.Expect(outputOf("diff", "--from", editedCluster(t, "v1.13.9", "v1.13.0"), "-f", after)).To(MatchRegexp(`Impossible(.|\n)*older than 3.6.11`))
	g.Expect(outputOf("diff", "--from", editedCluster(t, "v1.13.9", "v1.13.1"), "-f", after)).To(
		And(ContainSubstring("Reinstall"), Not(ContainSubstring("Impossible"))))
}

func TestDiffRejectsAPathThatPooledWorkersWouldBlock(t *testing.T) {
	g := NewWithT(t)
	preview := func(maxUnavailable string) string {
		after := editedCluster(t, "v1.13.9", "v1.14.1", "      version: v1.35.2", "      version: v1.37.0",
			"\n  version: v1.35.2\n", "\n  version: v1.37.0\n"+stepwise,
			"  replicas: 4\n", "  replicas: 2\n  rollout: {strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 0, maxUnavailable: "+maxUnavailable+"}}}\n")

		return outputOf("diff", "--from", editedCluster(t, "v1.13.9", "v1.14.1", "v1.35.2", "v1.33.7"), "-f", after)
	}

	g.Expect(preview("1")).To(And(ContainSubstring("Impossible"), MatchRegexp(`v1.36.3 -> blocked: MachineDeployment lab-workers: .*a second edit`)))
	g.Expect(preview("2")).To(And(ContainSubstring("-> Kubernetes v1.37.0\n"), Not(ContainSubstring("Impossible"))))
}
