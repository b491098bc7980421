// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/snapshot"
	"github.com/maesh-dev/ichor/internal/cli"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	"github.com/maesh-dev/ichor/test/framework/tier"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// Restoring a healthy cluster needs a one-time confirmation, replaces every control-plane Machine, and can be resumed
// after an interruption. A ConfigMap from before the snapshot must then exist, and a later one only in the saved copy
// of the discarded data. The final scale-down also covers members leaving a real etcd. The commands have only the
// permissions of the shipped admin role.
func TestRunningClusterIsRolledBackToAnEtcdSnapshot(t *testing.T) {
	tier.OnlyReal(t)

	const slowHook = clusterv1.PreTerminateDeleteHookAnnotationPrefix + "/slow"

	s := parallel(t, clusterOf(infrav1.FidelityFull, 3))

	admin := s.KubeconfigOf("admin")
	operator := s.KubeconfigOf("operator")
	old := names(s.settled(3))
	file := filepath.Join(t.TempDir(), "snapshot")
	etcd := func(exit int, args ...string) string {
		output, got := s.IchorWith(admin, slices.Concat([]string{"etcd"}, args, []string{file})...)
		s.Expect(got).To(Equal(exit), "%s", output)

		return output
	}

	kubernetes := s.Workload()
	before := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: "before"}}
	after := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: "after"}}

	s.Expect(kubernetes.Create(s.Ctx, before)).To(Succeed())
	etcd(cli.ExitFine, "snapshot")
	s.Expect(kubernetes.Create(s.Ctx, after)).To(Succeed())

	denied, _ := s.IchorWith(operator, "etcd", "restore", file)
	s.Expect(denied).To(ContainSubstring("needs the ClusterRole ichor-controlplane-admin"))

	confirmation := regexp.MustCompile(`\S+$`).FindString(strings.TrimSpace(etcd(cli.ExitFindings, "restore")))
	s.Expect(confirmation).To(HavePrefix("--confirm="))
	s.Expect(s.ControlPlane().Annotations).NotTo(HaveKey(controlplanev1.EtcdRestoreAnnotation))

	// Pause the invariants that a restore violates: it discards etcd, and all nodes with it.
	s.Watch.Pause(invariants.Bootstrap)

	resumes := []func(){s.Watch.Pause(invariants.Quorum), s.Watch.Pause(invariants.Disturbances), s.Watch.Pause(invariants.Leaves)}

	slow := &clusterv1.Machine{}

	s.Step("the command is interrupted while one Machine is left", func() {
		s.Patch(slow, old[0], func() { slow.Annotations[slowHook] = "" })

		// On a busy computer, the timeout can end the command at an earlier point. The next run continues from there.
		s.Eventually(func(g Gomega) {
			g.Expect(etcd(cli.ExitFindings, "restore", confirmation, "--timeout=15s")).To(ContainSubstring("not deleted yet"))
			g.Expect(names(s.ControlPlaneMachines())).To(Equal(old[:1]))
		}).Should(Succeed())
		s.Plans(controlplanev1.PlanHeldForRestoreReason, "run it again")
	})

	s.Step("the same command line finishes the restore", func() {
		s.Patch(slow, old[0], func() { delete(slow.Annotations, slowHook) })
		s.Expect(etcd(cli.ExitFine, "restore", confirmation, "--timeout=3m")).To(ContainSubstring("Restored etcd"))
		s.Expect(names(s.Settled(3))).NotTo(ContainElement(BeElementOf(old)))
		s.NodesAreReady(3)
	})

	discarded, _ := filepath.Glob(filepath.Join(filepath.Dir(file), "etcd-*_discarded.snapshot"))
	s.Expect(discarded).NotTo(BeEmpty())
	s.Expect(snapshot.Values(discarded[0], func(key string) bool { return strings.HasSuffix(key, "/default/after") })).To(HaveLen(1), "the discarded data is saved")

	s.Eventually(func() error { return kubernetes.Get(s.Ctx, client.ObjectKeyFromObject(before), before) }).Should(Succeed())
	s.Expect(kubernetes.Get(s.Ctx, client.ObjectKeyFromObject(after), after)).To(MatchError(apierrors.IsNotFound, "IsNotFound"))
	s.Expect(etcd(cli.ExitFindings, "restore", confirmation)).To(ContainSubstring(" --confirm="), "the confirmation is used up")

	for _, resume := range resumes {
		resume()
	}

	s.Step("scale down", func() {
		s.change(replicas(1))

		last := s.Settled(1)
		s.Voters(last, 1)
		s.Eventually(s.talosconfigEndpoints).Should(Equal(addressesOf(last)))
	})
	s.DeleteCluster()
}

