// SPDX-License-Identifier: Apache-2.0

package assess

import (
	"slices"

	"github.com/maesh-dev/ichor/internal/configchange"
	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/internal/text/prose"
)

// stateVolume is the ID of the volume that holds the machine config.
const stateVolume = "STATE"

// enrollment returns the reboot that must precede a stage that removes a disk encryption key, if the remaining keys may not be enrolled.
// Talos enrolls keys only when it opens a volume. It opens STATE with the keys of the previous boot, so a key reaches STATE one boot later
// than the other volumes.
func (a *assessor) enrollment(stage configchange.Changes, desired configchange.Config) nodeops.Work {
	hash := nodeops.Hash(a.Node.Active)
	id := nodeops.Digest("enroll", hash)

	if done := a.History.Booted == id; done || stage.Effect() != configchange.Reboot {
		return nodeops.Work{}
	}

	bootedWithConfig := a.Node.Persistent == nil
	enrolled := func(volume string) bool { return bootedWithConfig && volume != stateVolume }

	volumes := slices.DeleteFunc(configchange.VolumesLosingKeys(a.active, desired, a.running), enrolled)
	if len(volumes) == 0 {
		return nodeops.Work{}
	}

	return nodeops.Work{
		Kind: nodeops.KindConfig, Goal: a.Goals[nodeops.KindConfig], Key: id, Signature: id, ConfigHash: hash, Impact: nodeops.ImpactReboot,
		Summary: "reboot to enroll the keys of " + prose.Names(volumes) + " before one is removed",
	}
}
