// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"encoding/json"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
)

const diffCases = "testdata/diff/"

var schematicA, schematicB = strings.Repeat("a1", 32), strings.Repeat("b2", 32)

// The folder "after" differs from "before" by a patch in a subdirectory, which is not read without -R. Every command
// must note that, on standard error so that JSON stays valid, and in the Markdown report. With -R, diff finds the
// change and prints no note.
func TestCommandsNoteSubdirectoriesSkippedWithoutTheRecursiveFlag(t *testing.T) {
	const (
		before, after = diffCases + "subdirectory/before", diffCases + "subdirectory/after"
		note          = "note: " + after + "/patches: the subdirectory has manifests that are not read: add -R to read subdirectories"
	)

	g := NewWithT(t)

	for _, command := range []string{
		"validate -f " + after, "render -f " + after, "images -f " + after, "explain --machine lab-cp -f " + after,
		"diff --from " + before + " -f " + after, "diff --from " + after + " -f " + before,
	} {
		out, errOut := exits(g, ExitFine, strings.Fields(command+" -o json")...)
		g.Expect(errOut).To(ContainSubstring(note), command)
		g.Expect(json.Valid([]byte(out))).To(BeTrue(), command)
	}

	_, out, _ := runCLI("diff", "--from", before, "-f", after, "-o", "markdown")
	g.Expect(out).To(ContainSubstring(note))

	_, out, errOut := runCLI("diff", "--from", before, "-f", after, "-R")
	g.Expect(out).To(ContainSubstring("2 of 2 change, 2 with a reboot"))
	g.Expect(errOut).To(BeEmpty())
}

// diff must predict which Talos and Kubernetes version changes the controllers would reject. The file plain has Talos
// v1.13.9 and Kubernetes v1.35.2. The file pinned has Talos v1.13.4 and a patch that pins the installer image to
// schematicA and that tag. before and after edit the two sides with old and new strings.
func TestDiffPredictsWhichVersionChangesAreAllowed(t *testing.T) {
	const (
		plain, pinned = "subdirectory/before/cluster.yaml", "pinned-installer/before.yaml"
		workers       = "      version: v1.35.2"
		target, tag   = "version: v1.13.4", ":v1.13.4"
	)

	type edits = []string

	withSchematic := func(id string) string { return target + "\n    schematicID: " + id }
	unpin := edits{"clusterName: lab\n  documents", "clusterName: other\n  documents"}

	for name, test := range map[string]struct {
		file          string
		before, after edits
		want          string
		rejected      bool
	}{
		"Talos skips a minor": {
			file: "skipped-minor/before.yaml", after: edits{"v1.12.6", "v1.14.1"}, rejected: true,
			want: `lab-cp: Impossible.*skips a minor version; first upgrade to the latest patch release of v1.13\n.* 0 with a reboot`,
		},
		"Talos patch downgrade":            {file: plain, after: edits{"v1.13.9", "v1.13.4"}, want: `lab-cp: Impossible.*is a downgrade`, rejected: true},
		"Talos minor downgrade":            {file: plain, after: edits{"v1.13.9", "v1.12.6"}, want: `lab-cp: Impossible.*is a downgrade`, rejected: true},
		"Kubernetes upgrade":               {file: plain, after: edits{"v1.35.2", "v1.36.1"}, want: `lab-workers: Replaced.*lab-cp: Restart`},
		"Talos patch downgrade on request": {file: plain, after: edits{"v1.13.9", "v1.13.4\n    allowDowngradeTo: v1.13.4"}, want: `lab-cp: Upgrade.*v1.13.9 -> v1.13.4`},
		"Talos minor downgrade on request": {
			file: plain, after: edits{"v1.13.9", "v1.12.6\n    allowDowngradeTo: v1.12.6"}, want: `lab-cp: Impossible.*is a downgrade`, rejected: true,
		},
		"the only control-plane node": {
			file: plain, before: edits{"replicas: 3", "replicas: 1"}, after: edits{"replicas: 3", "replicas: 1", "v1.13.9", "v1.14.1"},
			want: `lab-cp: Upgrade.*TCP port 4460.*the reboot is blocked.*allowDowntime`,
		},
		"Kubernetes skips a minor": {
			file: plain, before: edits{"v1.35.2", "v1.33.1"}, rejected: true,
			want: `lab-workers: Impossible.*newer than API server v1.33.1.*lab-cp: Impossible.*cannot skip a minor version: set a v1.34 version first`,
		},
		"Kubernetes minor downgrade": {
			file: plain, after: edits{"v1.35.2", "v1.34.1"}, rejected: true,
			want: `kubelet is downgraded.*lab-cp: Impossible.*minor downgrades are not supported`,
		},
		"Kubernetes patch downgrade": {file: plain, after: edits{"v1.35.2", "v1.35.1"}, want: `lab-cp: Restart.*this is a downgrade to v1.35.1`},
		"workers catch up":           {file: plain, before: edits{workers, "      version: v1.33.1"}, want: `lab-workers: Replaced`},
		"workers go first":           {file: plain, after: edits{workers, "      version: v1.36.1"}, want: `lab-workers: Impossible.*upgrade the control plane first`, rejected: true},
		"workers hold back the control plane": {
			file: plain, before: edits{workers, "      version: v1.32.2"}, after: edits{workers, "      version: v1.32.2", "v1.35.2", "v1.36.1"}, rejected: true,
			want: `lab-cp: Impossible.*lab-workers: kubelet v1.32.2 is too old for API server v1.36.1`,
		},
		"pin blocks an upgrade": {
			file: pinned, after: edits{target, "version: v1.13.9"}, rejected: true,
			want: `lab-cp: Impossible.*` + schematicA + `:v1.13.4, which is not tagged v1.13.9.* 0 with a reboot`,
		},
		"pin follows an upgrade": {file: pinned, after: edits{"v1.13.4", "v1.13.9"}, want: `lab-cp: Upgrade.* 2 with a reboot`},
		"corrected pin unblocks an upgrade": {
			file: pinned, before: edits{target, "version: v1.13.9"}, after: edits{"v1.13.4", "v1.13.9"}, want: `lab-cp: Upgrade.* 2 with a reboot`,
		},
		"existing conflict": {
			file: pinned, before: edits{target, "version: v1.13.9"}, after: edits{target, "version: v1.13.9"}, want: `lab-cp: Unchanged.*not tagged v1.13.9`,
		},
		"only the pinned tag":       {file: pinned, after: edits{tag, ":v1.13.9"}, want: `lab-cp: NewMachinesOnly.*:v1.13.9, which is not tagged v1.13.4`},
		"only the pinned schematic": {file: pinned, after: edits{schematicA, schematicB}, want: `lab-cp: NewMachinesOnly.*image \(NewMachinesOnly\).*no running node installs image \S+` + schematicB},
		"pin overrides the schematic": {
			file: pinned, after: edits{target, withSchematic(schematicB)}, want: `lab-cp: Unchanged.*` + schematicA + `:v1.13.4, which overrides schematic ` + schematicB,
		},
		"pin follows the schematic": {
			file: pinned, after: edits{target, withSchematic(schematicB), schematicA, schematicB}, want: `lab-cp: Upgrade.* 2 with a reboot`,
		},
		"pin moves to spec.talos": {file: pinned, after: append(edits{target, withSchematic(schematicA)}, unpin...), want: `0 of 2 change, 0 with a reboot`},
		"new machine with a stale pin": {
			file: pinned, after: edits{tag, ":v1.13.2", "lab-workers", "lab-gpu"}, want: `lab-gpu: Created\n  Note: [^\n]*:v1.13.2, which is not tagged v1.13.4`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)

			code, out, errOut := runCLI("diff", "--fail-on-impossible", "--from", edited(t, diffCases+test.file, test.before...), "-f", edited(t, diffCases+test.file, test.after...))
			g.Expect(out).To(MatchRegexp("(?s)"+test.want), errOut)
			g.Expect(code).To(Equal(map[bool]int{true: ExitFindings}[test.rejected]), errOut)
		})
	}
}