// Two of three etcd members lose power. The user runs only the commands that Ichor prints: a snapshot of the survivor,
// a restore, and its confirmation. The last ConfigMap written before the outage must exist afterward.
func TestPrintedCommandsRestoreTheSurvivorOfALostQuorum(t *testing.T) {
	tier.OnlyReal(t)

	s := parallel(t, clusterOf(infrav1.FidelityFull, 3))
	old := s.settled(3)
	directory := t.TempDir()

	// paste runs the last command of Ichor in a message.
	paste := func(message string, exit int) string {
		commands := regexp.MustCompile(`clusterctl[ -]ichor ([^'\n]+)`).FindAllStringSubmatch(message, -1)
		s.Expect(commands).NotTo(BeEmpty(), message)

		words := strings.Fields(commands[len(commands)-1][1])
		if words[1] == "snapshot" { // The default file is in the working directory, which all tests share.
			words = append(words, filepath.Join(directory, "snapshot"))
		}

		output, got := s.Ichor(words...)
		s.Expect(got).To(Equal(exit), "%s", output)

		return output
	}

	for _, invariant := range []invariants.Invariant{invariants.Bootstrap, invariants.Quorum, invariants.Disturbances, invariants.Leaves} {
		s.Watch.Pause(invariant)
	}

	kubernetes := s.Workload()
	last := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: "last"}}
	s.Expect(kubernetes.Create(s.Ctx, last)).To(Succeed())

	for _, machine := range old[1:] {
		s.Power(machine.Name, infrav1.PowerOff)
	}

	s.Plans(controlplanev1.PlanEtcdQuorumLostReason, old[1].Name, old[2].Name)

	saved := paste(s.ControlPlane().Status.Plan.Message, cli.ExitFine)
	s.Expect(saved).To(And(ContainSubstring("database of Machine "+old[0].Name), ContainSubstring("It lacks any write")))

	// One member shows the data, and the other test covers the scale-up.
	s.change(replicas(1))
	s.Expect(paste(paste(saved, cli.ExitFindings), cli.ExitFine)).To(ContainSubstring("Restored etcd"))
	s.Eventually(func() error { return kubernetes.Get(s.Ctx, client.ObjectKeyFromObject(last), last) }).Should(Succeed())
	s.Settled(1)
	s.DeleteCluster()
}

// A restore is interrupted before it has deleted a Machine. The user cancels it with the command in the plan, and the
// control plane continues with its Machine.
func TestInterruptedRestoreIsCanceledWithAConsent(t *testing.T) {
	s := parallel(t, clusterOf(infrav1.FidelityInMemory, 1))
	before := names(s.Settled(1))

	s.Annotate(&controlplanev1.TalosControlPlane{}, "cp", controlplanev1.EtcdRestoreAnnotation, controlplane.RestoreHold("sum"))
	s.Plans(controlplanev1.PlanHeldForRestoreReason, "accept cancel-restore-")
	s.Accept(s.ControlPlane().Status.Plan.Message)

	s.Eventually(s.ControlPlane).Should(HaveField("Annotations", Not(Or(
		HaveKey(controlplanev1.EtcdRestoreAnnotation), HaveKey(controlplanev1.ConsentsAnnotation), HaveKey(controlplanev1.FormerMembersAnnotation)))))
	s.Expect(names(s.Settled(1))).To(Equal(before))
}
