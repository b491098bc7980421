// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"net/netip"
	"slices"

	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/constants"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
)

// LacksAddress reports whether the config has only static addresses, and the given IPv4 address is not among them.
func (c Config) LacksAddress(address string) bool {
	ip, err := netip.ParseAddr(address)
	static, only := rules.OnlyStaticAddresses(c.merged.Documents())

	// An IPv6 address may come from router advertisements.
	return err == nil && ip.Is4() && only && !slices.Contains(static, ip)
}

// StaticAddresses returns the addresses that the config gives to the machine's links.
func (c Config) StaticAddresses() []netip.Addr {
	static, _ := rules.OnlyStaticAddresses(c.merged.Documents())

	return static
}

// UsesNodeIDKey reports whether a volume is encrypted with a key that Talos derives from the system UUID.
func (c Config) UsesNodeIDKey() bool {
	documents := c.merged.Documents()

	type encrypted interface {
		Encryption() config.EncryptionConfig
	}

	settings := xslices.Map(merge.FindAll[encrypted](documents), encrypted.Encryption)

	if machine, _ := merge.Legacy(documents); machine.MachineSystemDiskEncryption != nil {
		legacy := machine.MachineSystemDiskEncryption
		settings = append(settings, legacy.Get(constants.StatePartitionLabel), legacy.Get(constants.EphemeralPartitionLabel))
	}

	return slices.ContainsFunc(settings, func(each config.EncryptionConfig) bool {
		return each != nil && slices.ContainsFunc(each.Keys(), func(key config.EncryptionKey) bool { return key.NodeID() != nil })
	})
}
