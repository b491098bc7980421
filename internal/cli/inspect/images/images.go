// SPDX-License-Identifier: Apache-2.0

// Package images finds the container images that a machine config needs, and looks them up in its mirrors, for the CLI.
package images

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/siderolabs/talos/pkg/machinery/config"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
	"k8s.io/apimachinery/pkg/util/sets"
	utilyaml "sigs.k8s.io/cluster-api/util/yaml"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops/upgradepath"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// List accumulates the images of machines, and warnings about what may be missing.
type List struct {
	Images, Warnings sets.Set[string]

	// Unknown holds the images whose tags no source gives.
	Unknown sets.Set[Unknown]

	// Defaults returns the default images of a Talos release.
	Defaults func(release string) version.Images
}

// Unknown is an image that a Talos release chooses, and whose tag is not known.
type Unknown struct {
	Image version.Image `json:"image"`

	// Talos is empty if the machine's version is not specified.
	Talos string `json:"talos"`
}

// NewList returns an empty list.
func NewList(defaults func(release string) version.Images) List {
	return List{sets.New[string](), sets.New[string](), sets.New[Unknown](), defaults}
}

// Add adds the images of a rendered config, for the Talos version that the machine boots and the one it should run.
func (l List) Add(rendered []byte, cluster *bootstrapv1.TalosClusterConfig, machineLabels map[string]string) error {
	c, err := load(rendered)
	if err != nil {
		return err
	}

	talos, err := machineconfig.TalosFor(cluster, machineLabels)
	if err != nil {
		return err
	}

	installer, err := talos.InstallerImage()
	if err != nil {
		l.Warnings.Insert("the installer image for upgrades is not listed: " + err.Error())
	}

	l.Images.Insert(installer, c.Machine().Install().Image())
	l.addNode(c)

	needs, needsErr := machineconfig.BootNeedsOf(rendered, nil)

	left, err := machineconfig.ImagesLeftToTalos(rendered)
	if err := cmp.Or(needsErr, err); err != nil {
		return err
	}

	l.Images.Insert(needs.SystemImages...).Insert(needs.PodImages...)
	l.addDefaults(left, talos.Version)
	l.addDefaults(left, cmp.Or(talos.BootVersion, talos.Version))

	if c.Machine().Type().IsControlPlane() {
		l.Images.Insert(machineconfig.ComponentImages(c.K8sProxyConfig())...)
		l.addManifests(c)

		if dns := c.K8sCoreDNSConfig(); dns != nil && dns.Enabled() {
			l.Images.Insert(machineconfig.CoreDNSImage(c))
		}
	}

	l.Images.Delete("")

	return nil
}

func load(rendered []byte) (config.Provider, error) {
	c, err := configloader.NewFromBytes(rendered)
	if err != nil {
		return nil, errors.New("the rendered config cannot be loaded") // The loader's error may quote secrets.
	}

	return c, nil
}

func (l List) addNode(c config.Provider) {
	if install := c.UnattendedInstallConfig(); install != nil {
		l.Images.Insert(install.InstallerImage())
	}

	for _, container := range c.ContainerConfigs() {
		l.Images.Insert(container.Image())
	}

	for _, pod := range c.K8sStaticPodConfigs() {
		l.addContainers(pod.Pod(), "")
	}
}

func (l List) addDefaults(images []version.Image, release string) {
	defaults := l.Defaults(release)

	for _, image := range images {
		if reference, known := defaults[image]; known {
			l.Images.Insert(reference)
		} else {
			l.Unknown.Insert(Unknown{image, release})
		}
	}
}

func (l List) addManifests(c config.Provider) {
	// The URLs are not printed because they may hold tokens.
	if len(c.K8sExternalManifestConfigs()) > 0 || len(c.Cluster().ExternalCloudProvider().ManifestURLs()) > 0 {
		l.Warnings.Insert("manifests that Talos downloads from URLs are not inspected: mirror them and their images too")
	}

	for _, inline := range c.K8sInlineManifestConfigs() {
		objects, err := utilyaml.ToUnstructured([]byte(inline.Contents()))
		if err != nil {
			l.Warnings.Insert(fmt.Sprintf("inline manifest %s is not a valid Kubernetes manifest: its images are not listed", inline.Name()))
		}

		for _, object := range objects {
			l.addContainers(object.Object, "")
		}
	}
}

// addContainers adds the images of the containers anywhere in the value of a field.
func (l List) addContainers(value any, field string) {
	switch value := value.(type) {
	case []any:
		for _, item := range value {
			l.addContainers(item, field)
		}
	case map[string]any:
		if image, ok := value["image"].(string); ok && (field == "containers" || field == "initContainers") {
			l.Images.Insert(image)
		}

		for key, child := range value {
			l.addContainers(child, key)
		}
	}
}

// AddStop adds the images that a machine needs at one stop of an upgrade path. input renders its final config.
func (l List) AddStop(input machineconfig.Input, stop upgradepath.Versions) error {
	input.Talos = stop.Talos
	input.Machine.KubernetesVersion = cmp.Or(stop.Kubernetes.String(), input.Machine.KubernetesVersion)

	// Files without a contract imply that of the final version, but running nodes keep an older one.
	if !stop.Talos.IsZero() && stop.Talos.Contract().Less(input.Contract) {
		input.Contract = stop.Talos.Contract()
	}

	if input.ClusterConfig != nil && !stop.Talos.IsZero() {
		input.ClusterConfig = input.ClusterConfig.DeepCopy()

		talos := &input.ClusterConfig.Spec.Talos
		talos.Version = stop.Talos.String()

		for i := range talos.Pools {
			talos.Pools[i].Version = ""
		}
	}

	rendered, err := machineconfig.Render(input)
	if err != nil {
		return err
	}

	return l.Add(rendered.Bytes, input.ClusterConfig, input.Machine.Labels)
}
