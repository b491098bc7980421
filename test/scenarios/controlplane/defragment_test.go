// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	play "github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/tier"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// etcd compares its quota with the size of the file, so a database that was nearly full once rejects the next large write.
func TestRealEtcdIsDefragmentedBeforeAndAfterItsAlarm(t *testing.T) {
	tier.OnlyReal(t)

	const quota = 12 << 20

	var small []machineconfigv1alpha1.Document

	NewWithT(t).Expect(yaml.UnmarshalStrict(fmt.Appendf(nil, `[{kind: Config, config: {cluster: {etcd: {extraArgs: {quota-backend-bytes: ["%d"]}}}}},
  {kind: KubeAPIServerConfig, kubeAPIServerConfig: {extraArgs: {etcd-compaction-interval: [1s]}}}]`, quota), &small)).To(Succeed())

	s := parallel(t, builder.Patch(play.Cluster, "small", small...).Role(bootstrapv1.MachineRoleControlPlane), clusterOf(infrav1.FidelityFull, 1))
	node := s.Node(s.settled(1)[0].Name)
	kubernetes := s.Workload()
	s.Watch.Pause(invariants.Quorum)

	// The names make the API server delete the ConfigMaps in the order of their creation. In any other order, a compaction
	// in the middle of the deletion would copy most pages of the database, which can grow its file beyond the quota.
	created := 0
	create := func(kibibytes int) error {
		created++
		name := fmt.Sprintf("filler-%05d", created)
		object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: name, Labels: map[string]string{"filler": ""}}}
		object.Data = map[string]string{"text": strings.Repeat("x", kibibytes<<10)}

		return kubernetes.Create(s.Ctx, object)
	}
	size := func() int64 { return node.EtcdStatus(s.Ctx).GetDbSize() }

	// createAndDelete grows the database file to a size, and then frees the space inside it. The file grows only at each
	// commit, so the writes are paced, and get smaller. None is large, so that a compaction has only small pages to copy.
	createAndDelete := func(until int64) {
		s.Eventually(func() int64 {
			kibibytesLeft := (until - size()) >> 10
			s.Expect(create(int(min(max(kibibytesLeft/40, 20), 80)))).To(Succeed())

			return size()
		}).WithPolling(50 * time.Millisecond).Should(BeNumerically(">", until))

		s.Expect(kubernetes.DeleteAllOf(s.Ctx, &corev1.ConfigMap{}, client.InNamespace(metav1.NamespaceDefault), client.HasLabels{"filler"})).To(Succeed())
		s.Eventually(func() int64 { return node.EtcdStatus(s.Ctx).GetDbSizeInUse() }).Should(BeNumerically("<", quota/2))
	}
	configure := func(mode controlplanev1.EtcdDefragmentation, allowDowntime bool) {
		tcp := &controlplanev1.TalosControlPlane{}
		s.Patch(tcp, s.ControlPlane().Name, func() {
			tcp.Spec.NodeOperations.EtcdDefragmentation = mode
			tcp.Spec.NodeOperations.AllowDowntime = &allowDowntime
		})
	}

	s.Step("turned off, the alarm is raised", func() {
		configure(controlplanev1.DefragmentationOff, true)
		createAndDelete(quota - 950<<10)
		s.Expect(create(1000)).To(MatchError(ContainSubstring("database space exceeded")))
		s.Plans(controlplanev1.PlanMachineUnhealthyReason, "NOSPACE")
	})

	s.Step("turned on, writes resume", func() {
		configure(controlplanev1.AutomaticDefragmentation, false)
		s.Eventually(create).WithArguments(1).Should(Succeed())
	})

	s.Step("with allowDowntime, no write fails", func() {
		// Downtime is allowed only once all is compacted. Defragmenting earlier would keep a part of the deleted data.
		createAndDelete(quota * 3 / 4)
		s.Expect(size()).To(BeNumerically(">", quota*3/4))

		configure(controlplanev1.AutomaticDefragmentation, true)
		s.Eventually(size).Should(BeNumerically("<", quota/2))
		s.Expect(create(1000)).To(Succeed())
	})
}
