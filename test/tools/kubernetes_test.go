// SPDX-License-Identifier: Apache-2.0

package tools

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/maesh-dev/ichor/internal/controller/launch"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// binaries maps the names of fake programs to the versions that they print.
type binaries map[string]string

func allOf(version string) binaries {
	return binaries{KubeAPIServer: version, KubeControllerManager: version, Kubectl: version}
}

func writeScript(t *testing.T, path, script string) {
	t.Helper()
	write(t, path, "#!/bin/sh\n"+script+"\n")
	check.NoError(t, os.Chmod(path, 0o755))
}

// install writes the programs into a new directory.
func (programs binaries) install(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	for name, version := range programs {
		output := "Kubernetes " + version
		if name == Kubectl {
			output = "Client Version: " + version + "\nKustomize Version: v5.7.1"
		}
		writeScript(t, filepath.Join(dir, name), "echo '"+output+"'")
	}
	return dir
}

// micromambaWith returns a script that installs the programs into its --prefix.
func micromambaWith(t *testing.T, programs binaries) string {
	t.Helper()
	return `while [ "$1" != --prefix ]; do shift; done; export PATH=` + os.Getenv("PATH") + `; mkdir -p "$2/bin"; cp ` + programs.install(t) + `/* "$2/bin"`
}

// builderOn returns a builder with an empty cache, on a computer that has only the given directories on its PATH.
func builderOn(t *testing.T, path ...string) (*Builder, *bytes.Buffer) {
	t.Helper()
	t.Setenv("PATH", strings.Join(path, string(filepath.ListSeparator)))
	t.Setenv("KUBEBUILDER_ASSETS", "")
	progress := &bytes.Buffer{}
	return &Builder{Sources: ".", Cache: t.TempDir(), Kubernetes: filepath.Join(t.TempDir(), "links"), Progress: progress}, progress
}

// linkedVersions chooses Kubernetes, and returns the versions of the binaries that the builder then provides without a build.
func linkedVersions(t *testing.T, b *Builder) binaries {
	t.Helper()
	check.NoError(t, b.LinkKubernetes(t.Context(), b.Kubernetes))
	links, err := os.ReadDir(b.Kubernetes)
	check.NoError(t, err)
	versions := binaries{}
	for _, link := range links {
		versions[link.Name()] = installedVersion(t.Context(), filepath.Dir(mustPath(t, b, link.Name())), link.Name())
	}
	return versions
}

// Compiling Kubernetes takes minutes, so the builder prefers installed binaries of one supported version, and then
// conda-forge's. path lists the fake binaries in each PATH directory, and micromamba is the script of a fake installer.
// want has the versions that must be chosen, and is empty if they must be compiled.
func TestKubernetesIsCompiledOnlyIfNoSupportedBuildIsAtHand(t *testing.T) {
	const supported, newer, tooOld, fromConda = "v1.33.0", "v1.35.2", "v1.32.9", "v1.34.3"

	pinned, err := Version(KubeAPIServer)
	check.NoError(t, err)

	var (
		compiled  = binaries{}
		compiling = "Using Kubernetes " + pinned + ", which takes minutes to build from source"
		working   = micromambaWith(t, allOf(fromConda))
		mixed     = binaries{KubeAPIServer: supported, KubeControllerManager: supported, Kubectl: newer}
	)

	for name, c := range map[string]struct {
		path       []binaries
		micromamba string
		want       binaries
		wantReason string
	}{
		"installed":                             {path: []binaries{allOf(supported)}, micromamba: working, want: allOf(supported)},
		"installed behind another kubectl":      {path: []binaries{{Kubectl: newer}, allOf(supported)}, want: allOf(supported)},
		"installed behind an old version":       {path: []binaries{allOf(tooOld), allOf(newer)}, want: allOf(newer)},
		"installed in two directories":          {path: []binaries{mixed, {Kubectl: supported}}, want: allOf(supported)},
		"too old":                               {path: []binaries{allOf(tooOld)}, want: compiled, wantReason: "micromamba is not on the PATH"},
		"too old, with micromamba":              {path: []binaries{allOf(tooOld)}, micromamba: working, want: allOf(fromConda)},
		"mixed versions":                        {path: []binaries{mixed}, want: compiled},
		"mixed versions, with micromamba":       {path: []binaries{mixed}, micromamba: working, want: allOf(fromConda)},
		"only kubectl, with micromamba":         {path: []binaries{{Kubectl: newer}}, micromamba: working, want: allOf(fromConda)},
		"micromamba fails":                      {micromamba: "echo cannot resolve the host >&2; exit 1", want: compiled, wantReason: "cannot resolve the host"},
		"micromamba installs a part and passes": {micromamba: micromambaWith(t, binaries{Kubectl: fromConda}), want: compiled, wantReason: "do not run"},
	} {
		t.Run(name, func(t *testing.T) {
			path := []string{t.TempDir()}
			if c.micromamba != "" {
				writeScript(t, filepath.Join(path[0], "micromamba"), c.micromamba)
			}
			for _, programs := range c.path {
				path = append(path, programs.install(t))
			}
			b, progress := builderOn(t, path...)

			check.Equal(t, c.want, linkedVersions(t, b))
			if len(c.want) == 0 {
				check.Contains(t, progress.String(), compiling)
				check.Contains(t, progress.String(), c.wantReason)
			} else {
				check.Contains(t, progress.String(), "Using Kubernetes "+c.want[KubeAPIServer]+" from")
			}
		})
	}
}

func TestCondaForgeIsTheOnlyChannelAndIsContactedOnce(t *testing.T) {
	dir := t.TempDir()
	calls := filepath.Join(dir, "calls")
	writeScript(t, filepath.Join(dir, "micromamba"), `echo "$@" >>`+calls+"; "+micromambaWith(t, allOf("v1.34.3")))
	b, _ := builderOn(t, dir)

	for range 2 {
		check.Equal(t, allOf("v1.34.3"), linkedVersions(t, b))
	}

	arguments, err := os.ReadFile(calls)
	check.NoError(t, err)
	check.Equal(t, 1, bytes.Count(arguments, []byte("\n")))
	check.Contains(t, string(arguments), "--override-channels --channel conda-forge ")
}

// The builder first links an installed Kubernetes. Once the cache has a build of the pinned version, the links must
// switch to that.
func TestCachedPinnedKubernetesReplacesAnEarlierChoice(t *testing.T) {
	b, _ := builderOn(t, allOf("v1.34.3").install(t))
	check.Equal(t, allOf("v1.34.3"), linkedVersions(t, b))

	pinned := binaries{}
	for _, name := range kubernetesTools {
		id, err := b.identify(kubernetes(name))
		check.NoError(t, err)
		writeScript(t, b.cached(id), "echo "+id.version)
		pinned[name] = id.version
	}
	check.Equal(t, pinned, linkedVersions(t, b))
}

// The oldest Kubernetes that the test tools accept must be the oldest that the managers support, or tests could run on
// a version that the managers reject.
func TestOldestKubernetesIsThatOfTheManagers(t *testing.T) {
	check.Equal(t, launch.OldestKubernetes, fmt.Sprintf("1.%d", oldestKubernetesMinor))
}
