// SPDX-License-Identifier: Apache-2.0

package packaging

import (
	"io"
	"log"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	"github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/tools/release"
	"github.com/maesh-dev/ichor/test/framework/harness"
	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/tools"
)

// The tests package binaries built with default flags: a static or cross build would recompile every dependency.
const hostPlatform = "linux_" + runtime.GOARCH

func newOptions(t *testing.T) release.Options {
	t.Helper()

	root, err := tools.RepositoryRoot()
	NewWithT(t).Expect(err).NotTo(HaveOccurred())

	return release.Options{Root: root, Version: "v0.1.1", Output: t.TempDir()}
}

// run executes a command in dir and returns its output.
func run(t *testing.T, dir string, command ...string) string {
	t.Helper()

	cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
	cmd.Dir = dir
	output, err := cmd.CombinedOutput()
	NewWithT(t).Expect(err).NotTo(HaveOccurred(), "%s", output)

	return string(output)
}

// placeholder writes a script that prints its name. Linking and compressing the real binaries is slow.
func placeholder(t *testing.T, path string) string {
	t.Helper()

	NewWithT(t).Expect(os.MkdirAll(filepath.Dir(path), 0o755)).To(Succeed())
	NewWithT(t).Expect(os.WriteFile(path, []byte("#!/bin/sh\necho "+filepath.Base(path)), 0o755)).To(Succeed())

	return path
}

// WriteImages builds a multi-platform image for each manager from prebuilt binaries, and pushes it if its last argument
// is true. It fails without a registry or the binaries. Each image pulled from a local test registry must run its
// manager as a non-root user.
func TestImagesAreWrittenAndPushed(t *testing.T) {
	g := NewWithT(t)
	o := newOptions(t)
	binaries := t.TempDir()
	server := httptest.NewServer(registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	t.Cleanup(server.Close)

	g.Expect(WriteImages(t.Context(), binaries, o, true)).To(MatchError(ContainSubstring("set REGISTRY")))
	g.Expect(WriteImages(t.Context(), binaries, o, false)).To(MatchError(ContainSubstring("build it first")))

	providers := []string{"bootstrap", "controlplane", "infrastructure"}
	for _, provider := range providers {
		manager := placeholder(t, filepath.Join(t.TempDir(), "ichor-"+provider+"-manager"))

		if tier.Long {
			built, err := harness.BuildProviderVersion(t.Context(), o.Root, provider, o.Version)
			g.Expect(err).NotTo(HaveOccurred())

			manager = built
		}

		// Use a text file as the second platform's binary, so that the test fails if the image index mixes up the platforms.
		for platform, source := range map[string]string{hostPlatform: manager, "linux_386": filepath.Join(o.Root, "LICENSE")} {
			g.Expect(os.MkdirAll(filepath.Join(binaries, platform), 0o755)).To(Succeed())
			g.Expect(os.Symlink(source, filepath.Join(binaries, platform, filepath.Base(manager)))).To(Succeed())
		}
	}

	o.Registry = server.Listener.Addr().String() + "/ichor"
	g.Expect(WriteImages(t.Context(), binaries, o, true)).To(Succeed())

	for _, provider := range providers {
		manager := "ichor-" + provider + "-manager"
		g.Expect(layout.ImageIndexFromPath(filepath.Join(o.Output, manager))).NotTo(BeNil())

		tag, err := name.NewTag(o.Registry + "/" + manager + ":" + o.Version)
		g.Expect(err).NotTo(HaveOccurred())

		image, err := remote.Image(tag, remote.WithPlatform(v1.Platform{OS: "linux", Architecture: runtime.GOARCH}))
		g.Expect(err).NotTo(HaveOccurred())

		file, err := image.ConfigFile()
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(file.Config.User).To(Equal("65532:65532"))

		extract := exec.CommandContext(t.Context(), "tar", "-x")
		extract.Dir = t.TempDir()
		extract.Stdin = mutate.Extract(image)
		g.Expect(extract.Run()).To(Succeed())
		g.Expect(run(t, extract.Dir, "."+file.Config.Entrypoint[0], "--help")).To(ContainSubstring(manager))
	}
}

// A release archive must match its checksum file, and unpack to an executable CLI, its components and the license. The
// binaries are placeholders that print their name; in the long tier, test/e2e/up runs the real CLI from such an
// archive.
func TestArchiveHasTheCLIWithItsComponentsAndAChecksum(t *testing.T) {
	g := NewWithT(t)
	o := newOptions(t)
	binaries := t.TempDir()
	elsewhere := t.TempDir()
	placeholder(t, filepath.Join(binaries, hostPlatform, cli))
	placeholder(t, filepath.Join(binaries, hostPlatform, components, "etcd"))
	g.Expect(WriteArchives(binaries, o)).To(Succeed())

	archive := cli + "_" + o.Version + "_" + hostPlatform + ".tar.gz"
	g.Expect(run(t, o.Output, "sha256sum", "--check", cli+"_SHA256SUMS")).To(ContainSubstring(archive))

	run(t, elsewhere, "tar", "-xzf", filepath.Join(o.Output, archive))
	g.Expect(run(t, elsewhere, "./"+cli)).To(HavePrefix(cli))
	g.Expect(run(t, elsewhere, "./"+components+"/etcd")).To(HavePrefix("etcd"))
	g.Expect(filepath.Join(elsewhere, "LICENSE")).To(BeARegularFile())
}

func TestInstalledCLIWorksOutsideTheCheckout(t *testing.T) {
	g := NewWithT(t)
	o := newOptions(t)
	installed := t.TempDir()
	elsewhere := t.TempDir()

	// Build from a fresh clone only in the long tests, because the clone's different path recompiles all of Ichor's packages.
	source := o.Root
	if tier.Long {
		source = t.TempDir()
		run(t, source, "git", "clone", o.Root, ".")
	}

	run(t, source, "make", "install", "VERSION="+o.Version, "INSTALL_DIR="+installed)
	g.Expect(os.CopyFS(filepath.Join(elsewhere, "cluster"), os.DirFS(filepath.Join(o.Root, "cmd", cli, "testdata", "cluster")))).To(Succeed())

	for _, binary := range []string{filepath.Join(installed, cli), filepath.Join(installed, "kubectl-ichor")} {
		g.Expect(run(t, elsewhere, binary, "version")).To(ContainSubstring(o.Version))
		run(t, elsewhere, binary, "validate", "-f", "cluster")
	}
}
