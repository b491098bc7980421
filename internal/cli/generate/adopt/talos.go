// SPDX-License-Identifier: Apache-2.0

package adopt

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/config/types/runtime"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/core/schematic"
)

// system is what a node has installed.
type system struct {
	version, schematicID string
	installer            bootstrapv1.InstallerSpec
}

// system returns a node's Talos version and image. What the node reports overrides the config's installer image.
func (m *Member) system() system {
	s := system{version: m.talos.String(), schematicID: m.installer.SchematicID, installer: m.installer.Installer}

	if reported := m.Reported; reported.Version != "" {
		s.schematicID = reported.SchematicID
		s.installer.Platform = reported.Platform
		s.installer.SecureBoot = ""

		if reported.SecureBoot {
			s.installer.SecureBoot = bootstrapv1.Enabled
		}
	}

	if s.schematicID == machineconfig.VanillaSchematic {
		s.schematicID = ""
	}

	if m.Reported.InContainer() {
		s.installer = bootstrapv1.InstallerSpec{}
	}

	return s
}

func (m *Member) customInstaller() bool { return m.running.InstallerImage() != "" && !m.stockInstaller }

// talosSpec specifies the most common system for the cluster, and a pool for each other one.
func (model *Model) talosSpec() bootstrapv1.TalosSpec {
	groups := map[system][]*Member{}

	for _, m := range model.Members {
		if m.customInstaller() {
			model.note("a patch keeps the custom installer image of the nodes: to upgrade Talos, change its tag, and any digest, together with spec.talos.version")
		}

		groups[m.system()] = append(groups[m.system()], m)
	}

	systems := xslices.Map(xslices.Deduplicate(model.Members, (*Member).system), (*Member).system)
	slices.SortStableFunc(systems, func(a, b system) int { return len(groups[b]) - len(groups[a]) })

	common := systems[0]
	spec := bootstrapv1.TalosSpec{Version: common.version, Installer: common.installer, ConfigContract: model.Members[0].Contract.String()}
	spec.SchematicID, spec.Schematic = model.schematic(groups[common][0], common.schematicID)

	for i, each := range systems[1:] {
		pool := bootstrapv1.TalosPool{Name: fmt.Sprint("pool-", i+1), MachineSelector: model.selector(groups[each])}

		if each.version != common.version {
			pool.Version = each.version
			model.note("%s runs Talos %s, which pool %s of the TalosClusterConfig keeps: remove its version to upgrade these nodes with the others",
				groups[each][0].Source, each.version, pool.Name)
		}

		if each.schematicID != common.schematicID {
			pool.SchematicID, pool.Schematic = model.schematic(groups[each][0], cmp.Or(each.schematicID, machineconfig.VanillaSchematic))
		}

		if each.installer != common.installer {
			pool.Installer = each.installer
			pool.Installer.SecureBoot = cmp.Or(each.installer.SecureBoot, bootstrapv1.Disabled)
		}

		spec.Pools = append(spec.Pools, pool)
	}

	return spec
}

// schematic returns the content of a node's schematic if it has reported all of it, and otherwise the ID. Content goes
// to Git, and Ichor registers it with the public Image Factory, so a private schematic keeps its ID too.
func (model *Model) schematic(m *Member, id string) (string, bootstrapv1.Schematic) {
	content, complete := schematic.Parse(id, m.Reported.SchematicYAML)

	switch {
	case !complete || content.IsZero():
	case slices.ContainsFunc(content.ExtraKernelArgs, rules.MayHoldCredential):
		model.note("a kernel argument in schematic %s appears to hold a credential, so the TalosClusterConfig has only its ID", id)
	case m.customInstaller() || m.installer.Installer.Registry != "":
		model.note("schematic %s does not come from the public Image Factory, so the TalosClusterConfig has only its ID", id)
	default:
		return "", content
	}

	return id, bootstrapv1.Schematic{}
}

// findLonghorn adds a TalosStorage for the nodes that are prepared for Longhorn.
func (model *Model) findLonghorn() {
	prepared := xslices.Filter(model.Members, func(m *Member) bool { return slices.ContainsFunc(m.settings, preparesLonghorn) })
	if len(prepared) == 0 {
		return
	}

	storage := &bootstrapv1.TalosStorage{TypeMeta: TypeOf(bootstrapv1.GroupVersion, machineconfig.KindTalosStorage), ObjectMeta: model.Meta(model.Name + "-longhorn")}
	storage.Spec.ClusterName = model.Name
	storage.Spec.MachineSelector = model.selector(prepared)
	storage.Spec.Preset = bootstrapv1.StoragePresetLonghornV1
	storage.Spec.Volume.Type = bootstrapv1.StorageVolumeExisting

	model.Shared = append(model.Shared, storage)
}

func preparesLonghorn(s setting) bool {
	ofNode := s.under("Config/machine/kubelet", "Config/machine/disks", "Config/machine/nodeLabels", "Config/machine/nodeAnnotations", "KubeletConfig",
		"KubeNodeConfig", "UserVolumeConfig", "RawVolumeConfig", "ExistingVolumeConfig")

	return ofNode && strings.Contains(s.documents, "longhorn")
}

// Platform returns the platform to validate the nodes' configs for: container, cloud without an install disk, or metal.
func Platform(nodes []*Member) bootstrapv1.Platform {
	switch {
	case slices.ContainsFunc(nodes, func(m *Member) bool { return m.Reported.InContainer() }):
		return bootstrapv1.PlatformContainer
	case slices.ContainsFunc(nodes, func(m *Member) bool { return !m.installs() }):
		return bootstrapv1.PlatformCloud
	default:
		return bootstrapv1.PlatformMetal
	}
}

func (m *Member) installs() bool {
	legacy := m.provider.RawV1Alpha1().MachineConfig.MachineInstall //nolint:staticcheck // Older configs have it.

	return m.provider.UnattendedInstallConfig() != nil || (legacy != nil && (legacy.InstallDisk != "" || legacy.InstallDiskSelector != nil))
}

// Install returns the install disk that all of the nodes have, so that new machines get Ichor's installer image. It is
// empty if they differ, or if a patch pins the image.
func Install(nodes []*Member) bootstrapv1.InstallSpec {
	first := nodes[0].install()
	differs := func(m *Member) bool {
		install := m.install()

		return !m.stockInstaller || install.Disk != first.Disk || install.DiskSelector != first.DiskSelector
	}

	if Platform(nodes) != bootstrapv1.PlatformMetal || slices.ContainsFunc(nodes, differs) {
		return bootstrapv1.InstallSpec{}
	}

	return first
}

func (m *Member) install() bootstrapv1.InstallSpec {
	if document, ok := merge.Find[*runtime.UnattendedInstallConfigV1Alpha1](m.provider.Documents()); ok {
		return bootstrapv1.InstallSpec{DiskSelector: document.ProvisioningSpec.DiskSelector.Match.String()}
	}

	return bootstrapv1.InstallSpec{Disk: m.provider.Machine().Install().Disk()}
}
