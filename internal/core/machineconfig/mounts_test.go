// SPDX-License-Identifier: Apache-2.0

package machineconfig_test

import (
	"fmt"
	"strings"
	"testing"

	. "github.com/onsi/gomega"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// withMounts returns a worker with the user volume data and with kubelet mounts, each given as SOURCE:DESTINATION[:OPTIONS].
func withMounts(t *testing.T, talos, mounts string) machineconfig.Input {
	t.Helper()

	var entries []string

	for mount := range strings.FieldsSeq(mounts) {
		parts := strings.Split(mount+":bind,rshared,rw", ":")
		entries = append(entries, fmt.Sprintf("{type: bind, source: %s, destination: %s, options: [%s]}", parts[0], parts[1], parts[2]))
	}

	release, err := version.ParseTalos(talos)
	NewWithT(t).Expect(err).NotTo(HaveOccurred())

	in := input(t, "v1.13", asWorker)
	in.Talos = release
	in.Patches = append(in.Patches, talosPatch(t, "a", bootstrapv1.PatchLayerCluster,
		document("UserVolumeConfig", "name: data, provisioning: {diskSelector: {match: '!system_disk'}, minSize: 10GiB}")+
			"\n---\nmachine: {kubelet: {extraMounts: ["+strings.Join(entries, ", ")+"]}}"))

	return in
}

// An extra kubelet mount causes a warning if mounts accumulate, the kubelet cannot start, or a volume is hidden from
// it. mounts is a space-separated list of source:destination[:options]. An empty want expects no warning.
func TestKubeletMountWarnsOnlyIfItIsHarmful(t *testing.T) {
	t.Parallel()

	const (
		accumulates = "leaves more mounts at "
		hides       = "hides the volume from the kubelet"
	)

	for name, tc := range map[string]struct{ talos, mounts, want string }{
		"volume at its own path":   {talos: "v1.13.3", mounts: "/var/mnt/data/:/var/mnt/data", want: ""},
		"two self-binds":           {talos: "v1.13.3", mounts: "/var/mnt/data:/var/mnt/data /var/lib/longhorn:/var/lib/longhorn", want: ""},
		"volume at another path":   {talos: "v1.13.2", mounts: "/var/mnt/data:/var/lib/a", want: ""},
		"all volumes, recursively": {talos: "v1.13.3", mounts: "/var/mnt:/var/mnt:rbind,rshared", want: ""},
		"within a slave mount":     {talos: "v1.13.3", mounts: "/var/a:/var/a:bind,rslave /var/b:/var/a/b", want: ""},

		"self-binds on an old Talos": {talos: "v1.13.2", mounts: "/var/lib/longhorn:/var/lib/longhorn /var/mnt/data/:/var/mnt/data", want: "1: /var/mnt/data is within Talos' own mount"},
		"repeated self-bind":         {talos: "v1.13.3", mounts: "/var/mnt/data:/var/mnt/data /var/mnt/data:/var/mnt/data", want: accumulates + "/var/mnt/data"},
		"volume over a directory":    {talos: "v1.13.3", mounts: "/var/a:/var/b /var/mnt/data:/var/b", want: accumulates + "/var/a"},
		"missing mount point":        {talos: "v1.13.3", mounts: "/var/a:/var/mnt/a", want: "does not start unless /var/mnt/a exists"},
		"all volumes, without rbind": {talos: "v1.13.3", mounts: "/var/mnt:/var/mnt", want: hides},
		"parent of a volume's mount": {talos: "v1.13.3", mounts: "/var/mnt/data:/var/a/b /var/a:/var/a", want: hides},
		"over a volume's slave":      {talos: "v1.13.3", mounts: "/var/mnt/data:/var/a:bind,rslave /var/a:/var/a", want: hides},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			want := BeEmpty()
			if tc.want != "" {
				want = ConsistOf(And(ContainSubstring(tc.want), HaveSuffix("[rule: kubelet-mount]")))
			}

			NewWithT(t).Expect(mustRender(t, withMounts(t, tc.talos, tc.mounts)).Warnings).To(want)
		})
	}
}

// Kubelet mounts that hide a volume for the whole node are an error for a first install, and for a running node that
// does not have them yet (changed). They only cause a warning if the node already runs them, or if the config is only
// proposed (files).
func TestKubeletMountThatHidesAVolumeOnTheHostIsAnErrorUnlessTheNodeRunsIt(t *testing.T) {
	t.Parallel()

	for mounts, finding := range map[string]string{
		"/var/mnt/data:/var/openebs /var/openebs:/var/openebs": "/var/openebs hides the volume at /var/mnt/data for the whole node",
		"/var/mnt/data:/var/a:bind /var/b:/var/a/b":            "/var/b hides the volume at /var/mnt/data/b for the whole node",
	} {
		t.Run(mounts, func(t *testing.T) {
			g := NewWithT(t)
			in := withMounts(t, "v1.13.3", mounts)

			changed := in
			first := in
			files := in
			changed.Running = mustRender(t, withMounts(t, "v1.13.3", "")).Bytes
			first.FirstInstall = true
			files.Proposed = true

			g.Expect(renderWarnings(t, onNode(t, in, in))).To(ContainSubstring(finding))
			g.Expect(renderWarnings(t, files)).To(ContainSubstring(finding))
			g.Expect(machineconfig.Render(changed)).Error().To(MatchError(ContainSubstring(finding)))
			g.Expect(machineconfig.Render(first)).Error().To(MatchError(ContainSubstring(finding)))
		})
	}
}
