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

	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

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

// secretLines returns each line of the Secrets that a Pod uses, because the end of a log may hold only part of a value.
// The longest come first, since one may contain another.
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
