// SPDX-License-Identifier: Apache-2.0

package release

import (
	"crypto/sha256"
	"encoding/hex"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/maesh-dev/ichor/test/framework/check"
)

var root = filepath.Join("..", "..", "..")

// A release version that clusterctl would not accept is rejected with an error that says how to fix it.
func TestOnlyVersionsThatClusterctlAcceptsAreBuilt(t *testing.T) {
	metadata, err := os.ReadFile(filepath.Join(root, MetadataFile))
	check.NoError(t, err)

	tests := map[string]struct{ version, want string }{
		"release":        {"v0.1.0", ""},
		"pre-release":    {"v0.1.1-rc.1", ""},
		"without a v":    {"0.1.0", `version "0.1.0": clusterctl requires a semantic version with a v prefix, such as v0.1.0`},
		"a commit":       {"dbc0e4d", `version "dbc0e4d": clusterctl requires a semantic version with a v prefix, such as v0.1.0`},
		"none":           {"", `version "": clusterctl requires a semantic version with a v prefix, such as v0.1.0`},
		"unknown series": {"v7.3.0", "version v7.3.0: metadata.yaml has no releaseSeries with major 7 and minor 3: add it"},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			check.Error(t, checkVersion(test.version, metadata), test.want)
		})
	}
}

// Without an image registry, the release writes no files.
func TestReleaseRequiresARegistry(t *testing.T) {
	output := filepath.Join(t.TempDir(), "out")

	err := Write(t.Context(), Options{Root: root, Version: "v0.1.0", Output: output})
	if err == nil || !strings.HasPrefix(err.Error(), "no registry: ") {
		t.Errorf("error: %v", err)
	}

	if _, err := os.Stat(output); !os.IsNotExist(err) {
		t.Errorf("something was written: %v", err)
	}
}

