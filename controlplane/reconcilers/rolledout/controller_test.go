// SPDX-License-Identifier: Apache-2.0

package rolledout

import (
	"errors"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
)

// The RolledOut condition of a settings object tells GitOps tools whether its current generation has reached the nodes.
// It is pending until the plan and the control plane's status cover the edit, then follows them, and stays done during
// later rollouts. publish takes the reasons of the plan and of that status.
func TestSettingFollowsTheRolloutOfItsGeneration(t *testing.T) {
	const (
		upToDate, running, failed = controlplanev1.PlanUpToDateReason, controlplanev1.PlanOperationRunningReason, controlplanev1.OperationFailedReason

		done, pending       = controlplanev1.RolledOutReason, controlplanev1.RolloutPendingReason
		inProgress, stopped = controlplanev1.RolloutInProgressReason, controlplanev1.RolloutStoppedReason
	)

	named := func(name string) metav1.ObjectMeta {
		return metav1.ObjectMeta{Namespace: "team", Name: name, Generation: 1, Labels: map[string]string{clusterv1.ClusterNameLabel: "c"}}
	}
	target := bootstrapv1.ClusterTargeting{ClusterName: "c"}

	for _, edited := range []object{
		&bootstrapv1.TalosClusterConfig{ObjectMeta: named("config"), Spec: bootstrapv1.TalosClusterConfigSpec{ClusterTargeting: target}},
		&bootstrapv1.TalosStorage{ObjectMeta: named("storage"), Spec: bootstrapv1.TalosStorageSpec{ClusterTargeting: target}},
		&bootstrapv1.TalosConfigPatch{ObjectMeta: named("patch"), Spec: bootstrapv1.TalosConfigPatchSpec{ClusterTargeting: target}},
		&bootstrapv1.TalosConfigPatch{ObjectMeta: named("referenced")},
	} {
		t.Run(edited.GetName(), func(t *testing.T) {
			g := NewWithT(t)
			ctx := t.Context()
			scheme := runtime.NewScheme()
			for _, add := range []func(*runtime.Scheme) error{corev1.AddToScheme, clusterv1.AddToScheme, bootstrapv1.AddToScheme, controlplanev1.AddToScheme} {
				g.Expect(add(scheme)).To(Succeed())
			}

			cluster := &clusterv1.Cluster{ObjectMeta: named("c")}
			tcp := &controlplanev1.TalosControlPlane{ObjectMeta: named("cp")}
			cluster.Spec.ControlPlaneRef.APIGroup = controlplanev1.GroupVersion.Group
			cluster.Spec.ControlPlaneRef.Name = tcp.Name
			config := &bootstrapv1.TalosConfig{ObjectMeta: named("w1"), Spec: bootstrapv1.TalosConfigSpec{PatchRefs: []bootstrapv1.PatchReference{{Name: "referenced"}}}}
			unrelated := &bootstrapv1.TalosConfigPatch{ObjectMeta: named("unrelated")}

			c := fake.NewClientBuilder().WithScheme(scheme).WithStatusSubresource(edited, unrelated).WithObjects(edited, config, tcp).Build()
			r := &Reconciler{Client: c, Inputs: inputs.NewReader(c, c, c)}

			reasonOf := func(o object) string {
				_, err := r.Reconcile(ctx, ctrl.Request{NamespacedName: client.ObjectKey{Name: "team"}})
				g.Expect(errors.Join(err, c.Get(ctx, client.ObjectKeyFromObject(o), o))).To(Succeed())
				g.Expect(conditions.Get(o, controlplanev1.RolledOutCondition)).To(HaveField("ObservedGeneration", o.GetGeneration()))

				return conditions.GetReason(o, controlplanev1.RolledOutCondition)
			}
			edit := func() {
				edited.SetGeneration(edited.GetGeneration() + 1)
				g.Expect(c.Update(ctx, edited)).To(Succeed())
			}
			publish := func(planned, reported string) {
				revision, _, err := r.Inputs.Revision(ctx, "team")
				plan := schedule.Plan{Summary: schedule.Summary{Reason: planned, Settings: revision}}
				conditions.Set(tcp, controlplane.RolledOut(reported, ""))
				tcp.Status.NodeOperations = plan.Status()
				g.Expect(errors.Join(err, c.Update(ctx, tcp))).To(Succeed())
			}

			g.Expect(reasonOf(edited)).To(Equal(done), "before the Cluster exists")
			g.Expect(c.Create(ctx, cluster)).To(Succeed())

			publish(upToDate, upToDate)
			edit()
			g.Expect(reasonOf(edited)).To(Equal(pending), "the plan predates the edit")

			g.Expect(c.Create(ctx, unrelated)).To(Succeed())
			g.Expect(reasonOf(unrelated)).To(Equal(done))

			publish(running, upToDate)
			g.Expect(reasonOf(edited)).To(Equal(pending), "the control plane's status predates the plan")
			publish(running, running)
			g.Expect(reasonOf(edited)).To(Equal(inProgress))
			publish(failed, failed)
			g.Expect(reasonOf(edited)).To(Equal(stopped))

			edit()
			g.Expect(reasonOf(edited)).To(Equal(inProgress), "the failure predates the fix")
			publish(controlplanev1.AwaitingRolloutReason, controlplanev1.AwaitingRolloutReason)
			g.Expect(reasonOf(edited)).To(Equal(done), "an outdated worker with the strategy OnDelete has the settings too")
			edit()
			publish(upToDate, upToDate)
			g.Expect(reasonOf(edited)).To(Equal(done))
			publish(running, running)
			g.Expect(reasonOf(edited)).To(Equal(done), "a later rollout")

			publish(upToDate, upToDate)
			edit()

			cluster.Spec.Paused = new(true)
			g.Expect(c.Update(ctx, cluster)).To(Succeed())
			g.Expect(reasonOf(edited)).To(Equal(inProgress), "the next sync wave may end the pause")
		})
	}
}
