// SPDX-License-Identifier: Apache-2.0

package release

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// unnamedImage is the image placeholder in config/*/manager.
const unnamedImage = "image: controller:latest\n"

// Provider is one of a release's providers.
type Provider struct {
	// Label is the provider's name with its type, as clusterctl writes it, for instance bootstrap-ichor.
	Label string

	// Name and Type are those of clusterctl's configuration.
	Name, Type string

	// Kustomization is the directory of the provider's components, relative to the checkout.
	Kustomization string

	// ComponentsFile is the name of the release file.
	ComponentsFile string

	// Image is the last path element of the manager's image.
	Image string

	// Package is the directory, in the checkout, of the manager's main package.
	Package string

	// Templates is the directory, in the checkout, of an infrastructure provider's cluster templates and ClusterClasses.
	Templates string

	// DefaultFlavor is the flavor that is also published as the template for no flavor.
	DefaultFlavor string

	// RepositoryOnly excludes the provider from releases. It is available only from a checkout.
	RepositoryOnly bool
}

func (p Provider) addTemplates(root string, files map[string][]byte) error {
	if p.Templates == "" {
		return nil
	}

	templates, err := filepath.Glob(filepath.Join(root, filepath.FromSlash(p.Templates), "*.yaml"))
	if err != nil {
		return err
	}

	for _, template := range templates {
		if files[filepath.Base(template)], err = os.ReadFile(template); err != nil {
			return err
		}
	}

	if p.DefaultFlavor != "" {
		files["cluster-template.yaml"] = files["cluster-template-"+p.DefaultFlavor+".yaml"]
	}

	return nil
}

var providers = []Provider{
	{
		Label: "bootstrap-ichor", Name: "ichor", Type: "BootstrapProvider",
		Kustomization: "config/bootstrap/default", ComponentsFile: "bootstrap-components.yaml", Image: "ichor-bootstrap-manager",
		Package: "bootstrap",
	},
	{
		Label: "control-plane-ichor", Name: "ichor", Type: "ControlPlaneProvider",
		Kustomization: "config/controlplane/default", ComponentsFile: "control-plane-components.yaml", Image: "ichor-controlplane-manager",
		Package: "controlplane",
	},
	{
		Label: "infrastructure-ichor", Name: "ichor", Type: "InfrastructureProvider",
		Kustomization: "config/infrastructure/default", ComponentsFile: "infrastructure-components.yaml", Image: "ichor-infrastructure-manager",
		Package: "infrastructure", Templates: "templates", DefaultFlavor: "hosts",
	},
	{
		Label: "infrastructure-sim", Name: "sim", Type: "InfrastructureProvider",
		Kustomization: "test/sim/infrastructure/config/default", ComponentsFile: "infrastructure-components.yaml", Image: "ichor-sim-manager",
		Package: "test/sim/infrastructure", RepositoryOnly: true, Templates: "templates/sim",
	},
}

// Providers returns the providers whose kustomization exists under root.
func Providers(root string) ([]Provider, error) {
	var found []Provider

	for _, provider := range providers {
		_, err := os.Stat(filepath.Join(root, filepath.FromSlash(provider.Kustomization), "kustomization.yaml"))

		switch {
		case err == nil:
			found = append(found, provider)
		case !errors.Is(err, fs.ErrNotExist):
			return nil, err
		}
	}

	if len(found) == 0 {
		return nil, fmt.Errorf("%s has no provider: name the root of a checkout", root)
	}

	return found, nil
}

// Components builds the provider's manifests with the given full image reference.
func (p Provider) Components(ctx context.Context, root, image string) ([]byte, error) {
	components, err := Kustomize(ctx, root, p.Kustomization)
	if err != nil {
		return nil, err
	}

	if count := bytes.Count(components, []byte(unnamedImage)); count != 1 {
		return nil, fmt.Errorf("%s has the image controller:latest %d times: the manager's, and no other, must have it", p.Kustomization, count)
	}

	return bytes.Replace(components, []byte(unnamedImage), []byte("image: "+image+"\n"), 1), nil
}