// The release's manifests name the manager images, and its checksum file covers its files. The test also checks that
// adding a release to a clusterctl repository keeps the versions already in it.
func TestReleaseFilesHaveImagesAndChecksums(t *testing.T) {
	output := t.TempDir()
	options := Options{Root: root, Version: "v0.1.0", Registry: "registry.example.com/ichor", Output: filepath.Join(output, "release")}

	check.NoError(t, Write(t.Context(), options))

	for file, image := range map[string]string{
		"bootstrap-components.yaml": "ichor-bootstrap-manager", "control-plane-components.yaml": "ichor-controlplane-manager",
		"infrastructure-components.yaml": "ichor-infrastructure-manager",
	} {
		t.Run(file, func(t *testing.T) {
			components := read(t, options.Output, file)
			if !strings.Contains(components, "image: registry.example.com/ichor/"+image+":v0.1.0\n") || strings.Contains(components, "controller:latest") {
				t.Errorf("%s does not have the image of the release", file)
			}
		})
	}

	// The release has the cluster templates, with the one for hosts as the default, and a clusterctl config that points to
	// GitHub.
	for _, template := range []string{
		"cluster-template-hosts.yaml",
		"cluster-template-metal3.yaml", "cluster-template-proxmox.yaml", "cluster-template-vsphere.yaml", "cluster-template-hetzner.yaml",
		"cluster-template-kubevirt.yaml", "cluster-template-openstack.yaml", "cluster-template-aws.yaml", "cluster-template-tinkerbell.yaml",
	} {
		check.EqualIn(t, template, read(t, root, "templates", template), read(t, options.Output, template))
	}

	onHosts := read(t, root, "templates", "cluster-template-hosts.yaml")
	check.Equal(t, onHosts, read(t, options.Output, "cluster-template.yaml"))
	check.Contains(t, read(t, options.Output, ConfigFile), "url: https://github.com/maesh-dev/ichor/releases/v0.1.0/control-plane-components.yaml\n")
	check.Equal(t, "https://github.com/a/fork/releases/v0.1.1/bootstrap-components.yaml", Options{GitHubRepository: "a/fork", Version: "v0.1.1"}.published()[0].URL)
	checkSums(t, options.Output)

	files, err := os.ReadDir(options.Output)
	check.NoError(t, err)

	for _, file := range files {
		if strings.Contains(read(t, options.Output, file.Name()), "kind: Sim") {
			t.Errorf("%s needs the simulated provider, which is not released", file.Name())
		}
	}

	// A local clusterctl repository keeps both versions, and also has the simulated provider.
	options.Output = filepath.Join(output, "repository")
	for _, options.Version = range []string{"v0.1.0", "v0.1.1"} {
		check.NoError(t, WriteRepository(t.Context(), options))
	}

	for _, version := range []string{"v0.1.0", "v0.1.1"} {
		for label, image := range map[string]string{
			"bootstrap-ichor": "ichor-bootstrap-manager", "control-plane-ichor": "ichor-controlplane-manager", "infrastructure-ichor": "ichor-infrastructure-manager",
		} {
			file := strings.TrimSuffix(label, "-ichor") + "-components.yaml"
			check.Contains(t, read(t, options.Output, label, version, file), image+":"+version+"\n")
		}

		// clusterctl looks for templates with the infrastructure provider.
		check.Equal(t, onHosts, read(t, options.Output, "infrastructure-ichor", version, "cluster-template.yaml"))
		read(t, options.Output, "infrastructure-ichor", version, "cluster-template-hosts.yaml")
		read(t, options.Output, "infrastructure-sim", version, "cluster-template.yaml")
		read(t, options.Output, "infrastructure-sim", version, "clusterclass-ichor.yaml")

		if _, err := os.Stat(filepath.Join(options.Output, "infrastructure-sim", version, "cluster-template-metal3.yaml")); !os.IsNotExist(err) {
			t.Errorf("the simulated provider has a template for another: %v", err)
		}
	}

	entries, err := ReadConfig(filepath.Join(options.Output, ConfigFile))
	check.NoError(t, err)

	url := func(label, file string) string { return filepath.Join(options.Output, label, "latest", file) }
	want := []Entry{
		{Name: "ichor", Type: "BootstrapProvider", URL: url("bootstrap-ichor", "bootstrap-components.yaml")},
		{Name: "ichor", Type: "ControlPlaneProvider", URL: url("control-plane-ichor", "control-plane-components.yaml")},
		{Name: "ichor", Type: "InfrastructureProvider", URL: url("infrastructure-ichor", "infrastructure-components.yaml")},
		{Name: "sim", Type: "InfrastructureProvider", URL: url("infrastructure-sim", "infrastructure-components.yaml")},
	}

	check.Equal(t, want, entries)
}

// An image holds only its manager, so the binary itself must embed the public root CAs and the time zone database. No
// test can reach a server with a public certificate, so this one checks the imports.
func TestEveryManagerEmbedsThePublicCAsAndTheTimeZones(t *testing.T) {
	for _, provider := range providers {
		if provider.RepositoryOnly {
			continue
		}

		linked, err := exec.CommandContext(t.Context(), "go", "list", "-deps", filepath.Join(root, provider.Package)).Output()
		check.NoError(t, err)

		for _, needed := range []string{"golang.org/x/crypto/x509roots/fallback", "time/tzdata"} {
			if !slices.Contains(strings.Fields(string(linked)), needed) {
				t.Errorf("%s does not import %s", provider.Image, needed)
			}
		}
	}
}

// checkSums verifies that the checksum file covers exactly the files next to it, in sha256sum format.
func checkSums(t *testing.T, directory string) {
	t.Helper()

	files, err := os.ReadDir(directory)
	check.NoError(t, err)

	var want strings.Builder

	for _, each := range files {
		if each.Name() != checksumsFile {
			sum := sha256.Sum256([]byte(read(t, directory, each.Name())))
			want.WriteString(hex.EncodeToString(sum[:]) + "  " + each.Name() + "\n")
		}
	}

	if len(files) < 4 {
		t.Errorf("the release has %d files only", len(files))
	}

	check.Equal(t, want.String(), read(t, directory, checksumsFile))
}

func read(t *testing.T, elements ...string) string {
	t.Helper()

	content, err := os.ReadFile(filepath.Join(elements...))
	check.NoError(t, err)

	return string(content)
}
