// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cosi-project/runtime/pkg/safe"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	"github.com/siderolabs/talos/pkg/machinery/resources/k8s"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// StaticPod is a pod that the kubelet runs from the node's own configuration. Talos refreshes its status every 15 seconds.
type StaticPod struct {
	// Component is the component name, such as kube-apiserver.
	Component string

	// Name of the pod.
	Name string

	// Ready is the pod's own condition.
	Ready bool

	// Problem explains why it is not ready; empty when it is.
	Problem string

	// Crashing is true if the pod has exited more often than a normal start explains, and ImageMissing if it has no image to run.
	Crashing, ImageMissing bool

	// Ended is true if the kubelet has rejected or evicted the pod, and so does not start it again.
	Ended bool

	// exited is the ID of the last container that exited, and lastError its error, if that could be read.
	exited, lastError string

	// lastStarted is when that container started, and readySince when a ready pod became so.
	lastStarted, readySince time.Time
}

// components are the static pods that Talos manages.
var components = []string{k8s.APIServerID, k8s.ControllerManagerID, k8s.SchedulerID}

// normalRestarts is how often a component may restart as it starts. The API server can find its port still in use, and
// the others exit until an API server responds.
func normalRestarts(component string) int32 {
	if component == k8s.APIServerID {
		return 1
	}

	return 3
}

func (s *session) readStaticPods(ctx context.Context) ([]StaticPod, error) {
	var pods []StaticPod

	err := s.query(ctx, func(ctx context.Context) error {
		list, err := safe.StateListAll[*k8s.StaticPodStatus](ctx, s.conn.state)
		if err != nil {
			return err
		}

		for found := range list.All() {
			pod, err := staticPodOf(found)
			if err != nil {
				return status.Error(codes.Internal, err.Error())
			}

			pods = append(pods, pod)
		}

		return nil
	})

	slices.SortFunc(pods, func(a, b StaticPod) int { return strings.Compare(a.Name, b.Name) })

	return pods, err
}

func staticPodOf(found *k8s.StaticPodStatus) (StaticPod, error) {
	_, name, _ := strings.Cut(found.Metadata().ID(), "/")
	pod := StaticPod{Name: name, Component: name}

	for _, component := range components {
		if strings.HasPrefix(name, component+"-") {
			pod.Component = component
		}
	}

	var reported corev1.PodStatus
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(found.TypedSpec().PodStatus, &reported); err != nil {
		return pod, fmt.Errorf("the status of static pod %s cannot be read", name)
	}

	// A pod is also Failed while the kubelet replaces it, but then has no reason.
	if reported.Phase == corev1.PodFailed && reported.Reason != "" {
		pod.Ended = true
		pod.Problem = prose.WithCause("its kubelet has ended it ("+reported.Reason+")", prose.Shorten(reported.Message))

		return pod, nil
	}

	for _, condition := range reported.Conditions {
		if condition.Type == corev1.PodReady && condition.Status == corev1.ConditionTrue {
			pod.Ready = true
			pod.readySince = condition.LastTransitionTime.Time

			return pod, nil
		}
	}

	pod.Problem = podProblem(&reported)

	for _, container := range reported.ContainerStatuses {
		pod.addContainer(container)
	}

	return pod, nil
}

// addContainer marks the pod as missing an image, or as crashing, if one container's status shows that.
func (p *StaticPod) addContainer(container corev1.ContainerStatus) {
	waiting := cmp.Or(container.State.Waiting, &corev1.ContainerStateWaiting{})
	p.ImageMissing = p.ImageMissing || strings.Contains(waiting.Reason, "Image")

	exited := cmp.Or(container.State.Terminated, container.LastTerminationState.Terminated)
	failedAgain := waiting.Reason == "CrashLoopBackOff" || (container.State.Terminated != nil && exited.ExitCode != 0)

	if failedAgain && exited != nil && container.RestartCount > normalRestarts(p.Component) {
		p.Crashing = true
		p.lastStarted = exited.StartedAt.Time
		_, p.exited, _ = strings.Cut(exited.ContainerID, "://")
	}
}

// podProblem explains why a pod is not ready. It omits kubelet messages, which contain times and counts.
func podProblem(reported *corev1.PodStatus) string {
	for _, container := range reported.ContainerStatuses {
		switch {
		case container.State.Waiting != nil && container.State.Waiting.Reason != "":
			return fmt.Sprintf("container %s is waiting: %s", container.Name, container.State.Waiting.Reason)
		case container.State.Terminated != nil:
			return fmt.Sprintf("container %s terminated: %s", container.Name, container.State.Terminated.Reason)
		}
	}

	if reported.Phase != corev1.PodRunning && reported.Phase != "" {
		return "it is " + strings.ToLower(string(reported.Phase))
	}

	return "its containers are running but not ready"
}

// readWantedPods reads the control-plane components that Talos serves to the kubelet. It renders none before etcd is healthy.
func (s *session) readWantedPods(ctx context.Context, node *Node) error {
	node.APIServerPort = constants.DefaultControlPlanePort

	pods, err := s.staticPodSpecs(ctx)
	if err != nil {
		return err
	}

	node.WantedPods = map[string]health.StaticPod{}

	for _, wanted := range pods {
		name := wanted.Metadata().ID()
		pod := corev1.Pod{}
		if !slices.Contains(components, name) {
			continue
		}

		if runtime.DefaultUnstructuredConverter.FromUnstructured(wanted.TypedSpec().Pod, &pod) != nil || len(pod.Spec.Containers) == 0 {
			return &nodeError{ErrFailed, fmt.Sprintf("static pod %s cannot be read", name)}
		}

		node.WantedPods[name] = health.StaticPod{Versions: pod.Annotations, Image: pod.Spec.Containers[0].Image}

		if name == k8s.APIServerID {
			node.APIServerPort = cmp.Or(securePort(pod.Spec.Containers[0].Command), node.APIServerPort)
		}
	}

	return nil
}

// staticPodSpecs reads the static pods, retrying as admin: from Talos 1.15 on, only that role can see their flags.
func (s *session) staticPodSpecs(ctx context.Context) ([]*k8s.StaticPod, error) {
	pods, err := readAll[*k8s.StaticPod](ctx, s)
	if s.role == admin || !errors.Is(err, ErrRefused) {
		return pods, err
	}

	elevated, err := s.nodes.try(ctx, s.m, s.route, admin)
	if err != nil {
		return nil, err
	}
	defer elevated.close()

	return readAll[*k8s.StaticPod](ctx, elevated)
}

func securePort(command []string) (port int) {
	for _, argument := range command {
		if value, ok := strings.CutPrefix(argument, "--secure-port="); ok {
			port, _ = strconv.Atoi(value)
		}
	}

	return port
}
