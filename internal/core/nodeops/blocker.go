// SPDX-License-Identifier: Apache-2.0

package nodeops

import (
	"fmt"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// Blocker is a reason why something waits. The zero value means that nothing does.
type Blocker struct {
	// Reason is a reason of the NodeOperations condition.
	Reason  string `json:"reason,omitempty"`
	Message string `json:"message,omitempty"`
}

// Blocked returns a Blocker.
func Blocked(reason, format string, args ...any) Blocker {
	return Blocker{reason, fmt.Sprintf(format, args...)}
}

// Blocks reports whether the Blocker is set.
func (b Blocker) Blocks() bool { return b.Reason != "" }

// Queued returns the Blocker of work that waits for its turn.
func Queued(format string, args ...any) Blocker {
	return Blocked(controlplanev1.OperationQueuedReason, format, args...)
}
