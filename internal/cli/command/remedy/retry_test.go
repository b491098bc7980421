// SPDX-License-Identifier: Apache-2.0

package remedy_test

import (
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/cli/command/remedy"
	"github.com/maesh-dev/ichor/internal/controller/launch"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// A failed change stays recorded after its Machine is deleted. Retry without a Machine name must clear that record,
// once, and leave the record that is marked Stuck.
func TestRetryEndsTheFailureOfADeletedMachineThatNoOtherHasTakenOver(t *testing.T) {
	g := NewWithT(t)
	api := fake.NewClientBuilder().WithScheme(launch.NewScheme()).Build()
	cluster := &remedy.Cluster{Client: api, Cluster: &clusterv1.Cluster{ObjectMeta: metav1.ObjectMeta{Name: "c"}}}

	g.Expect(disruption.UpdateFailedChanges(t.Context(), api, cluster.Cluster, func(nodeops.FailedChanges) nodeops.FailedChanges {
		return nodeops.FailedChanges{"gone": {MachineDeleted: true}, "stuck": {Stuck: true}}
	})).To(Succeed())

	g.Expect(cluster.Retry(t.Context(), "")).To(Equal("Ended the failure of the deleted Machine gone"))
	g.Expect(cluster.Retry(t.Context(), "")).To(Equal("No failed or postponed operation is left to retry"))
}
