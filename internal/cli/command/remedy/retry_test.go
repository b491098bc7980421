// SPDX-License-Identifier: Apache-2.0

package remedy_test

import (
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// A failed change stays recorded after its Machine is deleted. Without a Machine's name, retry must have another node
// carry the request. A record that is only marked Stuck needs none.
func TestRetryEndsTheFailureOfADeletedMachineThatNoOtherHasTakenOver(t *testing.T) {
	g := NewWithT(t)
	target := newTarget(newWorker(nil))
	record := func(changes nodeops.FailedChanges) {
		g.Expect(disruption.UpdateFailedChanges(t.Context(), target.Client, target.Cluster, func(nodeops.FailedChanges) nodeops.FailedChanges { return changes })).To(Succeed())
	}

	record(nodeops.FailedChanges{"stuck": {Stuck: true}})
	g.Expect(target.Retry(t.Context(), "")).To(Equal("No failed or postponed operation is left to retry"))

	record(nodeops.FailedChanges{"gone": {MachineDeleted: true}, "stuck": {Stuck: true}})
	g.Expect(target.Retry(t.Context(), "")).To(Equal("Ended the failure of the deleted Machine gone"))
	g.Expect(specOf(t, target).Retry).NotTo(BeEmpty())
}
