// SPDX-License-Identifier: Apache-2.0

package schematic_test

import (
	"testing"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/schematic"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// The expected IDs are those that the Talos Image Factory publishes for these schematics.
func TestSchematicIDMatchesTheImageFactory(t *testing.T) {
	for want, content := range map[string]bootstrapv1.Schematic{
		"376567988ad370138ad8b2698212367b8edcb69b5fd68c80be1f2ec7d603b4ba": {},
		"9cba8e32753f91a16c1837ab8abf356af021706ef284aef07380780177d9a06c": {ExtraKernelArgs: []string{"noapic", "nolapic"}},
		"613e1592b2da41ae5e265e8789429f22e121aab91cb4deb6bc3c0b6262961245": {Extensions: []string{"siderolabs/iscsi-tools", "siderolabs/util-linux-tools"}},
		"ee21ef4a5ef808a9b7484cc0dda0f25075021691c8c09a276591eedb638ea1f9": {Overlay: bootstrapv1.SchematicOverlay{Image: "siderolabs/sbc-raspberrypi", Name: "rpi_generic"}},
	} {
		t.Run(want, func(t *testing.T) {
			check.EqualIn(t, string(schematic.Canonical(&content)), want, schematic.ID(&content))
		})
	}
}

// A change in the encoding, for example by a new YAML library, would change every schematic ID and upgrade every node.
func TestSchematicEncodingIsStable(t *testing.T) {
	got := schematic.Canonical(&bootstrapv1.Schematic{
		Extensions:      []string{"siderolabs/zfs", "siderolabs/btrfs"},
		ExtraKernelArgs: []string{"console=ttyS0,115200", "-quiet", "true", "dyndbg=\"file drivers/usb/core/hub.c +p; file drivers/usb/core/message.c +p; module nvme +p\""},
		Overlay:         bootstrapv1.SchematicOverlay{Image: "siderolabs/sbc-raspberrypi", Name: "rpi_generic", Options: map[string]string{"configTxtAppend": "a=1\nb=2"}},
	})

	const want = `overlay:
    image: siderolabs/sbc-raspberrypi
    name: rpi_generic
    options:
        configTxtAppend: |-
            a=1
            b=2
customization:
    extraKernelArgs:
        - console=ttyS0,115200
        - -quiet
        - "true"
        - dyndbg="file drivers/usb/core/hub.c +p; file drivers/usb/core/message.c +p; module nvme +p"
    systemExtensions:
        officialExtensions:
            - siderolabs/zfs
            - siderolabs/btrfs
`

	check.Equal(t, want, string(got))
}

// Each schematic that the spec defines is registered with the Image Factory for every Talos version that uses it. A
// pool adds no entry if it repeats the cluster's schematic and version (same), or only gives a schematic ID (by-id).
func TestSchematicsInUseAreListedForRegistration(t *testing.T) {
	zfs := bootstrapv1.Schematic{Extensions: []string{"siderolabs/zfs"}}
	spec := &bootstrapv1.TalosSpec{Version: "v1.14.1", Schematic: zfs, Pools: []bootstrapv1.TalosPool{
		{Name: "same"},
		{Name: "older", Version: "v1.13.9"},
		{Name: "by-id", Version: "v1.13.8", SchematicID: "0"},
		{Name: "own", Schematic: zfs},
	}}

	want := []schematic.Use{
		{Field: "spec.talos.schematic", Schematic: &zfs, Version: "v1.14.1"},
		{Field: "spec.talos.schematic", Schematic: &zfs, Version: "v1.13.9"},
		{Field: "spec.talos.pools[own].schematic", Schematic: &zfs, Version: "v1.14.1"},
	}
	check.Equal(t, want, schematic.ToRegister(spec))

	spec.ImageFactory.Registration = bootstrapv1.Disabled
	check.EqualIn(t, "registration disabled", nil, schematic.ToRegister(spec))
}
