// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"errors"
	"fmt"

	"github.com/cosi-project/runtime/pkg/resource"
	"github.com/siderolabs/talos/pkg/machinery/extensions"
	"github.com/siderolabs/talos/pkg/machinery/resources/config"
	"github.com/siderolabs/talos/pkg/machinery/resources/hardware"
	"github.com/siderolabs/talos/pkg/machinery/resources/runtime"
	"github.com/siderolabs/talos/pkg/machinery/resources/time"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/schematic"
)

// resources returns the node's current resources, except the static pods.
func (b *boot) resources(stage runtime.MachineStage, unmet []runtime.UnmetCondition) []resource.Resource {
	machineStatus := runtime.NewMachineStatus()
	machineStatus.TypedSpec().Stage = stage
	machineStatus.TypedSpec().Status.UnmetConditions = unmet
	machineStatus.TypedSpec().Status.Ready = len(unmet) == 0

	version := runtime.NewVersion()
	version.TypedSpec().Name = "Talos"
	version.TypedSpec().Version = b.image.version.String()

	all := []resource.Resource{machineStatus, version}
	if b.image.version.Contract().AtLeast(14) {
		bootID := runtime.NewBootID()
		bootID.TypedSpec().BootID = b.id
		all = append(all, bootID)
	}
	all = append(all, b.extensions()...)
	all = append(all, b.hardware()...)
	all = append(all, b.node.bootResources()...)
	all = append(all, b.networkResources()...)
	all = append(all, b.storageResources()...)
	if c := b.config(); c != nil {
		all = append(all, b.configured(c)...)
	}
	return all
}

// hardware returns the resources for the machine's identity.
func (b *boot) hardware() []resource.Resource {
	n := b.node
	system := hardware.NewSystemInformation(hardware.SystemInformationID)
	system.TypedSpec().UUID = n.uuid
	system.TypedSpec().Manufacturer = "simulated"
	platform := runtime.NewPlatformMetadataSpec(runtime.NamespaceName, runtime.PlatformMetadataID)
	platform.TypedSpec().Platform = n.platform()
	platform.TypedSpec().Hostname = n.Name()
	security := runtime.NewSecurityStateSpec(runtime.NamespaceName)
	security.TypedSpec().BootedWithUKI = n.options.UKI
	return []resource.Resource{system, platform, security}
}

// configured returns the resources that a node in maintenance mode does not have.
func (b *boot) configured(c *nodeConfig) []resource.Resource {
	n := b.node
	machineType := config.NewMachineType()
	machineType.SetMachineType(c.Machine().Type())
	clock := time.NewStatus()
	clock.TypedSpec().Synced = b.timeSynced()
	clock.TypedSpec().SyncDisabled = c.timeSyncDisabled()

	all := []resource.Resource{machineType, clock, config.NewMachineConfig(c.Provider)}
	if stored, err := b.parseStored(n.Config()); err == nil && n.persisted.Load() {
		all = append(all, config.NewMachineConfigWithID(stored, config.PersistentID))
	}
	all = append(all, b.nodeResources(c)...)
	all = append(all, c.settingResources()...)
	all = append(all, c.specResources(n.Faults().KernelLacks)...)
	all = append(all, b.imageResources(c)...)
	all = append(all, b.vipResources(c)...)
	all = append(all, b.probeResources(c)...)
	for _, manifest := range c.manifests(n.world) {
		all = append(all, manifest)
	}
	if api := b.api.Load(); api != nil {
		all = append(all, api.resource())
	}
	if unattended := c.UnattendedInstallConfig(); unattended != nil && b.image.version.Contract().AtLeast(14) {
		install := runtime.NewUnattendedInstallStatus()
		install.TypedSpec().Image = unattended.InstallerImage()
		install.TypedSpec().Phase = runtime.UnattendedInstallPhaseInstalled
		if n.Faults().FirstRebootPending {
			install.TypedSpec().Phase = runtime.UnattendedInstallPhaseWaitingForReboot
		}
		all = append(all, install)
	}
	return all
}

// extensions returns the extensions of the image's schematic, plus one for the schematic itself.
func (b *boot) extensions() []resource.Resource {
	id := b.image.schematic
	if id == "" {
		return nil
	}
	var all []resource.Resource
	content := schematic.Canonical(&bootstrapv1.Schematic{Extensions: b.node.world.options.Schematics[id]})
	layers := []extensions.Metadata{{Name: "schematic", Version: id, ExtraInfo: string(content)}}
	for _, name := range b.node.world.options.Schematics[id] {
		layers = append(layers, extensions.Metadata{Name: shortName(name), Version: b.image.version.String()})
	}
	for i, layer := range layers {
		r := runtime.NewExtensionStatus(runtime.NamespaceName, fmt.Sprint(i))
		r.TypedSpec().Image = fmt.Sprintf("%d.sqsh", i)
		r.TypedSpec().Metadata = layer
		all = append(all, r)
	}
	return all
}

var errNoConfig = errors.New("the disk holds no configuration")
