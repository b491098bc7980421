// SPDX-License-Identifier: Apache-2.0

package release

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/blang/semver/v4"
	clusterctlv1 "sigs.k8s.io/cluster-api/cmd/clusterctl/api/v1alpha3"
	"sigs.k8s.io/yaml"
)

const (
	// MetadataFile maps each release series to its contract for clusterctl.
	MetadataFile = "metadata.yaml"

	// ConfigFile is the clusterctl configuration of a release or a repository.
	ConfigFile = "clusterctl.yaml"

	checksumsFile = "SHA256SUMS"
	extensionFile = "extensionconfig.yaml"

	// homeRepository is where Ichor is published on GitHub.
	homeRepository = "maesh-dev/ichor"
)

// Options configures a release.
type Options struct {
	// Root of the checkout.
	Root string

	// Version of the release, for instance v0.1.0.
	Version string

	// Registry is the image name prefix without a trailing slash, such as registry.example.com/ichor.
	Registry string

	// GitHubRepository is the OWNER/NAME that publishes the release. It defaults to Ichor's own.
	GitHubRepository string

	// Output is the output directory. It is created if needed.
	Output string
}

// Write writes the files of a release into the output directory, and their checksums.
func Write(ctx context.Context, o Options) error {
	files, err := o.files(ctx, func(p Provider) bool { return !p.RepositoryOnly })
	if err != nil {
		return err
	}

	if files[extensionFile], err = os.ReadFile(filepath.Join(o.Root, "config", "extension", extensionFile)); err != nil {
		return err
	}

	if files[ConfigFile], err = encodeConfig(o.published()); err != nil {
		return err
	}

	var sums strings.Builder

	for _, name := range slices.Sorted(maps.Keys(files)) {
		fmt.Fprintf(&sums, "%x  %s\n", sha256.Sum256(files[name]), name)
	}

	files[checksumsFile] = []byte(sums.String())

	return writeAll(o.Output, files)
}

// published returns clusterctl's entries for this release on GitHub. clusterctl finds later releases from them too.
func (o Options) published() []Entry {
	var entries []Entry

	for _, provider := range providers {
		if !provider.RepositoryOnly {
			url := "https://" + path.Join("github.com", cmp.Or(o.GitHubRepository, homeRepository), "releases", o.Version, provider.ComponentsFile)
			entries = append(entries, Entry{Name: provider.Name, Type: provider.Type, URL: url})
		}
	}

	return entries
}

// WriteRepository writes a clusterctl repository, with a directory per provider and version, and a configuration that
// points to it. Other versions in the output directory are kept.
func WriteRepository(ctx context.Context, o Options) error {
	output, err := filepath.Abs(o.Output)
	if err != nil {
		return err
	}

	found, err := Providers(o.Root)
	if err != nil {
		return err
	}

	entries := make([]Entry, len(found))

	for i, provider := range found {
		// The components files of the infrastructure providers have the same name.
		files, err := o.files(ctx, func(p Provider) bool { return p.Label == provider.Label })
		if err != nil {
			return err
		}

		if err := writeAll(filepath.Join(output, provider.Label, o.Version), files); err != nil {
			return err
		}

		entries[i] = Entry{Name: provider.Name, Type: provider.Type, URL: filepath.Join(output, provider.Label, "latest", provider.ComponentsFile)}
	}

	return WriteConfig(filepath.Join(output, ConfigFile), entries)
}

// Entry is a provider in clusterctl's configuration.
type Entry struct {
	Name string `json:"name"`
	Type string `json:"type"`
	URL  string `json:"url"`
}

// WriteConfig writes a clusterctl configuration that adds the entries to the built-in providers.
func WriteConfig(name string, entries []Entry) error {
	content, err := encodeConfig(entries)
	if err != nil {
		return err
	}

	return writeAll(filepath.Dir(name), map[string][]byte{filepath.Base(name): content})
}

func encodeConfig(entries []Entry) ([]byte, error) {
	return yaml.Marshal(map[string]any{"providers": entries})
}

// ReadConfig returns the providers of a configuration that WriteConfig has written.
func ReadConfig(name string) ([]Entry, error) {
	content, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}

	var config struct {
		Providers []Entry `json:"providers"`
	}
	if err := yaml.UnmarshalStrict(content, &config); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}

	return config.Providers, nil
}

// files returns the metadata and the selected providers' components and templates, by file name.
func (o Options) files(ctx context.Context, wanted func(Provider) bool) (map[string][]byte, error) {
	if o.Registry == "" {
		return nil, errors.New("no registry: specify the registry of the manager images, such as registry.example.com/ichor")
	}

	metadata, err := os.ReadFile(filepath.Join(o.Root, MetadataFile))
	if err != nil {
		return nil, err
	}

	if err := checkVersion(o.Version, metadata); err != nil {
		return nil, err
	}

	found, err := Providers(o.Root)
	if err != nil {
		return nil, err
	}

	files := map[string][]byte{MetadataFile: metadata}

	for _, provider := range found {
		if !wanted(provider) {
			continue
		}

		if files[provider.ComponentsFile], err = provider.Components(ctx, o.Root, path.Join(o.Registry, provider.Image)+":"+o.Version); err != nil {
			return nil, err
		}

		if err := provider.addTemplates(o.Root, files); err != nil {
			return nil, err
		}
	}

	return files, nil
}

func checkVersion(version string, metadata []byte) error {
	number, ok := strings.CutPrefix(version, "v")
	parsed, err := semver.Parse(number)

	if !ok || err != nil {
		return fmt.Errorf("version %q: clusterctl requires a semantic version with a v prefix, such as v0.1.0", version)
	}

	known := &clusterctlv1.Metadata{}
	if err := yaml.UnmarshalStrict(metadata, known); err != nil {
		return fmt.Errorf("%s: %w", MetadataFile, err)
	}

	for _, series := range known.ReleaseSeries {
		if uint64(series.Major) == parsed.Major && uint64(series.Minor) == parsed.Minor {
			return nil
		}
	}

	return fmt.Errorf("version %s: %s has no releaseSeries with major %d and minor %d: add it", version, MetadataFile, parsed.Major, parsed.Minor)
}

func writeAll(directory string, files map[string][]byte) error {
	if err := os.MkdirAll(directory, 0o755); err != nil {
		return err
	}

	for name, content := range files {
		if err := os.WriteFile(filepath.Join(directory, name), content, 0o644); err != nil {
			return err
		}
	}

	return nil
}
