// SPDX-License-Identifier: Apache-2.0

package talosctl

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
)

// RegistryPassword is the registry password in the patches that Customized returns.
const RegistryPassword = "registry-password-of-the-tests"

// WireGuardKey returns the WireGuard private key of the test node with the given number.
func WireGuardKey(number int) string {
	key := sha256.Sum256(fmt.Append(nil, "node ", number))

	return base64.StdEncoding.EncodeToString(key[:])
}

// Customized returns patches that give a node a hostname, a bond, a VLAN, WireGuard, registry credentials and
// encryption, in the format of the cluster's config contract. A worker also gets a volume for Longhorn. The node's
// static address is derived from number.
func (c *Cluster) Customized(hostname string, number int, controlPlane bool) []string {
	node := documents
	storage := storageDocument
	if c.Contract.Minor < 12 {
		node = legacy
		storage = legacyStorage
	}

	host := fmt.Sprintf("%d.%d", number/250, number%250+1)
	patches := []string{fmt.Sprintf(node, hostname, host, WireGuardKey(number), RegistryPassword)}

	if !controlPlane {
		patches = append(patches, storage)
	}

	return patches
}

const (
	legacy = `machine:
  network:
    hostname: %[1]s
    interfaces:
    - interface: bond0
      dhcp: true
      addresses: [198.18.%[2]s/16]
      bond: {mode: active-backup, interfaces: [eth0, eth1]}
      vlans: [{vlanId: 7, addresses: [10.7.%[2]s/16]}]
    - interface: wg0
      addresses: [10.9.%[2]s/16]
      wireguard: {privateKey: "%[3]s", listenPort: 51111}
  registries:
    config: {registry.example.com: {auth: {username: puller, password: %[4]s}}}
  systemDiskEncryption:
    ephemeral: {provider: luks2, keys: [{slot: 0, nodeID: {}}]}
`

	legacyStorage = `machine:
  kubelet:
    extraMounts: [{destination: /var/lib/longhorn, type: bind, source: /var/lib/longhorn, options: [bind, rshared, rw]}]
`

	documents = `apiVersion: v1alpha1
kind: HostnameConfig
auto: "off"
hostname: %[1]s
---
apiVersion: v1alpha1
kind: BondConfig
name: bond0
links: [eth0, eth1]
bondMode: active-backup
addresses: [{address: 198.18.%[2]s/16}]
---
apiVersion: v1alpha1
kind: DHCPv4Config
name: bond0
---
apiVersion: v1alpha1
kind: VLANConfig
name: bond0.7
vlanID: 7
parent: bond0
addresses: [{address: 10.7.%[2]s/16}]
---
apiVersion: v1alpha1
kind: WireguardConfig
name: wg0
privateKey: "%[3]s"
listenPort: 51111
addresses: [{address: 10.9.%[2]s/16}]
---
apiVersion: v1alpha1
kind: RegistryAuthConfig
name: registry.example.com
username: puller
password: %[4]s
---
apiVersion: v1alpha1
kind: VolumeConfig
name: EPHEMERAL
encryption: {provider: luks2, keys: [{slot: 0, nodeID: {}}]}
`

	storageDocument = `apiVersion: v1alpha1
kind: UserVolumeConfig
name: longhorn
provisioning: {diskSelector: {match: "!system_disk"}, minSize: 1GiB}
`
)
