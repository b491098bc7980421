// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/kubernetes"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/internal/text/prose"
)

// jobTTLSeconds is the least time for which a finished Job is kept. A Job that vanished before its result was read would run again.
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

// Start creates the Job unless it exists. The CronJob does not own it, because its history limits would delete the result.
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

// setVariables puts the variables first, so that the template's own can refer to them.
func setVariables(containers []corev1.Container, variables []corev1.EnvVar) {
	replaced := func(own corev1.EnvVar) bool {
		return slices.ContainsFunc(variables, func(variable corev1.EnvVar) bool { return variable.Name == own.Name })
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

const (
	// A message quotes at most the last logLines lines and the last logBytes bytes of a log.
	logLines = 5
	logBytes = 400

	// maxLogRead limits the response. A log that reaches it is not quoted, because the cut may have split a secret.
	maxLogRead = 64 << 10

	// shortestSecret keeps values such as "1" from masking unrelated text.
	shortestSecret = 4
)

// describePod reports the container of a Job's newest Pod that has not succeeded, with the end of its log.
func (h HookJob) describePod(ctx context.Context, job *batchv1.Job) string {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	pods, err := h.Client.CoreV1().Pods(job.Namespace).List(ctx, metav1.ListOptions{LabelSelector: batchv1.ControllerUidLabel + "=" + string(job.UID)})
	if err != nil {
		return "its Pods are unreadable"
	}

	if len(pods.Items) == 0 {
		return "it has no Pod; check its events"
	}

	pod := slices.MaxFunc(pods.Items, func(a, b corev1.Pod) int {
		return cmp.Or(a.CreationTimestamp.Compare(b.CreationTimestamp.Time), strings.Compare(a.Name, b.Name))
	})

	switch container := unfinishedContainer(&pod); {
	case container == nil:
		return fmt.Sprintf("Pod %s is %s; check its events", pod.Name, pod.Status.Phase)
	case container.State.Waiting != nil && container.RestartCount == 0:
		return fmt.Sprintf("container %s of Pod %s has not started: %s", container.Name, pod.Name, container.State.Waiting.Reason)
	case container.State.Terminated != nil:
		return fmt.Sprintf("container %s of Pod %s exited with code %d, and %s",
			container.Name, pod.Name, container.State.Terminated.ExitCode, h.quoteLog(ctx, &pod, container.Name))
	default:
		return fmt.Sprintf("container %s of Pod %s has not finished, and %s", container.Name, pod.Name, h.quoteLog(ctx, &pod, container.Name))
	}
}

// unfinishedContainer returns the first container that has not succeeded. It ignores sidecars, which never finish by themselves.
func unfinishedContainer(pod *corev1.Pod) *corev1.ContainerStatus {
	for _, status := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		succeeded := status.State.Terminated != nil && status.State.Terminated.ExitCode == 0
		sidecar := slices.ContainsFunc(pod.Spec.InitContainers, func(c corev1.Container) bool { return c.Name == status.Name && c.RestartPolicy != nil })

		if !succeeded && !sidecar {
			return &status
		}
	}

	return nil
}

// quoteLog returns the end of a container's log on one line, without the values of the Secrets that its Pod uses.
func (h HookJob) quoteLog(ctx context.Context, pod *corev1.Pod, container string) string {
	secrets, err := h.secretLines(ctx, pod)
	if err != nil {
		return "its log is not shown because its Secrets are unreadable"
	}

	options := &corev1.PodLogOptions{Container: container, TailLines: new(int64(logLines)), LimitBytes: new(int64(maxLogRead))}

	raw, err := h.Client.CoreV1().Pods(pod.Namespace).GetLogs(pod.Name, options).DoRaw(ctx)
	if err != nil {
		return "its log is unreadable"
	}

	if len(raw) >= maxLogRead {
		return "its last lines are too long to show"
	}

	log := string(raw)
	for _, secret := range secrets {
		log = strings.ReplaceAll(log, secret, "********")
	}

	log = prose.InLine(strings.TrimSpace(log))
	if log == "" {
		return "its log is empty"
	}

	if len(log) > logBytes {
		log = "..." + log[len(log)-logBytes:]
	}

	return `its log ends with "` + strings.ToValidUTF8(log, "") + `"`
}

// secretLines returns each line of the Secrets that a Pod uses, because the end of a log may hold only part of a value. The longest
// come first, since one may contain another.
func (h HookJob) secretLines(ctx context.Context, pod *corev1.Pod) ([]string, error) {
	var lines []string

	for name := range secretsOf(&pod.Spec) {
		secret, err := h.Client.CoreV1().Secrets(pod.Namespace).Get(ctx, name, metav1.GetOptions{})
		if apierrors.IsNotFound(err) {
			continue
		} else if err != nil {
			return nil, err
		}

		for _, value := range secret.Data {
			for line := range strings.Lines(string(value)) {
				lines = append(lines, strings.TrimSpace(line))
			}
		}
	}

	lines = slices.DeleteFunc(lines, func(line string) bool { return len(line) < shortestSecret })
	slices.SortFunc(lines, func(a, b string) int { return cmp.Or(cmp.Compare(len(b), len(a)), strings.Compare(a, b)) })

	return lines, nil
}

// secretsOf names the Secrets in a Pod's environment and volumes.
func secretsOf(pod *corev1.PodSpec) sets.Set[string] {
	names := sets.New[string]()

	for _, container := range slices.Concat(pod.InitContainers, pod.Containers) {
		for _, variable := range container.Env {
			if from := variable.ValueFrom; from != nil && from.SecretKeyRef != nil {
				names.Insert(from.SecretKeyRef.Name)
			}
		}

		for _, from := range container.EnvFrom {
			if from.SecretRef != nil {
				names.Insert(from.SecretRef.Name)
			}
		}
	}

	for _, volume := range pod.Volumes {
		switch {
		case volume.Secret != nil:
			names.Insert(volume.Secret.SecretName)
		case volume.Projected != nil:
			for _, source := range volume.Projected.Sources {
				if source.Secret != nil {
					names.Insert(source.Secret.Name)
				}
			}
		}
	}

	return names
}
