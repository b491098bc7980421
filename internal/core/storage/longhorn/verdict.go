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

// needUser returns a verdict that blocks until the user applies the remedy in the message.
func needUser(reason storage.Reason, format string, arguments ...any) storage.VolumeVerdict {
	result := deny(reason, format, arguments...)
	result.NeedsUser = true

	return result
}

// pending blocks until Longhorn finishes work that needs no action from the user.
func pending(reason storage.Reason, detail string) storage.VolumeVerdict {
	return storage.VolumeVerdict{Result: storage.ResultBlocked, Reason: reason, Detail: detail, Evictable: true}
}

// commands writes the remedies that name objects in Longhorn's namespace.
type commands struct{ namespace string }

// patchAdvice ends a remedy with the command that applies a merge patch to one of Longhorn's objects.
func (c commands) patchAdvice(resource, name string, value any, path ...string) string {
	return "in the workload cluster with: " +
		prose.ShellWords("kubectl", "-n", c.namespace, "patch", resource+".longhorn.io", name, "--type=merge", "-p", prose.Patch(value, path...))
}

func (c commands) specAdvice(v *volumeState, field string, value any) string {
	return c.patchAdvice("volumes", v.Name, value, "spec", field)
}

func (c commands) replicasAdvice(v *volumeState, replicas int) string {
	return "raise its numberOfReplicas " + c.specAdvice(v, "numberOfReplicas", replicas)
}

func (c commands) localityAdvice(v *volumeState) string {
	return "detach it and change its dataLocality " + c.specAdvice(v, "dataLocality", "disabled")
}

func (c commands) detachAdvice(v *volumeState, t Ticket) string {
	return "detach it " + c.patchAdvice("volumeattachments", v.Name, nil, "spec", "attachmentTickets", t.ID)
}

func (c commands) rebuildLimitAdvice() string {
	return "raise the Longhorn setting " + settingRebuildLimit + " from 0 " +
		c.patchAdvice("settings", settingRebuildLimit, settingDefaults[settingRebuildLimit], "value")
}
