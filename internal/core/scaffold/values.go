// SPDX-License-Identifier: Apache-2.0

package scaffold

import "slices"

// chooseShared sets SharedStorage if all hosts can share one TalosStorage, and DiskKey if one patch can select all
// their install disks: with any expression from contract 1.14 on, and before that only if all use the same field.
func (c *cluster) chooseShared(hosts []host) {
	c.SharedStorage = c.Longhorn && !slices.ContainsFunc(hosts, func(h host) bool { return h.LonghornDisk != nil })

	first := hosts[0].InstallDisk

	switch {
	case first == nil:
	case c.Contract.AtLeast(14):
		c.DiskKey = "disk"
	case !slices.ContainsFunc(hosts, func(h host) bool { return h.InstallDisk.Field != first.Field }):
		c.DiskKey = first.LegacyField()
	}
}

// LegacyField returns the selector's field in machine.install or in its diskSelector.
func (s diskSelector) LegacyField() string {
	switch s.Field {
	case "dev_path":
		return "disk"
	case "bus_path":
		return "busPath"
	default:
		return s.Field
	}
}

// Values returns spec.values of the TalosHost.
func (h host) Values() map[string]string {
	values := map[string]string{}

	if h.VIPLink != "" {
		values["link"] = h.VIPLink
	}

	switch key := h.Cluster.DiskKey; {
	case key == "":
	case h.Cluster.Contract.AtLeast(14):
		values[key] = h.InstallDisk.Expression()
	default:
		values[key] = h.InstallDisk.Value
	}

	return values
}

// HasDiskPatch reports whether the host's own patch selects its install disk.
func (h host) HasDiskPatch() bool { return h.InstallDisk != nil && h.Cluster.DiskKey == "" }

// HasOwnStorage reports whether the host's file has a TalosStorage.
func (h host) HasOwnStorage() bool { return h.Longhorn && !h.Cluster.SharedStorage }
