// SPDX-License-Identifier: Apache-2.0

package localvolume

import "github.com/maesh-dev/ichor/internal/core/storage"

// Pooled is the storage.System that holds reboots for pooled volumes. It is separate from System, which protects the
// same volumes from deletions, so that relaxing one check leaves the other on.
type Pooled struct{ Volumes *System }

// Reboot blocks while the cluster has a pooled volume, whose last current replica the node may have.
func (p Pooled) Reboot(request storage.Request) storage.Verdict {
	verdict := storage.Permit(request.Node)

	found, err := p.Volumes.readInventory()
	if err != nil {
		return unreadable(request.Node, err)
	}

	if request.AllowDowntime && len(found.nodes) == 1 {
		return verdict
	}

	for _, v := range found.volumes {
		if isPoolingDriver(v.driver) {
			verdict.Add(storage.VolumeVerdict{
				Name: v.name, Namespace: v.claim.Namespace, PVC: v.claim.Name, NeedsUser: true,
				Result: storage.ResultBlocked, Reason: storage.ReasonReplicasHidden, Detail: "has replicas of " + v.driver + " that Ichor cannot see",
			})
			verdict.Detail = pooledRemedy
		}
	}

	return verdict
}

const pooledRemedy = "Add a gate or a hook that waits for their rebuild; docs/how-to/pooled-storage.md has gates for Mayastor and LINSTOR. " +
	"To accept the risk instead, set spec.nodeOperations.storageChecks.pooledReboots to Allow on the TalosControlPlane"

// Repair always permits the reboot, just as the gates that would otherwise guard pooled volumes never block a repair.
func (Pooled) Repair(request storage.Request) storage.Verdict { return storage.Permit(request.Node) }

// Delete is always ok.
func (Pooled) Delete(request storage.Request) storage.Verdict { return storage.Permit(request.Node) }

// Erase is always ok.
func (Pooled) Erase(request storage.Request) storage.Verdict { return storage.Permit(request.Node) }

// Peers is empty, because Ichor cannot see where the replicas are.
func (Pooled) Peers(storage.Request) []string { return nil }

// Absence is empty: the volumes' own system rebuilds them.
func (Pooled) Absence(storage.Request) storage.Absence { return storage.Absence{} }

// Guards is false, because the check holds only reboots.
func (Pooled) Guards(storage.Policy) bool { return false }

// HoldsData is false, because no deletion waits for this check.
func (Pooled) HoldsData(string) bool { return false }

// AtStake is empty, because the check has no mode that only warns.
func (Pooled) AtStake() (string, error) { return "", nil }

// Stored is empty, because a reboot erases nothing.
func (Pooled) Stored(storage.Request) ([]string, error) { return nil, nil }
