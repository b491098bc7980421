// SPDX-License-Identifier: Apache-2.0

package packaging

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/maesh-dev/ichor/internal/tools/release"
)

// WriteImages writes a multi-platform OCI layout for each manager. push uploads them with Docker's or Podman's login.
func WriteImages(ctx context.Context, binaries string, o release.Options, push bool) error {
	if push && o.Registry == "" {
		return errors.New("no registry to push to: set REGISTRY, for example to registry.example.com/ichor")
	}

	providers, err := release.Providers(o.Root)
	if err != nil {
		return err
	}

	for _, provider := range slices.DeleteFunc(providers, func(p release.Provider) bool { return p.RepositoryOnly }) {
		index, err := buildIndex(binaries, provider.Image, o.Version)
		if err != nil {
			return err
		}

		tagged := mutate.AppendManifests(empty.Index, mutate.IndexAddendum{
			Add: index, Descriptor: v1.Descriptor{Annotations: map[string]string{"org.opencontainers.image.ref.name": o.Version}},
		})
		if _, err := layout.Write(filepath.Join(o.Output, provider.Image), tagged); err != nil {
			return err
		}

		if !push {
			continue
		}

		tag, err := name.NewTag(path.Join(o.Registry, provider.Image) + ":" + o.Version)
		if err != nil {
			return err
		}

		if err := remote.WriteIndex(tag, index, remote.WithContext(ctx), remote.WithAuthFromKeychain(authn.DefaultKeychain)); err != nil {
			return fmt.Errorf("push %s: %w", tag, err)
		}
	}

	return nil
}

func buildIndex(binaries, manager, version string) (v1.ImageIndex, error) {
	found, err := find(binaries, "linux_*", manager)
	if err != nil {
		return nil, err
	}

	var images []mutate.IndexAddendum

	for _, binary := range found {
		platform := &v1.Platform{OS: "linux", Architecture: strings.TrimPrefix(filepath.Base(filepath.Dir(binary)), "linux_")}

		image, err := buildImage(binary, platform, version)
		if err != nil {
			return nil, fmt.Errorf("build image from %s: %w", binary, err)
		}

		images = append(images, mutate.IndexAddendum{Add: image, Descriptor: v1.Descriptor{Platform: platform}})
	}

	return mutate.AppendManifests(empty.Index, images...), nil
}

// buildImage returns an image that holds only the manager. Keep it in sync with the Dockerfile.
func buildImage(binary string, platform *v1.Platform, version string) (v1.Image, error) {
	content, err := compress(entry{"manager", binary, 0o755})
	if err != nil {
		return nil, err
	}

	open := func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(content)), nil }

	layer, err := tarball.LayerFromOpener(open, tarball.WithMediaType(types.OCILayer))
	if err != nil {
		return nil, err
	}

	base, err := mutate.ConfigFile(mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON), &v1.ConfigFile{
		OS: platform.OS, Architecture: platform.Architecture, RootFS: v1.RootFS{Type: "layers"},
		Config: v1.Config{
			Entrypoint: []string{"/manager"}, User: "65532:65532",
			Labels: map[string]string{"org.opencontainers.image.version": version, "org.opencontainers.image.licenses": "Apache-2.0"},
		},
	})
	if err != nil {
		return nil, err
	}

	return mutate.AppendLayers(base, layer)
}
