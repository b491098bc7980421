// SPDX-License-Identifier: Apache-2.0

// Package nodespec converts an object's spec into the settings of a simulated node. It is pure.
package nodespec

import (
	"time"

	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// Options returns the options for a node with the given name and provider ID.
func Options(name, providerID string, spec infrav1.SimMachineSpec) talossim.NodeOptions {
	return talossim.NodeOptions{
		Name: name, ProviderID: providerID, Image: spec.Image,
		Blank: spec.Disk == infrav1.DiskBlank, Metal: spec.Platform == infrav1.PlatformMetal,
	}
}

// Faults converts the faults in a SimMachine's spec into the simulator's type.
func Faults(f infrav1.Faults) talossim.Faults {
	return talossim.Faults{
		Unreachable: f.Unreachable, BlackHole: f.BlackHole, Delay: time.Duration(f.DelayMilliseconds) * time.Millisecond,
		WrongCA: f.WrongCA, ClockSkew: time.Duration(f.ClockSkewSeconds) * time.Second, Hostname: f.Hostname, TimeUnsynced: f.TimeUnsynced,
		LeaveFails: f.LeaveFails, EtcdNeverStarts: f.EtcdNeverStarts, EtcdNeverCatchesUp: f.EtcdNeverCatchesUp,
		BootFails: f.BootFails, NeverReady: f.NeverReady,
		ServiceWaits: f.ServiceWaits, NodeNotReady: f.NodeNotReady,
	}
}
