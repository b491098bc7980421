// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	blockapi "github.com/siderolabs/talos/pkg/machinery/api/resource/definitions/block"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/hosts"
)

func TestDisksThatAConfigWritesToAreNamed(t *testing.T) {
	const (
		system = "machine: {install: {disk: /dev/sda}}\n"
		next   = "---\napiVersion: v1alpha1\nname: data\n"
		volume = next + `kind: UserVolumeConfig` + "\n" + `provisioning: {diskSelector: {match: 'disk.dev_path == "/dev/sdb"'}}` + "\n"
		array  = next + `kind: RAIDArrayConfig` + "\n" + `provisioning: {volumeSelector: {match: 'disk.dev_path > "/dev/sdb"'}}` + "\n"
		group  = next + `kind: LVMVolumeGroupConfig` + "\n" + `provisioning: {volumeSelector: {match: 'volume.dev_path == "/dev/sdd"'}}` + "\n"
		legacy = "machine: {install: {disk: /dev/sda}, disks: [{device: /dev/sdc}]}\n"
	)

	g := NewWithT(t)
	node, described := hosts.Node{DiskDetails: map[string]hosts.DiskDetails{}}, map[rune]string{}

	for _, letter := range "abcd" {
		disk := infrastructurev1.HostDisk{Path: "/dev/sd" + string(letter), Serial: string(letter)}
		spec, err := (&blockapi.DiskSpec{DevPath: disk.Path}).MarshalVT()
		g.Expect(err).NotTo(HaveOccurred())

		node.Disks, node.DiskDetails[disk.Path], described[letter] = append(node.Disks, disk), hosts.DiskDetails{Spec: spec}, hosts.DescribeDisk(disk)
	}

	disks := func(letters string) (all []string) {
		for _, letter := range letters {
			all = append(all, described[letter])
		}

		return all
	}

	for config, want := range map[string]string{system: "", system + volume: "b", system + array: "cd", system + group: "d", legacy: "c"} {
		g.Expect(SelectedDisks([]byte(config), node)).To(Equal(hosts.Disks{System: described['a'], Volumes: strings.Join(disks(want), "\n")}), config)
		g.Expect(newVolumeDisks([]byte(system), []byte(config), node)).To(Equal(disks(want)), config)
		g.Expect(newVolumeDisks([]byte(config), []byte(config), node)).To(BeEmpty(), config)
	}

	g.Expect(newVolumeDisks([]byte(legacy+volume), []byte(legacy+volume+group), node)).To(Equal(disks("d")))
}
