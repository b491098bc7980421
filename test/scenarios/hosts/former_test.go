// SPDX-License-Identifier: Apache-2.0

package hosts_test

import (
	"bytes"
	"encoding/base64"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/tier"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// Two of three etcd members die, and the cluster is restored from the survivor. If the two return, they have the old
// quorum and would serve a second cluster. Ichor must shut them down without erasing them, until the user runs the
// printed command. paste runs the last command in a message.
func TestFormerMembersFormNoSecondClusterAfterARestore(t *testing.T) {
	tier.OnlyReal(t)
	t.Parallel()

	l := newLab(t, infrav1.FidelityFull)
	dead := []string{"c-cp-2", "c-cp-3"}
	l.Apply(l.Init("--endpoint", l.endpoint, "--control-plane", l.boot("cp", 3)))
	l.Settled(3)

	paste := func(message string, flags ...string) string {
		commands := regexp.MustCompile(`clusterctl[ -]ichor ([^'\n]+)`).FindAllStringSubmatch(message, -1)
		l.Expect(commands).NotTo(BeEmpty(), message)

		output, _ := l.Ichor(append(strings.Fields(commands[len(commands)-1][1]), flags...)...)

		return output
	}
	powerOn := func() {
		for _, name := range dead {
			l.Expect(l.nodes[name].PowerOn(l.Ctx)).To(Succeed())
		}
	}
	areShutDown := func() {
		for _, name := range dead {
			l.Eventually(l.nodes[name].State).Should(Equal(talossim.NodeOff), name)
			l.Expect(l.nodes[name].CallCount("Reset")).To(BeZero(), name)
		}
	}
	pause := func(paused bool) {
		object := &clusterv1.Cluster{}
		l.Patch(object, cluster, func() { object.Spec.Paused = &paused })
	}

	written := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: "after-the-restore"}}

	l.Step("two members die, and the survivor's data is restored", func() {
		for _, invariant := range []invariants.Invariant{invariants.Bootstrap, invariants.Quorum, invariants.Disturbances, invariants.Leaves, invariants.Nodes} {
			l.Watch.Pause(invariant)
		}

		for _, name := range dead {
			l.nodes[name].PowerOff()
		}

		l.Plans(controlplanev1.PlanEtcdQuorumLostReason)
		saved := paste(l.ControlPlane().Status.Plan.Message, filepath.Join(t.TempDir(), "snapshot"))
		l.Expect(paste(paste(saved), "--timeout=4m")).To(And(ContainSubstring("Restored etcd"), ContainSubstring("Keep TalosHost c-cp-3 off"), Not(ContainSubstring("c-cp-1 off"))))
		l.Eventually(func() error { return client.IgnoreAlreadyExists(l.Workload().Create(l.Ctx, written)) }).Should(Succeed())
	})

	l.Step("they return, and are shut down with their data", func() {
		restored, _, err := secrets.FromSecret(scenario.Get(l, secrets.BundleName(cluster), &corev1.Secret{}), clock.RealClock{})
		l.Expect(err).NotTo(HaveOccurred())

		etcdCA := base64.StdEncoding.EncodeToString(restored.Certs.Etcd.Crt)
		l.Expect(bytes.Contains(l.nodes["c-cp-1"].Config(), []byte(etcdCA))).To(BeTrue(), "the restored node has the bundle's etcd CA")
		l.Expect(bytes.Contains(l.nodes[dead[0]].Config(), []byte(etcdCA))).To(BeFalse(), "a former member lacks it")

		powerOn()
		areShutDown()
	})

	l.Step("they return while nothing watches them, and form the old cluster", func() {
		pause(true)
		l.AwaitCondition(&controlplanev1.TalosControlPlane{}, l.ControlPlane().Name, clusterv1.PausedCondition, metav1.ConditionTrue)
		powerOn()
		l.Eventually(func() uint64 { return l.nodes[dead[0]].EtcdStatus(l.Ctx).GetLeader() }).ShouldNot(BeZero())

		pause(false)
		l.AwaitCondition(&controlplanev1.TalosControlPlane{}, l.ControlPlane().Name, controlplanev1.AvailableCondition, metav1.ConditionFalse, "second cluster")
		areShutDown()
		l.Eventually(l.ControlPlane).WithTimeout(2 * time.Minute).Should(HaveField("Annotations", Not(HaveKey(controlplanev1.SecondClusterAnnotation))))
	})

	l.Step("the printed command makes them members again", func() {
		for _, name := range dead {
			l.HostIs(name, retained, infrastructurev1.RetainedReason, "ichor accept former-member-")
			l.Expect(paste(conditions.GetMessage(l.Host(name), infrastructurev1.ReadyCondition), "--yes")).To(ContainSubstring("Accepted"))
			l.Expect(l.nodes[name].PowerOn(l.Ctx)).To(Succeed())
			l.HostIs(name, provisioned, infrastructurev1.ProvisionedReason)
		}

		l.Settled(3)
		l.Expect(l.Workload().Get(l.Ctx, client.ObjectKeyFromObject(written), written)).To(Succeed())
		l.Expect(l.ControlPlane().Annotations).NotTo(Or(HaveKey(controlplanev1.FormerMembersAnnotation), HaveKey(controlplanev1.ConsentsAnnotation)))
	})
}
