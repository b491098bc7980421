// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	"github.com/maesh-dev/ichor/test/framework/s3server"
	play "github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/tier"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// A GitOps tool deletes a cluster with etcd snapshots in S3, and applies its manifests again (pruneAndApply). Ichor has
// kept the secrets bundle, creates no Machine, and prints two choices. Its commands restore the old cluster from the
// bucket, and deleting the named Secrets starts a new one. paste runs the command in a message.
func TestPrunedClusterReturnsFromItsBucketAndANewOneLeavesItsSnapshots(t *testing.T) {
	tier.OnlyReal(t)

	s := parallel(t, clusterOf(infrav1.FidelityFull, 1))
	endpoint, files := s3server.Start(t)

	for _, invariant := range []invariants.Invariant{invariants.Bootstrap, invariants.Quorum, invariants.Disturbances, invariants.Leaves} {
		s.Watch.Pause(invariant)
	}

	stored := func() ([]string, error) {
		return filepath.Glob(filepath.Join(files, s.Namespace, play.Cluster, "*.snapshot"))
	}
	schedule := func() {
		s.change(func(tcp *controlplanev1.TalosControlPlane) {
			tcp.Spec.NodeOperations.EtcdSnapshot = controlplanev1.EtcdSnapshotSpec{
				Mode: controlplanev1.SnapshotScheduled, Schedule: "0 0 29 2 *", Retention: 1,
				S3: controlplanev1.S3Target{Endpoint: endpoint, Bucket: s3server.Bucket, CredentialsSecretRef: &corev1.LocalObjectReference{Name: "s3"}},
			}
		})
	}
	pruneAndApply := func() string {
		s.Delete(&clusterv1.Cluster{}, play.Cluster)

		for _, object := range builder.Objects(clusterOf(infrav1.FidelityFull, 1)) {
			object.SetNamespace(s.Namespace)
			s.Eventually(func() error { return s.Client.Delete(s.Ctx, object) }).Should(MatchError(apierrors.IsNotFound, "IsNotFound"))
		}

		s.Create(clusterOf(infrav1.FidelityFull, 1))
		schedule()
		s.Eventually(s.ControlPlane).Should(HaveField("Status.Plan.Message", ContainSubstring("was kept for the etcd snapshots")))
		s.Expect(s.ControlPlaneMachines()).To(BeEmpty())

		return s.ControlPlane().Status.Plan.Message
	}
	printed := func(program, message string) []string {
		command := regexp.MustCompile(program + ` ([^'\n]+)`).FindStringSubmatch(message)
		s.Expect(command).NotTo(BeEmpty(), message)

		return strings.Fields(command[1])
	}
	paste := func(message string) string {
		output, exit := s.Ichor(printed("clusterctl[ -]ichor", message)...)
		s.Expect(exit).To(Equal(cli.ExitFine), output)

		return output
	}

	proof := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: "proof"}}
	credentials := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "s3"}, StringData: map[string]string{"accessKeyID": s3server.AccessKeyID, "secretAccessKey": "wrong"}}

	s.Step("a failed snapshot is reported", func() {
		s.settled(1)
		s.Expect(s.Workload().Create(s.Ctx, proof)).To(Succeed())
		s.Create(builder.These{credentials})
		schedule()
		s.AwaitCondition(&controlplanev1.TalosControlPlane{}, "cp", controlplanev1.EtcdSnapshotsCurrentCondition, metav1.ConditionFalse, "403")

		plan, _ := s.Ichor("plan")
		s.Expect(plan).To(ContainSubstring("An etcd snapshot has failed"))

		s.Patch(credentials, "s3", func() { credentials.Data["secretAccessKey"] = []byte(s3server.SecretAccessKey) })
		s.AwaitCondition(&controlplanev1.TalosControlPlane{}, "cp", controlplanev1.EtcdSnapshotsCurrentCondition, metav1.ConditionTrue)
		s.Expect(stored()).To(HaveLen(1))
	})

	s.Step("the printed commands bring the cluster back", func() {
		s.Expect(paste(paste(pruneAndApply()))).To(ContainSubstring("Restored etcd"))
		s.Settled(1)
		s.Eventually(func() error { return s.Workload().Get(s.Ctx, client.ObjectKeyFromObject(proof), proof) }).Should(Succeed())
		s.Eventually(stored).Should(HaveLen(2))
	})

	s.Step("a new cluster deletes none of the old snapshots", func() {
		old, _ := stored()

		for _, name := range printed("kubectl delete secret -n "+s.Namespace, pruneAndApply()) {
			s.Delete(&corev1.Secret{}, name)
		}

		s.Settled(1)
		s.Eventually(s.ControlPlane).Should(HaveField("Status.EtcdSnapshot.Name", Not(BeEmpty())))
		s.Expect(stored()).To(And(HaveLen(3), ContainElements(old)))

		list, _ := s.Ichor("etcd", "list")
		s.Expect(list).To(MatchRegexp(`(?s)MiB +v1\.\S+ .*other secrets.*other secrets.*this cluster`))
	})
}

// A regular file in place of the snapshot directory makes the etcd snapshot fail. The rollout must replace no Machine
// until that file is removed and one snapshot is saved.
func TestRolloutReplacesNoMachineBeforeItsSnapshot(t *testing.T) {
	s := parallel(t, clusterOf(infrav1.FidelityInMemory, 1))
	old := names(s.Settled(1))
	directory := filepath.Join(t.TempDir(), "snapshots")
	s.Expect(os.WriteFile(directory, nil, 0o600)).To(Succeed())

	s.change(func(tcp *controlplanev1.TalosControlPlane) {
		tcp.Spec.NodeOperations.EtcdSnapshot = controlplanev1.EtcdSnapshotSpec{Mode: controlplanev1.SnapshotBeforeUpgrade, Directory: directory}
		tcp.Spec.Rollout.After = metav1.NewTime(time.Now().Add(2 * time.Second))
	})
	s.Plans(controlplanev1.PlanSnapshotBeforeRolloutReason, "Failed to take")
	s.Expect(names(s.ControlPlaneMachines())).To(Equal(old))

	s.Expect(os.Remove(directory)).To(Succeed())
	s.Eventually(func() []string { return names(s.ControlPlaneMachines()) }).Should(And(HaveLen(1), Not(Equal(old))))
	s.Expect(filepath.Glob(filepath.Join(directory, s.Namespace, play.Cluster, "*"))).To(HaveLen(1))
}