func TestDiffFailsOnAnImpossibleChangeOnlyWithFailOnImpossible(t *testing.T) {
	for _, name := range []string{"skipped-minor", "pinned-installer", "only-key-replaced"} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)

			args := []string{"diff", "--from", diffCases + name + "/before.yaml", "-f", diffCases + name + "/after.yaml", "-o", "json"}

			want, _ := exits(g, ExitFine, args...)

			out, errOut := exits(g, ExitFindings, append(args, "--fail-on-impossible")...)
			g.Expect(out).To(Equal(want))
			g.Expect(errOut).To(ContainSubstring("the change is impossible for MachineDeployment default/lab-workers"))
		})
	}
}

// validate warns, without failing, if versions in the manifests contradict each other. A "pin" is a patch that sets the
// installer image, which must agree with the TalosClusterConfig's version and schematic. Workers must not be newer than
// the control plane, and a running Machine must be able to reach the Talos version.
func TestValidateReportsInconsistentVersionsAndImages(t *testing.T) {
	const runningMachine = `apiVersion: cluster.x-k8s.io/v1beta2
kind: Machine
metadata: {name: w1}
spec:
  clusterName: lab
  version: v1.35.2
  bootstrap: {configRef: {apiGroup: bootstrap.ichor.maesh.dev, kind: TalosConfigTemplate, name: lab-workers}}
status: {nodeInfo: {osImage: Talos (v1.12.6)}}
---
`

	const cluster = "apiVersion: cluster.x-k8s.io/v1beta2\nkind: Cluster\n"

	for name, test := range map[string]struct{ file, want string }{
		"matching pin": {diffCases + "pinned-installer/before.yaml", `^0 errors, 0 warnings`},
		"stale pin": {
			diffCases + "pinned-installer/after.yaml",
			`after.yaml:\d+: .*TalosConfigPatch default/pinned-installer: .*` + schematicA + `:v1.13.4, which is not tagged v1.13.9.*\n0 errors, 1 warning;`,
		},
		"overridden schematic": {
			edited(t, diffCases+"pinned-installer/before.yaml", "version: v1.13.4", "version: v1.13.4\n    schematicID: "+schematicB),
			schematicA + `:v1.13.4, which overrides schematic ` + schematicB,
		},
		"workers ahead": {
			edited(t, diffCases+"skipped-minor/after.yaml", "      version: v1.35.2", "      version: v1.36.1"),
			`lab-workers: spec.template.spec.version: kubelet v1.36.1 must not be newer than API server v1.35.2`,
		},
		"running Machine": {
			edited(t, diffCases+"skipped-minor/after.yaml", cluster, runningMachine+cluster),
			`spec.talos: cannot upgrade Talos: v1.12.6 to v1.14.1 skips a minor version.*v1.13 \(on w1\)`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)

			out, errOut := exits(g, ExitFine, "validate", "-f", test.file)
			g.Expect(out).To(MatchRegexp(test.want), errOut)
		})
	}
}
