// SPDX-License-Identifier: Apache-2.0

package realtalos_test

import (
	. "github.com/onsi/gomega"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// hooks runs both Jobs without a reboot, which a container cannot do: the first fails, and the abort leads to the second.
func (r *run) hooks() {
	r.needsRealNodes("the simulator runs no containers")

	const node = "c-worker-1"

	secret := &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: "hook"},
		StringData: map[string]string{"PASSWORD": "not-for-conditions"},
	}
	r.Expect(r.Workload().Create(r.Ctx, secret)).To(Succeed())

	r.setHooks(controlplanev1.RebootHooks{
		BeforeDrain: r.addCronJob("before", `echo "$ICHOR_OPERATION of $ICHOR_NODE_NAME with $PASSWORD"; exit 3`),
		AfterReboot: r.addCronJob("after", `test "$ICHOR_OPERATION $ICHOR_NODE_NAME" = "Reboot `+node+`"`),
	})

	name := r.MachineOn(node)

	// Later steps need a worker without a pending reboot, even if this one fails.
	defer func() {
		r.Request(name, "reboot", "")
		r.Request(name, "retry", "hooks")
		r.setHooks(controlplanev1.RebootHooks{})
		r.settle()
	}()

	r.Request(name, "reboot", "hooks")
	r.reportsHook(controlplanev1.OperationStuckReason, `exited with code 3, and its log ends with "Reboot of `+node+` with ********"`)
	r.Expect(r.hookJobs(nodeops.HookAfterReboot)).To(BeEmpty())

	r.withoutManager(func() {}) // a new manager must find the first Job
	r.Request(name, "abort", "hooks")
	r.reportsHook(controlplanev1.OperationFailedReason, "aborted at step BeforeDrainHook")
	r.Expect(r.hookJobs(nodeops.HookBeforeDrain)).To(ConsistOf(HaveField("Status.Failed", int32(1))))
	r.Expect(r.hookJobs(nodeops.HookAfterReboot)).To(ConsistOf(HaveField("Status.Succeeded", int32(1))))
}

// setHooks waits until the manager has seen the change.
func (r *run) setHooks(hooks controlplanev1.RebootHooks) {
	tcp := &controlplanev1.TalosControlPlane{}

	r.Patch(tcp, controlPlane, func() { tcp.Spec.NodeOperations.Hooks = hooks })
	r.Eventually(func(g Gomega) {
		g.Expect(r.Client.Get(r.Ctx, r.Key(controlPlane), tcp)).To(Succeed())
		g.Expect(tcp.Status.ObservedGeneration).To(Equal(tcp.Generation))
	}).Should(Succeed())
}

func (r *run) reportsHook(reason, message string) {
	r.Eventually(func(g Gomega) {
		summary := r.Summary(g)
		g.Expect(summary.Reason).To(Equal(reason), summary.Message)
		g.Expect(summary.Message).To(ContainSubstring(message))
	}).Should(Succeed())
}

// addCronJob creates the template of a hook. Its Pods use the host network, so that they need no CNI.
func (r *run) addCronJob(name, script string) controlplanev1.CronJobReference {
	cronJob := &batchv1.CronJob{
		ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: name},
		Spec:       batchv1.CronJobSpec{Schedule: "@yearly", Suspend: new(true)},
	}
	cronJob.Spec.JobTemplate.Spec.BackoffLimit = new(int32(0))
	cronJob.Spec.JobTemplate.Spec.Template.Spec = corev1.PodSpec{
		HostNetwork: true, RestartPolicy: corev1.RestartPolicyNever, AutomountServiceAccountToken: new(false),
		Containers: []corev1.Container{{
			Name: "hook", Image: *hookImage, Command: []string{"sh", "-c", script},
			EnvFrom: []corev1.EnvFromSource{{SecretRef: &corev1.SecretEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: "hook"}}}},
		}},
	}

	r.Expect(r.Workload().Create(r.Ctx, cronJob)).To(Succeed())

	return controlplanev1.CronJobReference{Namespace: cronJob.Namespace, Name: name}
}

func (r *run) hookJobs(hook nodeops.Hook) []batchv1.Job {
	jobs := &batchv1.JobList{}
	r.Expect(r.Workload().List(r.Ctx, jobs, client.MatchingLabels{controlplanev1.HookLabel: string(hook)})).To(Succeed())

	return jobs.Items
}
