// SPDX-License-Identifier: Apache-2.0

package scaffold_test

import (
	"net/netip"
	"strings"
	"testing"

	. "github.com/onsi/gomega"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/scaffold"
	"github.com/maesh-dev/ichor/internal/hosts"
	"github.com/maesh-dev/ichor/internal/schematic"
)

const address = "192.0.2.11"

type (
	disk  = infrastructurev1.HostDisk
	disks = []disk
)

var (
	nvme  = disk{Path: "/dev/nvme0n1", Transport: "nvme", Serial: "N1"}
	sata  = disk{Path: "/dev/sda", Transport: "sata", WWID: "naa.1"}
	stick = disk{Path: "/dev/sdb", Transport: "usb", Use: infrastructurev1.DiskBootMedium}
	usb   = disk{Path: "/dev/sdc", Transport: "usb"}
)

func with(d disk, use infrastructurev1.DiskUse) disk {
	d.Use = use

	return d
}

func host(disks ...disk) scaffold.Host {
	return scaffold.Host{Address: address, ControlPlane: true, Node: hosts.Node{
		Version: "v1.14.1", Platform: "metal", Disks: disks,
		Links: []infrastructurev1.HostLink{{Name: "eno1"}, {Name: "eno2", Addresses: []string{address + "/24"}}},
	}}
}

// outcome returns the manifests, or the error.
func outcome(options scaffold.Options, found ...scaffold.Host) string {
	options.Name, options.Namespace = "lab", "default"

	files, err := scaffold.Files(options, found)
	if err != nil {
		return "error: " + err.Error()
	}

	var all strings.Builder
	for _, file := range files {
		all.Write(file.Content)
	}

	return all.String()
}

func choice(value string) map[string]string { return map[string]string{address: value} }

func TestInstallDisk(t *testing.T) {
	for name, test := range map[string]struct {
		disks disks
		flag  map[string]string
		want  string
	}{
		"the only disk":            {disks{nvme, stick}, nil, `match: 'disk.serial == "N1"'`},
		"two disks":                {disks{nvme, sata}, nil, "error: choose the install disk of host 192.0.2.11 with --install-disk 192.0.2.11=VALUE, where VALUE is one of /dev/nvme0n1, /dev/sda"},
		"an empty and a used disk": {disks{nvme, with(sata, infrastructurev1.DiskData)}, nil, "error: choose the install disk"},
		"a chosen disk":            {disks{nvme, sata}, choice("/dev/sda"), `disk.wwid == "naa.1"`},
		"only a USB disk":          {disks{usb}, nil, "error: choose the install disk"},
		"a chosen USB disk":        {disks{usb}, choice("/dev/sdc"), `disk.dev_path == "/dev/sdc"`},
		"only the boot medium":     {disks{stick}, nil, "error: there is no candidate"},
		"the boot medium by flag":  {disks{nvme, stick}, choice("/dev/sdb"), "error: --install-disk: /dev/sdb cannot be the install disk"},
		"already installed":        {disks{nvme, with(sata, infrastructurev1.DiskSystem)}, nil, `disk.wwid == "naa.1"`},
		"installed elsewhere":      {disks{nvme, with(sata, infrastructurev1.DiskSystem)}, choice("/dev/nvme0n1"), "error: --install-disk"},
		"a shared serial number":   {disks{nvme, {Path: "/dev/nvme0n2", Serial: "N1"}}, choice("/dev/nvme0n2"), `disk.dev_path == "/dev/nvme0n2"`},
	} {
		NewWithT(t).Expect(outcome(scaffold.Options{InstallDisks: test.flag}, host(test.disks...))).To(ContainSubstring(test.want), name)
	}
}

func TestLonghornDisk(t *testing.T) {
	installed := with(nvme, infrastructurev1.DiskSystem)

	for name, test := range map[string]struct {
		disks disks
		flag  map[string]string
		want  string
	}{
		"no second disk":       {disks{installed, stick}, nil, "type: Directory"},
		"an empty second disk": {disks{installed, sata}, nil, `diskSelector: 'disk.wwid == "naa.1" && !system_disk'`},
		"a disk with data":     {disks{installed, with(sata, infrastructurev1.DiskData)}, nil, "error: choose the Longhorn disk"},
		"two more disks":       {disks{installed, sata, usb}, nil, "one of /dev/sda, /dev/sdc, system"},
		"the system disk":      {disks{installed, sata}, choice(scaffold.SystemDisk), "type: Directory"},
	} {
		NewWithT(t).Expect(outcome(scaffold.Options{Longhorn: true, LonghornDisks: test.flag}, host(test.disks...))).To(ContainSubstring(test.want), name)
	}
}

