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

// From slaveVolumesSince on, Talos mounts /var/mnt into the kubelet with rslave instead of rshared (talos#13053).
const slaveVolumesSince = "v1.13.3"

type kubeletMount struct {
	pointer, source, destination string
	// recursive is set if the mounts below the source are included.
	recursive bool
	// shared is set if a later mount within the destination also appears within the source, on the host.
	shared bool
}

// hostPath returns the host's directory that the mount shows at a path within its destination.
func (k kubeletMount) hostPath(name string) string {
	return path.Join(k.source, strings.TrimPrefix(name, k.destination))
}

func (k kubeletMount) describe() string {
	if k.pointer == "" {
		return "Talos' own mount of " + k.destination + ", which is shared before " + slaveVolumesSince
	}

	return "the earlier mount at " + k.destination + ", which is shared"
}

// kubeletMounts returns Talos' own mount of the user volumes, followed by the config's mounts in mount order.
func (m *Machine) kubeletMounts(documents []config.Document) []kubeletMount {
	const volumes = constants.UserVolumeMountPoint

	mounts := []kubeletMount{{source: volumes, destination: volumes, recursive: true, shared: !m.Talos.Since(slaveVolumesSince)}}
	machine, _ := merge.Legacy(documents)

	for i, mount := range orEmpty(machine.MachineKubelet).KubeletExtraMounts {
		has := func(options ...string) bool {
			return slices.ContainsFunc(mount.Options, func(option string) bool { return slices.Contains(options, option) })
		}

		mounts = append(mounts, kubeletMount{
			pointer:     fmt.Sprintf("/machine/kubelet/extraMounts/%d", i),
			source:      path.Clean(mount.Source),
			destination: path.Clean(mount.Destination),
			recursive:   has("rbind"),
			// A bind mount inherits the host's propagation, which is shared.
			shared: (mount.Type == "bind" || has("bind", "rbind")) && !has("slave", "rslave", "private", "rprivate"),
		})
	}

	return mounts
}

// harmfulMounts finds kubelet mounts that hide a user volume, lack a mount point, or accumulate on the host.
func (m *Machine) harmfulMounts(documents []config.Document) []Finding {
	var findings []Finding

	volumes := mountedVolumes(documents)
	mounts := m.kubeletMounts(documents)

	for i := 1; i < len(mounts); i++ {
		mount := mounts[i]
		earlier := mounts[:i]
		below := mountAt(earlier, mount.destination)
		target := below.hostPath(mount.destination)
		inKubelet, onHost := volumeAt(volumes, mount.destination), volumeAt(volumes, target)

		switch {
		case inKubelet != "" && mount.source != mount.destination:
			findings = append(findings, tag(DataLoss, []Finding{findingf(legacyID, mount.pointer,
				"mounts %s, where Talos mounts %s into the kubelet itself, and hides the volume: move any data written through the mount, then remove it",
				mount.destination, inKubelet)})...)
		case below.shared && onHost != "" && mount.source != target:
			found := findingf(legacyID, mount.pointer, "%s is mounted over an earlier mount of %s, so %s hides the volume at %s for the whole node: "+
				"move any data out of %[3]s, remove this mount, and reboot", mount.destination, onHost, mount.source, target)
			findings = append(findings, found.enforcedIf(!m.reviewedOffline()))
		case slices.ContainsFunc(earlier, func(each kubeletMount) bool { return hidesVolume(volumes, mount, each) }):
			findings = append(findings, findingf(legacyID, mount.pointer, "%s covers the mount of a user volume, and hides the volume from the kubelet: "+
				"move any data written through this mount, then remove it", mount.destination))
		// mounts[0] is Talos' own mount of /var/mnt, in which no mount point can be created.
		case below == mounts[0] && mount.source != mount.destination:
			findings = append(findings, findingf(legacyID, mount.pointer, "%s is read-only in the kubelet, which does not start unless %s exists on the host: "+
				"choose another destination", below.destination, mount.destination))
		case below.shared:
			findings = append(findings, findingf(legacyID, mount.pointer, "%s is within %s, so each kubelet restart leaves more mounts at %s on the host, "+
				"until the kubelet cannot start: remove the redundant mount", mount.destination, below.describe(), target))
		}
	}

	return findings
}

// mountAt returns the last mount that contains a path. It is zero if there is none.
func mountAt(mounts []kubeletMount, name string) kubeletMount {
	for _, mount := range slices.Backward(mounts) {
		if merge.Within(name, mount.destination) {
			return mount
		}
	}

	return kubeletMount{}
}

// hidesVolume reports whether mount covers an earlier mount through which the kubelet sees a user volume, without
// giving the kubelet the same volume itself.
func hidesVolume(volumes map[string]merge.ID, mount, earlier kubeletMount) bool {
	if !merge.Within(earlier.destination, mount.destination) {
		return false
	}

	showsAll := earlier.source == constants.UserVolumeMountPoint && earlier.recursive && len(volumes) > 0
	showsOne := volumeAt(volumes, earlier.source) != ""
	sameDirectory := mount.hostPath(earlier.destination) == earlier.source
	keepsVolume := sameDirectory && (mount.recursive || volumeAt(volumes, mount.source) != "")

	return (showsAll || showsOne) && !keepsVolume
}

// volumeAt returns the document ID of the user volume that contains a host path, or "".
func volumeAt(volumes map[string]merge.ID, name string) string {
	for volume, id := range volumes {
		if merge.Within(name, path.Join(constants.UserVolumeMountPoint, volume)) {
			return id.String()
		}
	}

	return ""
}
