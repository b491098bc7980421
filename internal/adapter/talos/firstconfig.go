// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"net/netip"
	"slices"

	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
	"github.com/siderolabs/talos/pkg/machinery/constants"

	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
)

// DescribeConfig returns the settings of a machine config that depend on its host. If the config cannot be loaded, it
// returns the zero value, and the host's own validation reports the error.
func DescribeConfig(data []byte) hosts.Config {
	loaded, err := configloader.NewFromBytes(data)
	if err != nil || loaded.Machine() == nil {
		return hosts.Config{}
	}

	described := hosts.Config{NodeIDKey: slices.ContainsFunc(encryptionsOf(loaded), hasNodeIDKey)}

	if parsed, err := configchange.Parse(data); err == nil {
		described.Installer = parsed.InstallerImage()
	}

	if hostname := loaded.NetworkHostnameConfig(); hostname != nil {
		described.Hostname = hostname.Hostname()
	}

	static, _ := rules.OnlyStaticAddresses(loaded.Documents())
	described.Addresses = xslices.Map(static, netip.Addr.String)

	if node := loaded.K8sNodeConfig(); node != nil && node.NodeIP() != nil {
		described.SelectsNodeIP = len(node.NodeIP().ValidSubnets()) > 0
	}

	return described
}

func encryptionsOf(c config.Config) []config.EncryptionConfig {
	var all []config.EncryptionConfig

	for _, label := range []string{constants.StatePartitionLabel, constants.EphemeralPartitionLabel, constants.ImageCachePartitionLabel} {
		volume, _ := c.Volumes().ByName(label)
		all = append(all, volume.Encryption(), c.Machine().SystemDiskEncryption().Get(label))
	}

	for _, volume := range c.UserVolumeConfigs() {
		all = append(all, volume.Encryption())
	}

	for _, volume := range c.RawVolumeConfigs() {
		all = append(all, volume.Encryption())
	}

	for _, volume := range c.SwapVolumeConfigs() {
		all = append(all, volume.Encryption())
	}

	return all
}

func hasNodeIDKey(encryption config.EncryptionConfig) bool {
	return encryption != nil && slices.ContainsFunc(encryption.Keys(), func(key config.EncryptionKey) bool { return key.NodeID() != nil })
}
