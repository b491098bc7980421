// SPDX-License-Identifier: Apache-2.0

// Package localvolume keeps a node from being erased while it alone has a bound PersistentVolume.
//
// It reads through a storage.Source, once, when a verdict first needs the volumes.
package localvolume

import (
	"slices"
	"sync"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

const remedy = "Cordon the node, move the data and delete the claim. To accept the loss, add the volume's name to the Machine annotation " +
	bootstrapv1.AcceptDataLossAnnotation + ", or its StorageClass to spec.nodeOperations.storageChecks.disposableStorageClasses"

// System is the storage.System of local volumes.
type System struct {
	read func() (inventory, error)
}

// New returns the local volumes of a cluster, except those of the disposable StorageClasses.
func New(source storage.Source, disposable []string) *System {
	return &System{read: sync.OnceValues(func() (inventory, error) { return read(source, disposable) })}
}

// AtStake describes the claims that the check protects, or returns "" if there are none.
func (s *System) AtStake() (string, error) {
	found, err := s.read()
	if err != nil || len(found.volumes) == 0 {
		return "", err
	}

	var claims []string
	for _, v := range found.volumes {
		claims = append(claims, v.claim.String())
	}

	return "Deleting or replacing a Machine erases its local volumes (claims: " + prose.Names(claims) + ")", nil
}

// HoldsData implements storage.System.
func (s *System) HoldsData(node string) bool {
	found, err := s.read()

	return err != nil || len(found.on(node)) > 0
}

// Reboot is always ok, because a local volume survives it.
func (*System) Reboot(request storage.Request) storage.Verdict { return storage.Permit(request.Node) }

// Repair implements storage.System.
func (s *System) Repair(request storage.Request) storage.Verdict { return s.Reboot(request) }

// Delete is Erase, unless the machine and its disks are already gone.
func (s *System) Delete(request storage.Request) storage.Verdict {
	if request.Gone {
		return storage.Permit(request.Node)
	}

	return s.Erase(request).Immovable()
}

// Erase implements storage.System.
func (s *System) Erase(request storage.Request) storage.Verdict {
	found, err := s.read()
	if err != nil {
		return storage.NodeVerdict(request.Node, storage.ResultUnknown, storage.ReasonVolumesUnreadable,
			"Cannot check for local volumes; restore access to the workload cluster: "+prose.RootCause(err.Error()))
	}

	verdict := storage.Permit(request.Node)

	for _, v := range found.on(request.Node) {
		if found.survives(v, &request) {
			continue
		}

		result := storage.VolumeVerdict{Result: storage.ResultBlocked, Reason: storage.ReasonLocalVolume, Detail: "exists only on this node"}
		if slices.Contains(request.AcceptedLosses, v.name) {
			result = storage.LossAccepted()
		}

		result.Name, result.Namespace, result.PVC = v.name, v.claim.Namespace, v.claim.Name
		verdict.Add(result)
	}

	if !verdict.OK() {
		verdict.Detail = remedy
	}

	return verdict
}
