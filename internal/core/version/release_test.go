// SPDX-License-Identifier: Apache-2.0

package version_test

import (
	"cmp"
	"testing"

	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/check"
)

func mustKubernetes(t *testing.T, s string) version.Kubernetes {
	t.Helper()

	kubernetes, err := version.ParseKubernetes(s)
	check.NoError(t, err)

	return kubernetes
}

// A Talos version must be complete, begin with v, and be of a minor version that Ichor supports. An accepted version
// maps to contract, which for v1.15 is v1.14, the newest. want is the error otherwise.
func TestParseTalosAcceptsOnlySupportedReleases(t *testing.T) {
	t.Parallel()

	var (
		newest  = version.Newest().String()
		next    = version.NextMinor() + ".0"
		full    = `: must be a full version: v<major>.<minor>.<patch>, with an optional pre-release, for example "` + newest + `.0"`
		noV     = `: must be a full version with a leading v, for example "` + newest + `.0"`
		tooOld  = `: older than v1.12.0, the oldest supported version`
		unknown = `: not known to this release, which knows Talos v1.12 to ` + version.NewestKnown()
	)

	tests := map[string]struct {
		in       string
		contract string
		want     string
	}{
		"current":               {in: "v1.14.1", contract: "v1.14"},
		"later patch":           {in: "v1.14.9", contract: "v1.14"},
		"newer than machinery":  {in: "v1.15.0", contract: "v1.14"},
		"oldest":                {in: "v1.12.0", contract: "v1.12"},
		"pre-release":           {in: "v1.14.0-rc.1", contract: "v1.14"},
		"pre-release of oldest": {in: "v1.12.0-alpha.1", want: `talos version "v1.12.0-alpha.1"` + tooOld},
		"too old":               {in: "v1.11.6", want: `talos version "v1.11.6"` + tooOld},
		"next minor":            {in: next, want: `talos version "` + next + `"` + unknown},
		"next major":            {in: "v2.0.0", want: `talos version "v2.0.0"` + unknown},
		"far future":            {in: "v1.99.0", want: `talos version "v1.99.0"` + unknown},
		"minor only":            {in: "v1.14", want: `talos version "v1.14"` + full},
		"major only":            {in: "v1", want: `talos version "v1"` + full},
		"word":                  {in: "latest", want: `talos version "latest"` + noV},
		"empty":                 {in: "", want: `talos version ""` + noV},
		"no v":                  {in: "1.14.1", want: `talos version "1.14.1"` + noV},
		"two v":                 {in: "vv1.14.1", want: `talos version "vv1.14.1"` + full},
		"leading zero":          {in: "v1.014.1", want: `talos version "v1.014.1"` + full},
		"build metadata":        {in: "v1.14.1+x", want: `talos version "v1.14.1+x": must not have build metadata (+...), which no image tag can carry`},
	}

	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			talos, err := version.ParseKnownTalos(tc.in)
			check.Error(t, err, tc.want)

			if tc.want == "" {
				check.Equal(t, []string{tc.in, tc.contract}, []string{talos.String(), talos.Contract().String()})
			}
		})
	}
}

func TestReleasesAreOrderedSemantically(t *testing.T) {
	t.Parallel()

	ascending := []string{"v1.12.0", "v1.12.10", "v1.13.0-beta.0", "v1.13.0-rc.0", "v1.13.0", "v1.14.1"}

	for i, older := range ascending {
		for j, newer := range ascending {
			check.Equal(t, cmp.Compare(i, j), mustTalos(t, older).Compare(mustTalos(t, newer)))
			check.Equal(t, cmp.Compare(i, j), mustKubernetes(t, older).Compare(mustKubernetes(t, newer)))
		}
	}
}

