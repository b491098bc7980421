// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"cmp"
	"regexp"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/config"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
	"github.com/siderolabs/talos/pkg/machinery/constants"

	"github.com/maesh-dev/ichor/internal/core/version"
)

// BootNeeds is what a node needs from outside to rejoin its cluster after a boot.
type BootNeeds struct {
	// SystemImages are those of Talos' services, and PodImages those that the CRI runs.
	SystemImages, PodImages []string

	// Unknown are the images that the config leaves to Talos, and whose tags are not known.
	Unknown []version.Image

	// TimeServer is true if etcd and the kubelet wait for the time without a limit. DefaultTimeServer is true if the
	// config also names no server.
	TimeServer, DefaultTimeServer bool
}

// BootNeedsOf returns what a node with a machine config needs to boot, given the default images of its Talos release.
// It omits the images of Talos' manifests, because Talos leaves their existing objects alone.
func BootNeedsOf(machineConfig []byte, defaults version.Images) (BootNeeds, error) {
	c, err := configloader.NewFromBytes(machineConfig)
	if err != nil || c.RawV1Alpha1() == nil {
		return BootNeeds{}, errUnloadable
	}

	timeSync := c.NetworkTimeSyncConfig()

	needs := BootNeeds{
		SystemImages: ComponentImages(c.K8sKubeletConfig()),
		TimeServer:   timeSync == nil || (!timeSync.Disabled() && timeSync.BootTimeout() == 0),
	}
	needs.PodImages = needs.choose(sandboxImage(c), defaults, version.PauseImage)
	needs.DefaultTimeServer = needs.TimeServer && (timeSync == nil || len(timeSync.Servers()) == 0)

	if !c.Machine().Type().IsControlPlane() {
		return needs, nil
	}

	// Machinery's accessor would fill in the default of its own version, not the node's.
	if cluster := c.RawV1Alpha1().ClusterConfig; cluster != nil && cluster.EtcdConfig != nil {
		needs.SystemImages = append(needs.SystemImages, needs.choose(cluster.EtcdConfig.ContainerImage, defaults, version.EtcdImage)...)
	}

	needs.PodImages = append(needs.PodImages, ComponentImages(c.K8sAPIServerConfig(), c.K8sControllerManagerConfig(), c.K8sSchedulerConfig())...)

	return needs, nil
}

// choose returns the configured image, or else the default. If there is neither, it records the image as unknown.
func (n *BootNeeds) choose(configured string, defaults version.Images, image version.Image) []string {
	if reference := cmp.Or(configured, defaults[image]); reference != "" {
		return []string{reference}
	}

	n.Unknown = append(n.Unknown, image)

	return nil
}

// ComponentImages returns the images of the components that are configured and not disabled.
func ComponentImages(components ...interface{ Image() string }) []string {
	var images []string

	for _, component := range components {
		if optional, ok := component.(interface{ Enabled() bool }); component != nil && (!ok || optional.Enabled()) {
			images = append(images, component.Image())
		}
	}

	return images
}

// sandboxSetting matches the pause image in versions 2 and 3 of containerd's config.
var sandboxSetting = regexp.MustCompile(`(?m)^[^#\n]*\bsandbox(?:_image)?\s*=\s*["']([^"']+)["']`)

// sandboxImage returns the pause image that the config gives the CRI, or "".
func sandboxImage(c config.Provider) string {
	var parts []string

	for _, file := range c.RawV1Alpha1().MachineConfig.MachineFiles {
		if strings.HasSuffix(file.Path(), constants.CRICustomizationConfigPart) {
			parts = append(parts, file.Content())
		}
	}

	for _, document := range c.CRICustomizationConfigs() {
		parts = append(parts, document.Content())
	}

	if match := sandboxSetting.FindStringSubmatch(strings.Join(parts, "\n")); match != nil {
		return match[1]
	}

	return ""
}
