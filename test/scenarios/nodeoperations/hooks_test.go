// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"testing"

	. "github.com/onsi/gomega"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/installation"
	"github.com/maesh-dev/ichor/test/framework/tier"
)

// The cluster has a real Job controller and garbage collector. No container runs, so the test ends the Pods as a
// kubelet would. It restarts the manager, so it is not parallel.
func TestHooksSurroundEveryReboot(t *testing.T) {
	tier.OnlyReal(t)

	const before, after = nodeops.HookBeforeDrain, nodeops.HookAfterReboot

	c := newCluster(t, shape{workers: 2, full: true})

	c.Step("the first hook waits for the second hook's CronJob", func() {
		c.addCronJob(before)
		c.configure(func(spec *controlplanev1.NodeOperationsSpec) {
			spec.Hooks.BeforeDrain = controlplanev1.CronJobReference{Namespace: metav1.NamespaceDefault, Name: string(before)}
			spec.Hooks.AfterReboot = controlplanev1.CronJobReference{Namespace: metav1.NamespaceDefault, Name: string(after)}
		})
		c.setTarget(nodeops.System{Version: talos114}, "w1")
		c.reports(controlplanev1.PlanOperationRunningReason, "CronJob default/after-reboot", "does not exist")
		c.Expect(c.hookJobs(before)).To(BeEmpty())
		c.addCronJob(after)
	})
	c.Step("a failed first hook blocks, and a restart does not repeat it", func() {
		pod := c.hookPod(before, "w1", nodeops.KindUpgrade)

		c.Restart(installation.ControlPlane)
		c.endPod(pod, corev1.PodFailed, 3)
		c.reports(controlplanev1.OperationStuckReason, "step BeforeDrainHook", pod.Name+" exited with code 3", "Delete the Job")
		c.Expect(c.run("plan")).To(ContainSubstring("exited with code 3"))
		c.Expect(c.hookJobs(before)).To(HaveLen(1))
		c.Expect(c.cordoned("w1")).To(BeFalse())
		c.Expect(c.changes()).To(BeEmpty())
	})
	c.Step("deleting the Job retries it, and the second hook follows the reboot", func() {
		c.Expect(c.kubernetes.Delete(c.Ctx, &c.hookJobs(before)[0], client.PropagationPolicy(metav1.DeletePropagationForeground))).To(Succeed())
		c.endPod(c.hookPod(before, "w1", nodeops.KindUpgrade), corev1.PodSucceeded, 0)

		pod := c.hookPod(after, "w1", nodeops.KindUpgrade)

		c.Expect(c.changes()).To(Equal([]string{"w1 Reboot"}))
		c.Expect(c.cordoned("w1")).To(BeFalse())
		c.endPod(pod, corev1.PodSucceeded, 0)
		c.upgraded(talos114, "w1")
	})
	c.Step("deleting the Machine stops the first hook and waits for the second", func() {
		c.Request("w2", "reboot", "1")

		first := c.hookPod(before, "w2", nodeops.KindReboot)

		c.Expect(c.Client.Delete(c.Ctx, c.machine("w2"))).To(Succeed())

		second := c.hookPod(after, "w2", nodeops.KindReboot)

		c.Expect(c.kubernetes.Get(c.Ctx, client.ObjectKeyFromObject(first), first)).To(MatchError(apierrors.IsNotFound, "IsNotFound"))
		c.reports(controlplanev1.PlanOperationRunningReason, "Machine w2", "step AfterRebootHook")
		c.endPod(second, corev1.PodSucceeded, 0)
		c.Gone(&clusterv1.Machine{}, "w2")
		c.Expect(c.hookJobs(after)).To(HaveLen(2))
		c.Expect(c.changes()).To(BeEmpty())
	})
}

// addCronJob creates the template of a hook, whose Pods are bound to the control-plane node.
func (c *cluster) addCronJob(hook nodeops.Hook) {
	cronJob := &batchv1.CronJob{
		ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: string(hook)},
		Spec:       batchv1.CronJobSpec{Schedule: "@yearly", Suspend: new(true)},
	}
	cronJob.Spec.JobTemplate.Spec = batchv1.JobSpec{BackoffLimit: new(int32(0)), Template: corev1.PodTemplateSpec{
		ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{"app": string(hook)}},
		Spec: corev1.PodSpec{
			NodeName: c.nodeName(c.controlPlanes[0]), RestartPolicy: corev1.RestartPolicyNever,
			Containers: []corev1.Container{{Name: "hook", Image: "hook"}},
		},
	}}

	c.Expect(c.kubernetes.Create(c.Ctx, cronJob)).To(Succeed())
}

func (c *cluster) hookJobs(hook nodeops.Hook) []batchv1.Job {
	jobs := &batchv1.JobList{}
	c.Expect(c.kubernetes.List(c.Ctx, jobs, client.MatchingLabels{controlplanev1.HookLabel: string(hook)})).To(Succeed())

	return jobs.Items
}

// hookPod waits until a hook has exactly one running Pod, and checks which operation that is for.
func (c *cluster) hookPod(hook nodeops.Hook, machine string, kind nodeops.Kind) *corev1.Pod {
	pods := &corev1.PodList{}

	c.eventually(func(g Gomega) {
		running := client.MatchingFields{"status.phase": string(corev1.PodRunning)}
		g.Expect(c.kubernetes.List(c.Ctx, pods, client.MatchingLabels{"app": string(hook)}, running)).To(Succeed())
		g.Expect(pods.Items).To(HaveLen(1))
	})
	c.Expect(pods.Items[0].Spec.Containers[0].Env).To(ConsistOf(
		corev1.EnvVar{Name: controlplanev1.HookNodeNameVariable, Value: c.nodeName(machine)},
		corev1.EnvVar{Name: controlplanev1.HookOperationVariable, Value: string(kind)},
	))

	return &pods.Items[0]
}

func (c *cluster) endPod(pod *corev1.Pod, phase corev1.PodPhase, exitCode int32) {
	ended := pod.DeepCopy()
	ended.Status.Phase = phase
	ended.Status.ContainerStatuses = []corev1.ContainerStatus{{
		Name: "hook", State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: exitCode}},
	}}

	c.Expect(c.kubernetes.Status().Patch(c.Ctx, ended, client.MergeFrom(pod))).To(Succeed())
}
