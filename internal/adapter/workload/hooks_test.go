// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	kubernetesfake "k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

func hookJobIn(c *kubernetesfake.Clientset) HookJob {
	template := controlplanev1.CronJobReference{Namespace: "ops", Name: "template"}

	return HookJob{Client: c, Hook: nodeops.HookBeforeDrain, Template: template, Name: "job"}
}

func jobWithCondition(condition batchv1.JobConditionType) *batchv1.Job {
	return &batchv1.Job{
		ObjectMeta: metav1.ObjectMeta{Namespace: "ops", Name: "job", UID: "uid"},
		Status:     batchv1.JobStatus{Conditions: []batchv1.JobCondition{{Type: condition, Status: corev1.ConditionTrue, Reason: "Reason"}}},
	}
}

// A reboot hook uses the user's CronJob as a template, which must exist and be suspended. Starting twice creates one
// Job. Its TTL is raised to a day so that its result can be read, and Ichor's variables come first in every container,
// so that the user's can refer to them but not override them.
func TestHookJobIsCreatedOnceFromASuspendedCronJob(t *testing.T) {
	g := NewWithT(t)
	ctx := t.Context()
	c := kubernetesfake.NewClientset()
	start := func() error { return hookJobIn(c).Start(ctx, "w1", nodeops.KindUpgrade) }

	g.Expect(start()).To(MatchError(ContainSubstring("CronJob ops/template of spec.nodeOperations.hooks does not exist")))

	own := corev1.EnvVar{Name: "HOST", Value: "$(ICHOR_NODE_NAME)"}
	cronJob := &batchv1.CronJob{ObjectMeta: metav1.ObjectMeta{Namespace: "ops", Name: "template"}}
	cronJob.Spec.JobTemplate.Spec.TTLSecondsAfterFinished = new(int32(0))
	cronJob.Spec.JobTemplate.Spec.Template.Spec = corev1.PodSpec{
		InitContainers: []corev1.Container{{Name: "init"}},
		Containers:     []corev1.Container{{Name: "main", Env: []corev1.EnvVar{own, {Name: "ICHOR_OPERATION", Value: "other"}}}},
	}

	g.Expect(c.BatchV1().CronJobs("ops").Create(ctx, cronJob, metav1.CreateOptions{})).Error().NotTo(HaveOccurred())
	g.Expect(start()).To(MatchError(ContainSubstring("set its spec.suspend to true")))

	cronJob.Spec.Suspend = new(true)
	g.Expect(c.BatchV1().CronJobs("ops").Update(ctx, cronJob, metav1.UpdateOptions{})).Error().NotTo(HaveOccurred())
	g.Expect(start()).To(Succeed())
	g.Expect(start()).To(Succeed())

	jobs, err := c.BatchV1().Jobs("ops").List(ctx, metav1.ListOptions{LabelSelector: controlplanev1.HookLabel + "=before-drain"})
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(jobs.Items).To(HaveLen(1))

	spec := jobs.Items[0].Spec
	node := corev1.EnvVar{Name: "ICHOR_NODE_NAME", Value: "w1"}
	kind := corev1.EnvVar{Name: "ICHOR_OPERATION", Value: "Upgrade"}

	g.Expect(spec.TTLSecondsAfterFinished).To(HaveValue(BeEquivalentTo(86400)))
	g.Expect(spec.Template.Spec.InitContainers[0].Env).To(Equal([]corev1.EnvVar{node, kind}))
	g.Expect(spec.Template.Spec.Containers[0].Env).To(Equal([]corev1.EnvVar{node, kind, own}))
}

// A hook Job's condition determines its phase. Once the Job is being deleted, its phase is Terminating whatever the
// condition, so that an old result is not used for a retry.
func TestJobThatIsBeingDeletedHasNoResult(t *testing.T) {
	for condition, phase := range map[batchv1.JobConditionType]nodeops.JobPhase{
		batchv1.JobComplete: nodeops.JobSucceeded, batchv1.JobFailed: nodeops.JobFailed, batchv1.JobFailureTarget: nodeops.JobRunning,
	} {
		t.Run(fmt.Sprint(condition), func(t *testing.T) {
			g := NewWithT(t)

			job := jobWithCondition(condition)
			g.Expect(hookJobIn(kubernetesfake.NewClientset(job)).Observe(t.Context(), false).Phase).To(Equal(phase))

			job.DeletionTimestamp = new(metav1.Now())
			g.Expect(hookJobIn(kubernetesfake.NewClientset(job)).Observe(t.Context(), false).Phase).To(Equal(nodeops.JobTerminating))
		})
	}
}

