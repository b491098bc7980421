// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/constants"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
)

// longhornDirectory is Longhorn's default data path, which is on Talos' EPHEMERAL volume.
const longhornDirectory = "/var/lib/longhorn"

// extraMounts visits the mounts that the config adds to the kubelet. Only the legacy document has them.
func extraMounts(documents []config.Document, visit func(pointer, source, destination string)) {
	machine, _ := merge.Legacy(documents)
	for i, mount := range orEmpty(machine.MachineKubelet).KubeletExtraMounts {
		visit(fmt.Sprintf("/machine/kubelet/extraMounts/%d", i), path.Clean(mount.Source), path.Clean(mount.Destination))
	}
}

// hiddenVolumes finds kubelet mounts that would shadow a volume, so that pods write to the wrong disk. Binding a volume to
// its own path, as Longhorn's guide does, is safe unless longhornDirectory is also bound. EPHEMERAL then shadows the volume
// for the whole node.
func hiddenVolumes(documents []config.Document) []Finding {
	volumes := mountedVolumes(documents)
	ephemeral := false

	extraMounts(documents, func(_, source, destination string) {
		ephemeral = ephemeral || source == destination && merge.Within(destination, longhornDirectory)
	})

	var findings []Finding

	extraMounts(documents, func(pointer, source, destination string) {
		if source == destination && !ephemeral {
			return
		}

		below, ok := strings.CutPrefix(destination, constants.UserVolumeMountPoint+"/")
		if !ok {
			return
		}

		name, _, _ := strings.Cut(below, "/")
		if volume, ok := volumes[name]; ok {
			findings = append(findings, findingf(legacyID, pointer,
				"mounts %s, where Talos mounts %s into the kubelet itself, and hides the volume: move any data written through the mount, then remove it", destination, volume))
		}
	})

	return findings
}

// harmfulMounts finds kubelet mounts below /var/mnt, where Talos mounts user volumes itself. A mount of Longhorn's default directory is
// reported only together with one of those: on its own it is correct, and Longhorn's data depends on it.
func harmfulMounts(documents []config.Document) []Finding {
	var findings, longhorn []Finding

	hidden := tag(DataLoss, hiddenVolumes(documents))

	extraMounts(documents, func(pointer, source, destination string) {
		switch {
		case slices.ContainsFunc(hidden, func(found Finding) bool { return found.Field == pointer }):
		case merge.Within(destination, constants.UserVolumeMountPoint):
			findings = append(findings, findingf(legacyID, pointer, "%s: Talos already mounts user volumes below %s into the kubelet, and an extra mount "+
				"can hide a volume or be duplicated at each kubelet restart: remove it once the data is on a user volume", destination, constants.UserVolumeMountPoint))
		case merge.Within(source, longhornDirectory):
			longhorn = append(longhorn, findingf(legacyID, pointer, "%s: together with a mount below %s, this can put EPHEMERAL over a user volume: "+
				"move any Longhorn data out of this directory before you remove the mount", destination, constants.UserVolumeMountPoint))
		}
	})

	if len(hidden)+len(findings) == 0 {
		return nil
	}

	return slices.Concat(hidden, findings, longhorn)
}
