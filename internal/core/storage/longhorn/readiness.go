// SPDX-License-Identifier: Apache-2.0

package longhorn

import (
	"fmt"
	"path"

	corev1 "k8s.io/api/core/v1"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/storage"
)

// SettingsProblems returns the differences between Longhorn's configuration and what a TalosStorage expects.
func (s *State) SettingsProblems(object *bootstrapv1.TalosStorage) []string {
	var problems []string

	if expected := storage.PolicyOf(object).Namespace; s.commands.namespace != expected {
		problems = append(problems, fmt.Sprintf("Longhorn runs in namespace %s, not %s, so correct spec.namespace", s.commands.namespace, expected))
	}

	// Without the setting, Longhorn ignores the disk annotation. That is harmless only if its default disk is equivalent.
	spec := &object.Spec
	defaultReservation := spec.StorageReserved == nil || spec.StorageReserved.IsZero()
	defaultSuffices := path.Clean(s.settings.v1["default-data-path"]) == storage.DiskPath(spec) && len(spec.DiskTags) == 0 && defaultReservation
	prepared := spec.Volume.Type != bootstrapv1.StorageVolumeExisting

	if prepared && !s.settings.v1.enabled("create-default-disk-labeled-nodes", "") && !defaultSuffices {
		problems = append(problems, "Longhorn creates disks at its default-data-path and ignores the prepared disk, so set create-default-disk-labeled-nodes to true")
	}

	if spec.Preset == bootstrapv1.StoragePresetLonghornV2 && !s.settings.v2.enabled("v2-data-engine", "") {
		problems = append(problems, "preset longhorn-v2 needs the Longhorn setting v2-data-engine, so set it to true")
	}

	return problems
}

// DiskProblem explains why Longhorn does not use the volume that a TalosStorage prepared on a node, or returns "".
func (s *State) DiskProblem(spec *bootstrapv1.TalosStorageSpec, node *corev1.Node) string {
	h := s.hosts.get(node.Name)
	want := storage.DiskPath(spec)
	d := h.diskAt(want)
	dedicated := spec.Volume.Type == bootstrapv1.StorageVolumePartition || spec.Volume.Type == bootstrapv1.StorageVolumeDisk
	changed := s.ChangedDisks(node.Name)

	switch {
	case len(changed) > 0:
		return changed[0]
	case spec.Volume.Type == bootstrapv1.StorageVolumeExisting:
	case h.longhorn == nil:
		return "Longhorn has not registered the node, so check that longhorn-manager runs on it"
	case h.manager == managerDown:
		return "longhorn-manager is not running on the node, so check the node and that pod"
	case d == nil:
		return "Longhorn has no disk at " + want + ", so check that the Talos volume is ready, or add the disk to the Longhorn node"
	case len(d.Conditions) == 0:
		return "Longhorn has yet to check the new disk at " + want + ", which takes up to 30 seconds"
	case !d.Conditions.ready():
		return fmt.Sprintf("the Longhorn disk at %s is not ready (%s), so check the Talos volume", want, d.Conditions.get("Ready").Reason)
	case dedicated && d.StorageMaximum == node.Status.Capacity.StorageEphemeral().Value():
		return "the Longhorn disk at " + want + " has the size of EPHEMERAL, so check that the Talos volume is mounted and no kubelet mount hides it"
	}

	return ""
}
