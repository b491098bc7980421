// SPDX-License-Identifier: Apache-2.0

package version_test

import (
	"errors"
	"testing"

	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// FirstSupported returns the first Talos version that has a kind, or the field at a pointer within it. Anything older
// than the oldest supported version reports v1.12. An empty want expects an unknown kind.
func TestFieldMapsToTheTalosReleaseThatIntroducedIt(t *testing.T) {
	t.Parallel()

	tests := map[string]struct {
		kind, pointer string
		want          string
	}{
		"legacy document":                {kind: "v1alpha1", want: "v1.12"},
		"old kind":                       {kind: "UserVolumeConfig", want: "v1.12"},
		"old field":                      {kind: "UserVolumeConfig", pointer: "/provisioning/maxSize", want: "v1.12"},
		"field of 1.13":                  {kind: "UserVolumeConfig", pointer: "/mount", want: "v1.13"},
		"below a field of 1.13":          {kind: "UserVolumeConfig", pointer: "/mount/secure", want: "v1.13"},
		"newer field below a newer one":  {kind: "VolumeConfig", pointer: "/mount/disableAccessTime", want: "v1.14"},
		"older field below a newer one":  {kind: "VolumeConfig", pointer: "/mount/secure", want: "v1.13"},
		"name that begins like a field":  {kind: "UserVolumeConfig", pointer: "/mounted", want: "v1.12"},
		"in a list":                      {kind: "ResolverConfig", pointer: "/nameservers/1/tlsServerName", want: "v1.14"},
		"old field in a list":            {kind: "ResolverConfig", pointer: "/nameservers/1/address", want: "v1.12"},
		"argument":                       {kind: "v1alpha1", pointer: "/machine/kubelet/extraArgs/v", want: "v1.12"},
		"argument given more than once":  {kind: "v1alpha1", pointer: "/machine/kubelet/extraArgs/v/0", want: "v1.14"},
		"kind of 1.13":                   {kind: "VRFConfig", want: "v1.13"},
		"kind of 1.14":                   {kind: "KubeNodeConfig", want: "v1.14"},
		"field of a kind of 1.14":        {kind: "KubeNodeConfig", pointer: "/labels/a", want: "v1.14"},
		"kind that does not exist":       {kind: "Kubeletconfig", want: ""},
		"kind of another system":         {kind: "Deployment", want: ""},
		"no kind":                        {kind: "", want: ""},
		"field of an old kind, anywhere": {kind: "OOMConfig", pointer: "/strictCgroupClassOrdering", want: "v1.14"},
	}

	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			got, known := version.FirstSupported(tc.kind, tc.pointer)
			check.Equal(t, tc.want, got.String())
			check.EqualIn(t, "known", tc.want != "", known)
		})
	}
}

func TestFieldsTooNewForTheTalosVersionAreRejected(t *testing.T) {
	t.Parallel()

	volume := []string{"/name", "/provisioning/diskSelector/match", "/mount/disableAccessTime", "/mount/secure", "/trim/enabled"}

	const advice = ": remove the field, or upgrade the machine first"

	tests := map[string]struct {
		talos  string
		kind   string
		fields []string
		want   string
	}{
		"all known":   {talos: "v1.14.1", kind: "UserVolumeConfig", fields: volume},
		"no fields":   {talos: "v1.12.0", kind: "UserVolumeConfig"},
		"newer patch": {talos: "v1.14.9", kind: "KubeNodeConfig", fields: []string{"/labels/a"}},
		"pre-release": {talos: "v1.14.0-rc.1", kind: "KubeNodeConfig"},
		"kind too new": {
			talos: "v1.13.2", kind: "KernelModuleConfig", fields: []string{"/name"},
			want: "document kind KernelModuleConfig needs Talos v1.14 or newer, and the machine runs v1.13.2: remove the document, or upgrade the machine first",
		},
		"fields too new, each named once": {
			talos: "v1.12.3", kind: "UserVolumeConfig", fields: volume,
			want: "field /mount of UserVolumeConfig needs Talos v1.13 or newer, and the machine runs v1.12.3" + advice +
				"\nfield /trim of UserVolumeConfig needs Talos v1.14 or newer, and the machine runs v1.12.3" + advice,
		},
		"field below one that is too new as well": {
			talos: "v1.12.3", kind: "VolumeConfig", fields: []string{"/mount/disableAccessTime"},
			want: "field /mount of VolumeConfig needs Talos v1.13 or newer, and the machine runs v1.12.3" + advice,
		},
		"newer field below one that is known": {
			talos: "v1.13.0", kind: "VolumeConfig", fields: []string{"/mount/disableAccessTime", "/mount/secure"},
			want: "field /mount/disableAccessTime of VolumeConfig needs Talos v1.14 or newer, and the machine runs v1.13.0" + advice,
		},
		"every item of a list": {
			talos: "v1.12.3", kind: "ResolverConfig", fields: []string{"/nameservers/0/protocol", "/nameservers/2/protocol"},
			want: "field /nameservers/0/protocol of ResolverConfig needs Talos v1.14 or newer, and the machine runs v1.12.3" + advice +
				"\nfield /nameservers/2/protocol of ResolverConfig needs Talos v1.14 or newer, and the machine runs v1.12.3" + advice,
		},
		"unknown kind": {talos: "v1.14.1", kind: "UserVolume", want: `talos has no document kind "UserVolume"`},
	}

	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			err := version.CheckDocument(mustTalos(t, tc.talos), tc.kind, tc.fields...)
			check.Error(t, err, tc.want)
		})
	}

	if version.CheckDocument(version.Talos{}, "HostnameConfig") == nil {
		t.Error("an unset Talos knows everything")
	}
}

// The whole /scrub section is new in Talos v1.14. The error for a field within it names that section, the kind, the
// version that added it, and the machine's version.
func TestTooNewErrorNamesTheField(t *testing.T) {
	t.Parallel()

	err := version.CheckDocument(mustTalos(t, "v1.13.2"), "UserVolumeConfig", "/scrub/interval")

	got := &version.TooNewError{}
	if !errors.As(err, &got) {
		t.Fatalf("error %v is no TooNewError", err)
	}

	want := []string{"UserVolumeConfig", "/scrub", "v1.14", "v1.13.2"}
	check.Equal(t, want, []string{got.Kind, got.Field, got.Since.String(), got.Talos.String()})
}
