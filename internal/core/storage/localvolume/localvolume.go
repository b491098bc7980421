// SPDX-License-Identifier: Apache-2.0

// Package localvolume keeps a node from being erased while its disks may have the data of a PersistentVolume, and from
// being rebooted while nothing waits for the replicas of a pooling driver.
//
// It reads through a storage.Source, once, when a verdict first needs the volumes.
package localvolume

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/siderolabs/gen/xslices"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// System is the storage.System of local volumes.
type System struct {
	readInventory func() (inventory, error)
}

// New returns the local volumes of a cluster, except those of the disposable StorageClasses.
func New(source storage.Source, settings controlplanev1.StorageChecks) *System {
	return &System{readInventory: sync.OnceValues(func() (inventory, error) { return readInventory(source, settings.DisposableStorageClasses) })}
}

// AtStake describes the claims that the check protects, or returns "" if there are none.
func (s *System) AtStake() (string, error) {
	found, err := s.readInventory()
	if err != nil || len(found.volumes) == 0 {
		return "", err
	}

	claims := xslices.Map(found.volumes, func(v volume) string { return v.claim.String() })

	return "Deleting or replacing a Machine erases its local volumes (claims: " + prose.Names(claims) + ")", nil
}

// HoldsData implements storage.System.
func (s *System) HoldsData(node string) bool {
	found, err := s.readInventory()

	return err != nil || len(found.on(node)) > 0
}

// Peers is empty, because a local volume has no copy.
func (*System) Peers(storage.Request) []string { return nil }

// Absence reports that the node's volumes are unavailable. They have no other copy, so nothing is rebuilt.
func (s *System) Absence(request storage.Request) storage.Absence {
	claims, _ := s.Stored(request) // The verdicts report an error.
	if len(claims) == 0 {
		return storage.Absence{}
	}

	return storage.Absence{AtRisk: "Local volumes are unavailable: " + prose.Names(claims)}
}

// Guards is always true.
func (*System) Guards(storage.Policy) bool { return true }

// Reboot is always ok, because a local volume survives it. Pooled checks the replicas of pooling drivers.
func (*System) Reboot(request storage.Request) storage.Verdict { return storage.Permit(request.Node) }

// Repair is always ok.
func (*System) Repair(request storage.Request) storage.Verdict { return storage.Permit(request.Node) }

func unreadable(node string, err error) storage.Verdict {
	return storage.NodeVerdict(node, storage.ResultUnknown, storage.ReasonVolumesUnreadable,
		"Cannot check for local volumes; restore access to the workload cluster: "+prose.RootCause(err.Error()))
}

// Delete implements storage.System.
func (s *System) Delete(request storage.Request) storage.Verdict {
	return s.Erase(request).Immovable()
}

// Erase implements storage.System.
func (s *System) Erase(request storage.Request) storage.Verdict {
	found, err := s.readInventory()
	if err != nil {
		return unreadable(request.Node, err)
	}

	verdict := storage.Permit(request.Node)

	var remedies []string

	for _, v := range found.on(request.Node) {
		result := storage.LossAccepted()
		if !v.lossAccepted(request) {
			result = storage.VolumeVerdict{Result: storage.ResultBlocked, Reason: storage.ReasonLocalVolume, Detail: v.risk()}
			remedies = append(remedies, v.remedy())
		}

		result.Name = v.name
		result.Namespace = v.claim.Namespace
		result.PVC = v.claim.Name
		verdict.Add(result)
	}

	slices.Sort(remedies)
	verdict.Detail = strings.Join(slices.Compact(remedies), ". ")

	return verdict
}

// Stored returns the claims whose data may be on the node, except those whose loss the request accepts.
func (s *System) Stored(request storage.Request) (claims []string, _ error) {
	found, err := s.readInventory()

	for _, v := range found.on(request.Node) {
		if !v.lossAccepted(request) {
			claims = append(claims, "claim "+v.claim.String())
		}
	}

	return claims, err
}

func (v volume) lossAccepted(request storage.Request) bool {
	return slices.Contains(request.AcceptedLosses, v.name) || slices.Contains(request.AcceptedLosses, v.driver)
}

func (v volume) risk() string {
	switch {
	case v.retained:
		return "is retained without its claim"
	case len(v.hosts) == 1:
		return "exists only on this node"
	default:
		return "may have its only copy here"
	}
}

func (v volume) remedy() string {
	const disposable = "spec.nodeOperations.storageChecks.disposableStorageClasses"

	switch {
	case v.affinity == nil && v.driver != "":
		return fmt.Sprintf("Empty the node with the storage system's own tools, then accept the loss. If driver %s stores nothing on nodes, add its StorageClasses to %s",
			v.driver, disposable)
	case v.retained:
		return "Save the data of a retained volume, and delete the PersistentVolume"
	default:
		return "Cordon the node, move the data and delete the claim. Or accept the loss, or add its StorageClass to " + disposable
	}
}