// The report of a failed hook Job quotes the last 400 characters of the failed container's log. The pod uses Secrets in
// four ways, and every line of their values must be masked. If that cannot be ensured, because a Secret is unreadable
// or the server cut the log, the log is not shown.
func TestFailedJobIsReportedWithTheEndOfItsLogAndNoSecret(t *testing.T) {
	ref := func(name string) corev1.LocalObjectReference { return corev1.LocalObjectReference{Name: name} }
	exited := func(name string, code int32) []corev1.ContainerStatus {
		return []corev1.ContainerStatus{{Name: name, State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: code}}}}
	}

	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "ops", Name: "pod", Labels: map[string]string{batchv1.ControllerUidLabel: "uid"}},
		Status:     corev1.PodStatus{InitContainerStatuses: exited("init", 0), ContainerStatuses: exited("main", 3)},
	}
	pod.Spec.InitContainers = []corev1.Container{{
		Name: "init", EnvFrom: []corev1.EnvFromSource{{SecretRef: &corev1.SecretEnvSource{LocalObjectReference: ref("all")}}},
	}}
	pod.Spec.Containers = []corev1.Container{{
		Name: "main", Env: []corev1.EnvVar{{ValueFrom: &corev1.EnvVarSource{SecretKeyRef: &corev1.SecretKeySelector{LocalObjectReference: ref("key")}}}},
	}}
	pod.Spec.Volumes = []corev1.Volume{
		{VolumeSource: corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{SecretName: "file"}}},
		{VolumeSource: corev1.VolumeSource{Projected: &corev1.ProjectedVolumeSource{Sources: []corev1.VolumeProjection{
			{Secret: &corev1.SecretProjection{LocalObjectReference: ref("projected")}},
			{Secret: &corev1.SecretProjection{LocalObjectReference: ref("optional")}},
		}}}},
	}

	objects := []runtime.Object{jobWithCondition(batchv1.JobFailed), pod}
	for name, value := range map[string]string{"all": "hunter", "key": "hunter2", "file": "first-line\nlast-line\n", "projected": "token"} {
		secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "ops", Name: name}, Data: map[string][]byte{"value": []byte(value)}}
		objects = append(objects, secret)
	}

	for name, test := range map[string]struct {
		log, want     string
		secretsDenied bool
	}{
		"secrets":            {log: "last-line\nhunter hunter2 token\n", want: `its log ends with "********\n******** ******** ********"`},
		"control characters": {log: "\x1b[31mred", want: `its log ends with "\u001b[31mred"`},
		"long":               {log: strings.Repeat("a", 1000) + "end", want: `its log ends with "...` + strings.Repeat("a", 397) + `end"`},
		"cut by the server":  {log: strings.Repeat("a", maxLogRead-3) + "hun", want: "its last lines are too long to show"},
		"empty":              {log: "\n", want: "its log is empty"},
		"unreadable Secrets": {log: "hunter", secretsDenied: true, want: "its log is not shown because its Secrets are unreadable"},
	} {
		t.Run(name, func(t *testing.T) {
			c := kubernetesfake.NewClientset(objects...)
			c.PrependReactor("get", "pods", func(action clienttesting.Action) (bool, runtime.Object, error) {
				return action.GetSubresource() == "log", &runtime.Unknown{Raw: []byte(test.log)}, nil
			})
			c.PrependReactor("get", "secrets", func(clienttesting.Action) (bool, runtime.Object, error) {
				return test.secretsDenied, nil, errors.New("forbidden")
			})

			detail := hookJobIn(c).Observe(t.Context(), false).Detail
			NewWithT(t).Expect(detail).To(Equal("Reason: container main of Pod pod exited with code 3, and " + test.want))
		})
	}
}
