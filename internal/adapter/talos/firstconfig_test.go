// SPDX-License-Identifier: Apache-2.0

package talos_test

import (
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/core/hosts"
)

func TestHostnameAddressesAndNodeIDKeysAreReadFromBothConfigFormats(t *testing.T) {
	const (
		nodeID   = "{provider: luks2, keys: [{slot: 0, nodeID: {}}]}"
		document = "machine: {}\n---\napiVersion: v1alpha1\n"
	)

	for config, want := range map[string]hosts.Config{
		"machine: {}":                       {},
		"machine: {network: {hostname: a}}": {Hostname: "a"},
		"machine: {systemDiskEncryption: {state: " + nodeID + "}}":                      {NodeIDKey: true},
		document + "kind: HostnameConfig\nhostname: b":                                  {Hostname: "b"},
		"machine: {kubelet: {nodeIP: {validSubnets: [192.0.2.0/24]}}}":                  {SelectsNodeIP: true},
		document + "kind: LinkConfig\nname: eth0\naddresses: [{address: 192.0.2.9/24}]": {Addresses: []string{"192.0.2.9"}},
		document + "kind: HostnameConfig\nauto: stable":                                 {},
		document + "kind: VolumeConfig\nname: EPHEMERAL\nencryption: " + nodeID:         {NodeIDKey: true},
		document + "kind: UserVolumeConfig\nname: data\nencryption: " + nodeID:          {NodeIDKey: true},
		document + "kind: UserVolumeConfig\nname: data":                                 {},
	} {
		t.Run(config, func(t *testing.T) {
			NewWithT(t).Expect(talos.DescribeConfig([]byte("version: v1alpha1\n"+config))).To(Equal(want), config)
		})
	}
}
