// SPDX-License-Identifier: Apache-2.0

package nodeops

import (
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/admission"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Blocker is a reason why something waits. Its Reason is one of the NodeOperations condition.
type Blocker = admission.Blocker

// Blocked returns a Blocker with a reason and a formatted message.
func Blocked(reason, format string, args ...any) Blocker {
	return admission.Blocked(reason, format, args...)
}

// Queued returns the Blocker of work that waits for its turn.
func Queued(format string, args ...any) Blocker {
	return Blocked(controlplanev1.OperationQueuedReason, format, args...)
}

// RepairHint tells the user how to repair a node that has not become ready after a boot. It never advises deleting the
// Machine, which may have the last copy of etcd or of a volume.
func RepairHint(machine string) string {
	return "Correct its config, or remove the cause and run " + prose.Command("reboot", machine)
}

// NoNodeYet is the message about a Machine that has not joined. The error of a failing service follows it, after a colon.
const NoNodeYet = "the Machine has no Node yet"