func TestAmbiguousChoiceIsAsked(t *testing.T) {
	g := NewWithT(t)

	ask := func(question scaffold.Question) (string, error) {
		g.Expect(question).To(Equal(scaffold.Question{Subject: "the install disk of host " + address, Choices: []string{nvme.Path, sata.Path}}))

		return sata.Path, nil
	}

	g.Expect(outcome(scaffold.Options{Ask: ask}, host(nvme, sata, stick))).To(ContainSubstring("naa.1"))
}

func TestClusterSettings(t *testing.T) {
	drivers := &bootstrapv1.Schematic{Extensions: []string{"siderolabs/realtek-firmware"}, ExtraKernelArgs: []string{"noapic"}}
	bootedDrivers := func(h *scaffold.Host) {
		h.SchematicID, h.SchematicYAML = schematic.ID(drivers), string(schematic.Canonical(drivers))
	}
	bootedUnknown := func(h *scaffold.Host) { h.SchematicID = strings.Repeat("a", 64) }
	older := func(h *scaffold.Host) { h.Version = "v1.13.9" }

	type options = scaffold.Options

	for name, test := range map[string]struct {
		options options

		// first changes the control-plane host, and both the worker too.
		first, both func(*scaffold.Host)
		want        string
	}{
		"the link in the VIP's subnet": {options: options{VIP: netip.MustParseAddr("192.0.2.10")}, want: "link: eno2"},
		"a VIP in another subnet":      {options: options{VIP: netip.MustParseAddr("198.51.100.1")}, want: "error: --vip: 198.51.100.1 is in no subnet"},
		"a VIP that a host has":        {options: options{VIP: netip.MustParseAddr(address)}, want: "error: 192.0.2.11 is the address of a host"},
		"an even control plane":        {both: func(h *scaffold.Host) { h.ControlPlane = true }, want: "etcd needs an odd number"},
		"an older ISO":                 {first: older, want: "version: v1.14.1\n    configContract: v1.13"},
		"an older installation":        {first: func(h *scaffold.Host) { older(h); h.Disks[0].Use = infrastructurev1.DiskSystem }, want: "bootVersion: v1.13.9"},
		"a RAID volume on Talos 1.13":  {both: func(h *scaffold.Host) { older(h); h.Disks[0].Transport = "" }, want: "disk: /dev/nvme0n1"},
		"no room to evacuate":          {options: options{Longhorn: true}, want: "strategy: WaitHealthy"},
		"a downgrade":                  {options: options{TalosVersion: "v1.13.9"}, want: "does not downgrade"},
		"too new a Kubernetes":         {options: options{KubernetesVersion: "v1.37.0"}, both: older, want: "error: --kubernetes-version"},
		"Secure Boot":                  {both: func(h *scaffold.Host) { h.SecureBoot = true }, want: "secureBoot: Enabled"},
		"mixed Secure Boot":            {first: func(h *scaffold.Host) { h.SecureBoot = true }, want: "differ in their platform or Secure Boot state"},
		"a TPM without Secure Boot":    {options: options{Encryption: bootstrapv1.StorageEncryptionKeyTPM}, want: "error: --encrypt tpm"},
		"containers":                   {both: func(h *scaffold.Host) { h.Platform = "container" }, want: "platform: Container"},
		"booted drivers stay": {
			options: options{Longhorn: true}, both: bootedDrivers,
			want: "- siderolabs/realtek-firmware\n      - siderolabs/iscsi-tools\n      - siderolabs/util-linux-tools\n      extraKernelArgs: [\"noapic\"]",
		},
		"mixed schematics":              {first: bootedDrivers, want: "booted different schematics"},
		"an unknown schematic stays":    {both: bootedUnknown, want: "schematicID: aaaa"},
		"an unknown schematic extended": {options: options{Longhorn: true}, both: bootedUnknown, want: "list all extensions with --extension"},
		"reported text stays text":      {both: func(h *scaffold.Host) { h.Platform = "x\n---\nkind: Pod" }, want: `platform: "x\n---\nkind: Pod"`},
	} {
		controlPlane, worker := host(nvme), host(nvme)
		worker.Address, worker.ControlPlane = "192.0.2.21", false

		if test.first != nil {
			test.first(&controlPlane)
		}

		if test.both != nil {
			test.both(&controlPlane)
			test.both(&worker)
		}

		NewWithT(t).Expect(outcome(test.options, controlPlane, worker)).To(ContainSubstring(test.want), name)
	}
}
