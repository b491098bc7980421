// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"fmt"
	"path"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/container"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"
	"github.com/siderolabs/talos/pkg/machinery/constants"

	"github.com/maesh-dev/ichor/internal/machineconfig/merge"
)

// ownPaths are reserved for Talos' state, machine and cluster PKI, etcd data and kubelet credentials.
var ownPaths = []string{
	constants.SystemPath, constants.EtcdDataPath, constants.KubeletPKIDir, constants.DefaultCertificatesDir,
	constants.KubeletKubeconfig, constants.KubeletBootstrapKubeconfig,
}

// ownPath returns the reserved path that equals or contains name.
func ownPath(name string) (string, bool) {
	for _, owned := range ownPaths {
		if merge.Within(path.Clean("/"+name), owned) {
			return owned, true
		}
	}

	return "", false
}

// overOwnPath returns a reserved path that overlaps name. A mount at name would expose or hide it.
func overOwnPath(name string) (string, bool) {
	if owned, ok := ownPath(name); ok {
		return owned, true
	}

	above := strings.TrimSuffix(path.Clean("/"+name), "/")

	for _, owned := range ownPaths {
		if strings.HasPrefix(owned, above+"/") {
			return owned, true
		}
	}

	return "", false
}

// ownMounts finds mounts that expose reserved paths to a component or shadow them inside it.
func ownMounts(documents []config.Document) []Finding {
	var findings []Finding

	look := func(document merge.ID, pointer, name, words string, find func(string) (string, bool)) {
		if owned, ok := find(name); name != "" && ok {
			findings = append(findings, Finding{
				Document: document, Field: pointer, Err: fmt.Errorf("%q %s %s, which is reserved for Talos: mount a directory that does not overlap it, such as one below /var/mnt", name, words, owned),
			})
		}
	}

	legacy := legacyID
	machine, cluster := merge.Legacy(documents)

	if kubelet := machine.MachineKubelet; kubelet != nil {
		for i, mount := range kubelet.KubeletExtraMounts {
			at := fmt.Sprintf("/machine/kubelet/extraMounts/%d", i)
			look(legacy, at+"/source", mount.Source, "gives the kubelet access to", overOwnPath)
			look(legacy, at+"/destination", mount.Destination, "would hide", overOwnPath)
		}
	}

	for _, program := range podVolumes(cluster) {
		for i, volume := range program.volumes {
			at := fmt.Sprintf("/cluster/%s/extraVolumes/%d", program.field, i)
			look(legacy, at+"/hostPath", volume.VolumeHostPath, "gives the component access to", overOwnPath)
			look(legacy, at+"/mountPath", volume.VolumeMountPath, "would hide", overSystem)
		}
	}

	for _, document := range documents {
		typed, ok := document.(*container.ContainerConfigV1Alpha1)
		if !ok {
			continue
		}

		for i, mount := range typed.MountsConfig {
			if mount.HostPathMount != nil {
				look(merge.IDOf(document), fmt.Sprintf("/mounts/%d/hostPath/source", i), mount.HostPathMount.MountSource, "gives the container access to", ownPath)
			}
		}
	}

	return findings
}

// overSystem is like overOwnPath, limited to the reserved path that control-plane pods mount at the same location.
func overSystem(name string) (string, bool) {
	clean := path.Clean("/" + name)

	return constants.SystemPath, clean == "/" || merge.Within(clean, constants.SystemPath)
}

// programVolumes holds the legacy extra volumes of a control-plane component.
type programVolumes struct {
	field   string
	volumes []v1alpha1.VolumeMountConfig
}

func podVolumes(cluster *v1alpha1.ClusterConfig) []programVolumes {
	var all []programVolumes

	if cluster.APIServerConfig != nil {
		all = append(all, programVolumes{"apiServer", cluster.APIServerConfig.ExtraVolumesConfig})
	}

	if cluster.ControllerManagerConfig != nil {
		all = append(all, programVolumes{"controllerManager", cluster.ControllerManagerConfig.ExtraVolumesConfig})
	}

	if cluster.SchedulerConfig != nil {
		all = append(all, programVolumes{"scheduler", cluster.SchedulerConfig.ExtraVolumesConfig})
	}

	return all
}