func TestParseKubernetesRequiresAFullVersion(t *testing.T) {
	t.Parallel()

	const full = `: must be a full version: v<major>.<minor>.<patch>, with an optional pre-release, for example "v1.36.1"`

	tests := map[string]struct {
		in     string
		number string
		want   string
	}{
		"with v":         {in: "v1.36.1", number: "1.36.1"},
		"without v":      {in: "1.36.1", number: "1.36.1"},
		"pre-release":    {in: "v1.37.0-rc.1", number: "1.37.0-rc.1"},
		"minor only":     {in: "v1.36", want: `kubernetes version "v1.36"` + full},
		"empty":          {in: "", want: `kubernetes version ""` + full},
		"word":           {in: "stable", want: `kubernetes version "stable"` + full},
		"build metadata": {in: "v1.36.1+k3s1", want: `kubernetes version "v1.36.1+k3s1": must not have build metadata (+...): Talos runs upstream Kubernetes`},
		"other major":    {in: "v2.0.0", want: `kubernetes version "v2.0.0": not a Kubernetes release, for example "v1.36.1"`},
	}

	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			kubernetes, err := version.ParseKubernetes(tc.in)
			check.Error(t, err, tc.want)
			check.Equal(t, tc.number, kubernetes.Number())

			if tc.want == "" && kubernetes.String() != "v"+tc.number {
				t.Errorf("String() = %q, want %q", kubernetes, "v"+tc.number)
			}
		})
	}
}

func TestKubernetesVersionMustSuitTheTalosVersion(t *testing.T) {
	t.Parallel()

	tests := map[string]struct {
		talos      string
		kubernetes string
		want       string
	}{
		"1.12 oldest":            {talos: "v1.12.3", kubernetes: "v1.30.0"},
		"1.12 newest":            {talos: "v1.12.3", kubernetes: "v1.35.7"},
		"1.12 too old":           {talos: "v1.12.3", kubernetes: "v1.29.9", want: "kubernetes version v1.29.9: Talos v1.12.3 only supports Kubernetes 1.30 to 1.35"},
		"1.12 too new":           {talos: "v1.12.3", kubernetes: "v1.36.0", want: "kubernetes version v1.36.0: Talos v1.12.3 only supports Kubernetes 1.30 to 1.35"},
		"1.13 oldest":            {talos: "v1.13.0", kubernetes: "v1.31.0"},
		"1.13 newest":            {talos: "v1.13.0", kubernetes: "v1.36.4"},
		"1.13 too old":           {talos: "v1.13.0", kubernetes: "v1.30.4", want: "kubernetes version v1.30.4: Talos v1.13.0 only supports Kubernetes 1.31 to 1.36"},
		"1.14 oldest":            {talos: "v1.14.1", kubernetes: "v1.32.0"},
		"1.14 newest":            {talos: "v1.14.1", kubernetes: "v1.37.2"},
		"1.14 too old":           {talos: "v1.14.1", kubernetes: "v1.31.1", want: "kubernetes version v1.31.1: Talos v1.14.1 only supports Kubernetes 1.32 to 1.37"},
		"1.14 too new":           {talos: "v1.14.1", kubernetes: "v1.38.0", want: "kubernetes version v1.38.0: Talos v1.14.1 only supports Kubernetes 1.32 to 1.37"},
		"1.15 newest":            {talos: "v1.15.0", kubernetes: "v1.38.1"},
		"1.15 too old":           {talos: "v1.15.0", kubernetes: "v1.32.9", want: "kubernetes version v1.32.9: Talos v1.15.0 only supports Kubernetes 1.33 to 1.38"},
		"pre-release of a Talos": {talos: "v1.14.0-rc.1", kubernetes: "v1.37.0"},
	}

	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			err := version.CheckKubernetes(mustTalos(t, tc.talos), mustKubernetes(t, tc.kubernetes))
			check.Error(t, err, tc.want)
		})
	}

	if version.CheckKubernetes(version.Talos{}, mustKubernetes(t, "v1.36.1")) == nil {
		t.Error("an unset Talos version is accepted as compatible")
	}

	if version.CheckKubernetes(mustTalos(t, "v1.14.1"), version.Kubernetes{}) == nil {
		t.Error("an unset Kubernetes version is accepted as compatible")
	}
}
