// SPDX-License-Identifier: Apache-2.0

package longhorn

import (
	"fmt"

	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

func pass() storage.VolumeVerdict { return storage.VolumeVerdict{Result: storage.ResultOK} }

func warn(detail string) storage.VolumeVerdict {
	return storage.VolumeVerdict{Result: storage.ResultOK, Detail: detail}
}

func deny(reason storage.Reason, format string, arguments ...any) storage.VolumeVerdict {
	return storage.VolumeVerdict{Result: storage.ResultBlocked, Reason: reason, Detail: fmt.Sprintf(format, arguments...)}
}

// ask blocks until the user applies the remedy.
func ask(reason storage.Reason, format string, arguments ...any) storage.VolumeVerdict {
	result := deny(reason, format, arguments...)
	result.NeedsUser = true

	return result
}

// pending blocks until Longhorn finishes work that needs no action from the user.
func pending(reason storage.Reason, detail string) storage.VolumeVerdict {
	return storage.VolumeVerdict{Result: storage.ResultBlocked, Reason: reason, Detail: detail, Evictable: true}
}

// patchAdvice ends a remedy with the command that applies a merge patch to one of Longhorn's objects.
func (s *State) patchAdvice(resource, name string, value any, path ...string) string {
	return "in the workload cluster with: " +
		prose.ShellWords("kubectl", "-n", s.namespace, "patch", resource+".longhorn.io", name, "--type=merge", "-p", prose.Patch(value, path...))
}

func (s *State) specAdvice(v *volumeState, field string, value any) string {
	return s.patchAdvice("volumes", v.Name, value, "spec", field)
}

func (s *State) replicasAdvice(v *volumeState, replicas int) string {
	return "raise its numberOfReplicas " + s.specAdvice(v, "numberOfReplicas", replicas)
}

func (s *State) localityAdvice(v *volumeState) string {
	return "detach it and change its dataLocality " + s.specAdvice(v, "dataLocality", "disabled")
}

func (s *State) detachAdvice(v *volumeState, t Ticket) string {
	return "detach it " + s.patchAdvice("volumeattachments", v.Name, nil, "spec", "attachmentTickets", t.ID)
}

func (s *State) rebuildLimitAdvice() string {
	return "raise the Longhorn setting " + settingRebuildLimit + " from 0 " +
		s.patchAdvice("settings", settingRebuildLimit, settingDefaults[settingRebuildLimit], "value")
}
