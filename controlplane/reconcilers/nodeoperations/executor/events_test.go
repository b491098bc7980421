// SPDX-License-Identifier: Apache-2.0

package executor

import (
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

func TestEventOfAPostponementHasItsCause(t *testing.T) {
	work := &nodeops.Work{Kind: nodeops.KindReboot, Goal: "goal", Summary: "reboot on request"}
	next := &nodeops.State{History: nodeops.History{Postponed: &nodeops.Postponed{Message: "the drain timed out"}}}

	NewWithT(t).Expect(endMessage(work, next)).To(Equal("Postponed: reboot on request: the drain timed out"))
}
