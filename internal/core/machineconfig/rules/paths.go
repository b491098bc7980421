// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"fmt"
	"iter"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/container"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"
	"github.com/siderolabs/talos/pkg/machinery/constants"

	"github.com/maesh-dev/ichor/internal/core/lists"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
)

// reservedPaths are reserved for Talos' state, machine and cluster PKI, etcd data and kubelet credentials.
var reservedPaths = []string{
	constants.SystemPath, constants.EtcdDataPath, constants.KubeletPKIDir, constants.DefaultCertificatesDir,
	constants.KubeletKubeconfig, constants.KubeletBootstrapKubeconfig,
}

// reservedPath returns the reserved path that equals or contains name.
func reservedPath(name string) (string, bool) {
	owned := lists.First(reservedPaths, func(owned string) bool { return merge.Within(path.Clean("/"+name), owned) })

	return owned, owned != ""
}

// overlapsReservedPath returns a reserved path that overlaps name. A mount at name would expose or hide it.
func overlapsReservedPath(name string) (string, bool) {
	if owned, ok := reservedPath(name); ok {
		return owned, true
	}

	directory := strings.TrimSuffix(path.Clean("/"+name), "/")
	contained := lists.First(reservedPaths, func(owned string) bool { return strings.HasPrefix(owned, directory+"/") })

	return contained, contained != ""
}

// reservedMounts finds mounts that expose reserved paths to a component or shadow them inside it.
func reservedMounts(documents []config.Document) []Finding {
	var findings []Finding

	checkField := func(document merge.ID, pointer, name, words string, find func(string) (string, bool)) {
		if owned, ok := find(name); name != "" && ok {
			findings = append(findings, findingf(document, pointer,
				"%q %s %s, which is reserved for Talos: mount a directory that does not overlap it, such as one below /var/mnt", name, words, owned))
		}
	}

	machine, cluster := merge.Legacy(documents)

	for i, mount := range orEmpty(machine.MachineKubelet).KubeletExtraMounts {
		at := fmt.Sprintf("/machine/kubelet/extraMounts/%d", i)
		checkField(legacyID, at+"/source", mount.Source, "gives the kubelet access to", overlapsReservedPath)
		checkField(legacyID, at+"/destination", mount.Destination, "would hide", overlapsReservedPath)
	}

	for at, volume := range podVolumes(cluster) {
		checkField(legacyID, at+"/hostPath", volume.VolumeHostPath, "gives the component access to", overlapsReservedPath)
		checkField(legacyID, at+"/mountPath", volume.VolumeMountPath, "would hide", overlapsSystemPath)
	}

	for _, document := range merge.FindAll[*container.ContainerConfigV1Alpha1](documents) {
		for i, mount := range document.MountsConfig {
			at := fmt.Sprintf("/mounts/%d/hostPath/source", i)
			checkField(merge.IDOf(document), at, orEmpty(mount.HostPathMount).MountSource, "gives the container access to", reservedPath)
		}
	}

	return findings
}

// overlapsSystemPath is overlapsReservedPath for /system only, the one reserved path inside control-plane pods.
func overlapsSystemPath(name string) (string, bool) {
	clean := path.Clean("/" + name)

	return constants.SystemPath, clean == "/" || merge.Within(clean, constants.SystemPath)
}

// podVolumes yields the legacy extra volumes of the control-plane components, with their pointers.
func podVolumes(cluster *v1alpha1.ClusterConfig) iter.Seq2[string, v1alpha1.VolumeMountConfig] {
	volumes := map[string][]v1alpha1.VolumeMountConfig{
		"apiServer":         orEmpty(cluster.APIServerConfig).ExtraVolumesConfig,
		"controllerManager": orEmpty(cluster.ControllerManagerConfig).ExtraVolumesConfig,
		"scheduler":         orEmpty(cluster.SchedulerConfig).ExtraVolumesConfig,
	}

	return func(yield func(string, v1alpha1.VolumeMountConfig) bool) {
		for _, component := range slices.Sorted(maps.Keys(volumes)) {
			for i, volume := range volumes[component] {
				if !yield(fmt.Sprintf("/cluster/%s/extraVolumes/%d", component, i), volume) {
					return
				}
			}
		}
	}
}
