// SPDX-License-Identifier: Apache-2.0

package longhorn

import (
	"fmt"
	"path"
	"slices"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/lists"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

func (h *host) diskAt(at string) *disk {
	return lists.First(h.disks, func(d *disk) bool { return path.Clean(d.Path) == at })
}

// UnaddedDisks returns a message with the command that adds the prepared disks that a node lacks. It returns "" if none
// is missing, or if Longhorn may still add one from the Node's annotation. Longhorn reads that only for a node without
// disks (longhorn-manager, syncDefaultDisks), and it lists at most one block disk.
func (s *State) UnaddedDisks(spec *bootstrapv1.TalosStorageSpec, node string) string {
	h := s.hosts.get(node)
	if len(h.disks) == 0 && (h.longhorn == nil || slices.ContainsFunc(storage.Disks(spec), storage.Disk.MayBeAnnotated)) {
		return ""
	}

	var paths []string

	missing := map[string]DiskSpec{}

	for _, want := range storage.Disks(spec) {
		if h.diskAt(want.Path) != nil {
			continue
		}

		// The patch would otherwise change the path of the disk that has the name.
		name := want.Name
		for slices.ContainsFunc(h.disks, func(d *disk) bool { return d.name == name }) {
			name += "-new"
		}

		paths = append(paths, want.Path)
		missing[name] = DiskSpec{Path: want.Path, Type: want.Type, AllowScheduling: true, StorageReserved: want.Reserved(), Tags: append([]string{}, want.DiskTags...)}
	}

	if len(missing) == 0 {
		return ""
	}

	return fmt.Sprintf("Longhorn has no disk at %s, and does not add it by itself, so run in the workload cluster: %s",
		prose.Names(paths), prose.ShellWords("kubectl", "-n", s.commands.namespace, "patch", "nodes.longhorn.io", node, "--type", "merge", "-p", prose.Patch(missing, "spec", "disks")))
}

// AdditionalDiskProblem explains why Longhorn cannot use one of a node's additional disks, or returns "".
func (s *State) AdditionalDiskProblem(spec *bootstrapv1.TalosStorageSpec, node string) string {
	for _, want := range storage.Disks(spec) {
		if d := s.hosts.get(node).diskAt(want.Path); d != nil && !d.Conditions.ready() {
			return prose.WithCause("the Longhorn disk at "+want.Path+" is not ready", d.Conditions.get("Ready").Reason)
		}
	}

	return ""
}
