// SPDX-License-Identifier: Apache-2.0

package remedy_test

import (
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/cli/command/remedy"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/scopetest"
)

func TestRetryEndsTheFailureOfADeletedMachineThatNoOtherHasTakenOver(t *testing.T) {
	g, f := NewWithT(t), scopetest.New()
	cluster := &remedy.Cluster{Client: f.Client, Cluster: f.Cluster}

	g.Expect(disruption.UpdateFailedChanges(t.Context(), f.Client, f.Cluster, func(nodeops.FailedChanges) nodeops.FailedChanges {
		return nodeops.FailedChanges{"gone": {Departed: true}, "stuck": {Stuck: true}}
	})).To(Succeed())

	g.Expect(cluster.Retry(t.Context(), "")).To(Equal("Ended the failure of the deleted Machine gone"))
	g.Expect(cluster.Retry(t.Context(), "")).To(Equal("No failed or postponed operation is left to retry"))
}
