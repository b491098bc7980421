// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"context"

	runtimeres "github.com/siderolabs/talos/pkg/machinery/resources/runtime"
)

// schematicExtension is the virtual extension that the Image Factory adds. Its version is the schematic's ID.
const schematicExtension = "schematic"

// bootedImage is what only a reboot can change.
type bootedImage struct {
	bootID string

	schematic, schematicYAML string
	extensions               []string
	secureBoot, uki          bool
}

// bootedImage returns the image that the node has booted, cached until its next boot. The result for a node that is not
// ready is not cached, because that node may not have published everything yet.
func (s *session) bootedImage(ctx context.Context) (bootedImage, error) {
	cluster := s.nodes.cluster

	cluster.mu.Lock()
	image := cluster.images[s.m.Name]
	cluster.mu.Unlock()

	if image.bootID != "" && image.bootID == s.facts.bootID {
		return image, nil
	}

	image, err := s.readBootedImage(ctx)
	if err == nil && s.facts.notReady() == "" {
		cluster.mu.Lock()
		cluster.images[s.m.Name] = image
		cluster.mu.Unlock()
	}

	return image, err
}

func (s *session) readBootedImage(ctx context.Context) (bootedImage, error) {
	image := bootedImage{bootID: s.facts.bootID}
	extensions, err := readAll[*runtimeres.ExtensionStatus](ctx, s)

	for _, extension := range extensions {
		if metadata := extension.TypedSpec().Metadata; metadata.Name == schematicExtension {
			image.schematic = metadata.Version
			image.schematicYAML = metadata.ExtraInfo
		} else {
			image.extensions = append(image.extensions, metadata.Name)
		}
	}

	if err != nil {
		return image, err
	}

	err = read(ctx, s, runtimeres.NewSecurityStateSpec(runtimeres.NamespaceName), func(r *runtimeres.SecurityState) {
		image.secureBoot = r.TypedSpec().SecureBoot
		image.uki = r.TypedSpec().BootedWithUKI
	})

	return image, err
}
