// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"context"
	"fmt"
	"slices"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// jobTTLSeconds is how long a finished Job is kept at least. One that vanished unread would run again.
const jobTTLSeconds = 24 * 60 * 60

// HookJob is the Job of one hook of one operation.
type HookJob struct {
	Client kubernetes.Interface

	Hook     nodeops.Hook
	Template controlplanev1.CronJobReference
	Name     string
}

// HookTemplate reads the CronJob of a hook, which must be suspended.
func HookTemplate(ctx context.Context, c kubernetes.Interface, ref controlplanev1.CronJobReference) (*batchv1.JobTemplateSpec, error) {
	name := ref.Namespace + "/" + ref.Name

	switch cronJob, err := c.BatchV1().CronJobs(ref.Namespace).Get(ctx, ref.Name, metav1.GetOptions{}); {
	case apierrors.IsNotFound(err):
		return nil, fmt.Errorf("CronJob %s of spec.nodeOperations.hooks does not exist; create it in the workload cluster", name)
	case err != nil:
		return nil, fmt.Errorf("failed to read CronJob %s: %w", name, err)
	case !ptr.Deref(cronJob.Spec.Suspend, false):
		return nil, fmt.Errorf("CronJob %s of spec.nodeOperations.hooks also runs on its schedule; set its spec.suspend to true", name)
	default:
		return &cronJob.Spec.JobTemplate, nil
	}
}

// Start creates the Job unless it exists. The CronJob is not made its owner, whose history limits would delete the Job.
func (h HookJob) Start(ctx context.Context, node string, kind nodeops.Kind) error {
	template, err := HookTemplate(ctx, h.Client, h.Template)
	if err != nil {
		return err
	}

	job := &batchv1.Job{
		ObjectMeta: metav1.ObjectMeta{Namespace: h.Template.Namespace, Name: h.Name, Labels: template.Labels, Annotations: template.Annotations},
		Spec:       template.Spec,
	}
	metav1.SetMetaDataLabel(&job.ObjectMeta, controlplanev1.HookLabel, string(h.Hook))
	job.Spec.TTLSecondsAfterFinished = new(max(ptr.Deref(job.Spec.TTLSecondsAfterFinished, 0), jobTTLSeconds))

	variables := []corev1.EnvVar{
		{Name: controlplanev1.HookNodeNameVariable, Value: node},
		{Name: controlplanev1.HookOperationVariable, Value: string(kind)},
	}
	setVariables(job.Spec.Template.Spec.InitContainers, variables)
	setVariables(job.Spec.Template.Spec.Containers, variables)

	_, err = h.Client.BatchV1().Jobs(job.Namespace).Create(ctx, job, metav1.CreateOptions{})
	if client.IgnoreAlreadyExists(err) != nil {
		return fmt.Errorf("failed to create Job %s: %w", h.key(), err)
	}

	return nil
}

// setVariables sets the variables in each container. They come first, so that the others can refer to them.
func setVariables(containers []corev1.Container, variables []corev1.EnvVar) {
	replaced := func(existing corev1.EnvVar) bool {
		return slices.ContainsFunc(variables, func(variable corev1.EnvVar) bool { return variable.Name == existing.Name })
	}

	for i := range containers {
		containers[i].Env = slices.Concat(variables, slices.DeleteFunc(containers[i].Env, replaced))
	}
}

// Stop deletes the Job in the foreground, so that it exists until its Pods are gone.
func (h HookJob) Stop(ctx context.Context) error {
	options := metav1.DeleteOptions{PropagationPolicy: new(metav1.DeletePropagationForeground)}

	if err := h.Client.BatchV1().Jobs(h.Template.Namespace).Delete(ctx, h.Name, options); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("failed to delete Job %s: %w", h.key(), err)
	}

	return nil
}

// Observe returns the state of the Job. It describes the Pod of a failed Job, and of a running one only if that is overdue.
func (h HookJob) Observe(ctx context.Context, overdue bool) nodeops.Job {
	seen := nodeops.Job{Name: h.key()}

	switch job, err := h.Client.BatchV1().Jobs(h.Template.Namespace).Get(ctx, h.Name, metav1.GetOptions{}); {
	case apierrors.IsNotFound(err):
		seen.Phase = nodeops.JobAbsent
	case err != nil:
		seen.Detail = err.Error()
	case !job.DeletionTimestamp.IsZero():
		seen.Phase = nodeops.JobTerminating
	case trueCondition(job, batchv1.JobComplete) != nil:
		seen.Phase = nodeops.JobSucceeded
	case trueCondition(job, batchv1.JobFailed) != nil:
		seen.Phase = nodeops.JobFailed
		seen.Detail = trueCondition(job, batchv1.JobFailed).Reason + ": " + h.describePod(ctx, job)
	case overdue:
		seen.Phase = nodeops.JobRunning
		seen.Detail = h.describePod(ctx, job)
	default:
		seen.Phase = nodeops.JobRunning
	}

	return seen
}

func (h HookJob) key() string { return h.Template.Namespace + "/" + h.Name }

func trueCondition(job *batchv1.Job, conditionType batchv1.JobConditionType) *batchv1.JobCondition {
	for i := range job.Status.Conditions {
		if condition := &job.Status.Conditions[i]; condition.Type == conditionType && condition.Status == corev1.ConditionTrue {
			return condition
		}
	}

	return nil
}
