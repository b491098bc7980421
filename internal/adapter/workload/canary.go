// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/bounded"
	"github.com/maesh-dev/ichor/internal/adapter/longhornapi"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// CanaryRun is one run of the canary on a Node. It has up to three Jobs, which expire if nothing stops them.
type CanaryRun struct {
	Client kubernetes.Interface

	Name, Namespace, Image string
	Node                   string
	Timeout                time.Duration

	// StorageClass is empty for a run without a volume.
	StorageClass string
}

// The Jobs of a run. The volume has its own, so that one that never attaches does not hide the other checks.
const (
	roleMain   = "probe"
	rolePeer   = "peer"
	roleVolume = "volume"
)

func (r CanaryRun) jobName(role string) string { return r.Name + "-" + role }

// CheckCanaryCanRun returns an error if no pod can start on a Node: it is not ready, or no scheduler is elected.
func CheckCanaryCanRun(ctx context.Context, c kubernetes.Interface, name string) error {
	switch node, err := c.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{}); {
	case err != nil:
		return fmt.Errorf("failed to read Node %s: %w", name, err)
	case !health.NodeReady(node):
		return fmt.Errorf("its Node %s is not ready", name)
	}

	_, err := c.CoordinationV1().Leases(metav1.NamespaceSystem).Get(ctx, "kube-scheduler", metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return errors.New("the cluster has not elected a kube-scheduler")
	}

	return err
}

// CanaryStorageClass returns the StorageClass for the canary's volume, or "" if the Node does not run its CSI driver.
// Unless one is specified, it selects among Longhorn's.
func CanaryStorageClass(ctx context.Context, c kubernetes.Interface, node, specified string) (string, error) {
	list, err := c.StorageV1().StorageClasses().List(ctx, metav1.ListOptions{})
	if err != nil {
		return "", fmt.Errorf("failed to list StorageClasses: %w", err)
	}

	usable := slices.DeleteFunc(list.Items, func(class storagev1.StorageClass) bool {
		selected := class.Name == specified || (specified == "" && class.Provisioner == longhornapi.CSIDriver)

		return !selected || ptr.Deref(class.ReclaimPolicy, corev1.PersistentVolumeReclaimDelete) != corev1.PersistentVolumeReclaimDelete
	})

	switch {
	case len(usable) == 0 && specified != "":
		return "", fmt.Errorf("StorageClass %s does not exist or retains its volumes; correct spec.nodeOperations.canaryPod.storageClassName", specified)
	case len(usable) == 0:
		return "", nil
	}

	class := plainestClass(usable)

	drivers, err := c.StorageV1().CSINodes().Get(ctx, node, metav1.GetOptions{})
	if err != nil || !slices.ContainsFunc(drivers.Spec.Drivers, func(d storagev1.CSINodeDriver) bool { return d.Name == class.Provisioner }) {
		return "", client.IgnoreNotFound(err)
	}

	return class.Name, nil
}

// PeerNode selects a healthy, schedulable Node other than testedNode for the canary's peer pod, or returns "". It takes
// the first by name, so that every call agrees.
func PeerNode(nodes []corev1.Node, testedNode string) string {
	var peer string

	for i := range nodes {
		node := &nodes[i]
		usable := node.Name != testedNode && !node.Spec.Unschedulable && health.NodeProblem(node) == ""

		if usable && (peer == "" || node.Name < peer) {
			peer = node.Name
		}
	}

	return peer
}

// Start creates the Jobs that are missing. With a peer Node, it creates the main Job only once the peer is ready, so
// call it again until the run is complete.
func (r CanaryRun) Start(ctx context.Context, peerNode string) error {
	if r.StorageClass != "" {
		if err := r.create(ctx, roleVolume, r.volumePod()); err != nil {
			return err
		}
	}

	if peerNode == "" {
		return r.create(ctx, roleMain, r.mainPod(""))
	}

	if err := r.create(ctx, rolePeer, r.peerPod(peerNode)); err != nil {
		return err
	}

	pods, err := r.pods(ctx)
	if peer := pods[rolePeer]; peer != nil && peer.Status.Phase == corev1.PodRunning {
		return r.create(ctx, roleMain, r.mainPod(peer.Status.PodIP))
	}

	return err
}

func (r CanaryRun) create(ctx context.Context, role string, pod corev1.PodSpec) error {
	_, err := r.Client.BatchV1().Jobs(r.Namespace).Create(ctx, r.job(role, pod), metav1.CreateOptions{})
	if client.IgnoreAlreadyExists(err) != nil {
		return fmt.Errorf("failed to create a Job in namespace %s: %w", r.Namespace, err)
	}

	return nil
}

// Stop deletes the Jobs. Kubernetes then deletes their Pods and the volume.
func (r CanaryRun) Stop(ctx context.Context) error {
	options := metav1.DeleteOptions{PropagationPolicy: new(metav1.DeletePropagationBackground)}

	for _, role := range []string{roleMain, rolePeer, roleVolume} {
		if err := r.Client.BatchV1().Jobs(r.Namespace).Delete(ctx, r.jobName(role), options); client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("failed to delete Job %s/%s: %w", r.Namespace, r.jobName(role), err)
		}
	}

	return nil
}

func (r CanaryRun) selector() metav1.ListOptions {
	return metav1.ListOptions{LabelSelector: controlplanev1.CanaryPodLabel + "=" + r.Name}
}

// pods returns the run's Pods by role, which is also the name of their container.
func (r CanaryRun) pods(ctx context.Context) (map[string]*corev1.Pod, error) {
	list, err := r.Client.CoreV1().Pods(r.Namespace).List(ctx, r.selector())
	if err != nil {
		return nil, fmt.Errorf("failed to list the Pods in namespace %s: %w", r.Namespace, err)
	}

	pods := map[string]*corev1.Pod{}
	for i := range list.Items {
		pods[list.Items[i].Spec.Containers[0].Name] = &list.Items[i]
	}

	return pods, nil
}

// Observe returns the state of the run.
func (r CanaryRun) Observe(ctx context.Context) (nodeops.Canary, error) {
	jobs, err := r.Client.BatchV1().Jobs(r.Namespace).List(ctx, r.selector())
	if err != nil {
		return nodeops.Canary{}, fmt.Errorf("failed to list the Jobs in namespace %s: %w", r.Namespace, err)
	}

	hasMainJob := slices.ContainsFunc(jobs.Items, func(job batchv1.Job) bool { return job.Name == r.jobName(roleMain) })

	seen := nodeops.Canary{Exists: len(jobs.Items) > 0, AwaitsPeerPod: !hasMainJob, StorageClass: r.StorageClass}
	if !seen.Exists {
		seen.VolumeProblem, err = r.unreleased(ctx)

		return seen, err
	}

	pods, err := r.pods(ctx)
	if err != nil {
		return nodeops.Canary{}, err
	}

	seen.Done = doneOrStuck(pods[roleMain])
	seen.Checks = r.mainChecks(ctx, pods[roleMain])

	if r.StorageClass != "" {
		seen.Done = seen.Done && doneOrStuck(pods[roleVolume])
		seen.Checks = append(seen.Checks, checkOf(nodeops.CanaryVolume,
			"a new pod cannot attach and write a volume of StorageClass "+r.StorageClass, r.failure(ctx, pods[roleVolume])))
	}

	return seen, nil
}

func checkOf(name, what, why string) nodeops.CanaryCheck {
	if why == "" {
		return nodeops.CanaryCheck{Name: name}
	}

	return nodeops.CanaryCheck{Name: name, Problem: what + ": " + why}
}

// unreleased describes a PersistentVolume of the run that still exists, which means it is not detached, or returns "".
func (r CanaryRun) unreleased(ctx context.Context) (string, error) {
	if r.StorageClass == "" {
		return "", nil
	}

	list, err := bounded.List(ctx, r.Client.CoreV1().PersistentVolumes().List, metav1.ListOptions{ResourceVersion: "0"})
	if err != nil {
		return "", fmt.Errorf("failed to list PersistentVolumes: %w", err)
	}

	for i := range list.Items {
		if volume := &list.Items[i]; volume.Spec.ClaimRef != nil && strings.HasPrefix(volume.Spec.ClaimRef.Name, r.jobName(roleVolume)) {
			return "the node does not release PersistentVolume " + volume.Name, nil
		}
	}

	return "", nil
}

// mainChecks returns the main pod's results. They come from its termination message, which works even if logs do not.
func (r CanaryRun) mainChecks(ctx context.Context, pod *corev1.Pod) []nodeops.CanaryCheck {
	placement := nodeops.CanaryCheck{Name: nodeops.CanaryPlacement}
	start := checkOf(nodeops.CanaryStart, "a new pod does not run", r.failure(ctx, pod))
	if !placed(pod) {
		placement.Problem = start.Problem
	}

	checks := []nodeops.CanaryCheck{placement, start}
	if start.Problem != "" {
		return checks
	}

	var results []string
	if terminated := containerState(pod).Terminated; terminated != nil {
		results = strings.Fields(terminated.Message)
	}

	for _, check := range scriptChecks {
		switch {
		case slices.Contains(results, check.Name+"=ok"):
			checks = append(checks, nodeops.CanaryCheck{Name: check.Name})
		case slices.Contains(results, check.Name+"=failed"):
			checks = append(checks, check)
		}
	}

	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	log := nodeops.CanaryCheck{Name: nodeops.CanaryLog}
	if _, err := r.Client.CoreV1().Pods(r.Namespace).GetLogs(pod.Name, &corev1.PodLogOptions{Container: roleMain, LimitBytes: new(int64(1))}).DoRaw(ctx); err != nil {
		log.Problem = "the API server cannot read a pod's log from the kubelet; check the kubelet's serving certificate and port"
	}

	return append(checks, log)
}

func containerState(pod *corev1.Pod) corev1.ContainerState {
	if len(pod.Status.ContainerStatuses) == 0 {
		return corev1.ContainerState{}
	}

	return pod.Status.ContainerStatuses[0].State
}

// doneOrStuck reports whether a Pod, which may be nil, has ended or cannot get its image.
func doneOrStuck(pod *corev1.Pod) bool { return pod != nil && (finished(pod) || lacksImage(pod)) }

func lacksImage(pod *corev1.Pod) bool {
	waiting := containerState(pod).Waiting

	return waiting != nil && slices.Contains(imageReasons, waiting.Reason)
}

// placed reports whether the controller manager has created a Pod, which may be nil, and the scheduler has considered it.
func placed(pod *corev1.Pod) bool {
	return pod != nil && (pod.Spec.NodeName != "" || unschedulable(pod))
}

// failure returns why a Pod, which may be nil, has not succeeded.
func (r CanaryRun) failure(ctx context.Context, pod *corev1.Pod) string {
	switch {
	case pod == nil:
		return "its Job has no Pod; check kube-controller-manager, and the events in namespace " + r.Namespace
	case pod.Status.Phase == corev1.PodSucceeded:
		return ""
	case !placed(pod):
		return "kube-scheduler has not scheduled it"
	case unschedulable(pod):
		return "it " + podProblem(pod)
	case lacksImage(pod):
		return "it " + podProblem(pod) + "; mirror the image, or set spec.nodeOperations.canaryPod.image"
	}

	if warning := r.lastWarning(ctx, pod); warning != "" {
		return "it " + podProblem(pod) + ": " + warning
	}

	return fmt.Sprintf("it %s; check the events of Pod %s/%s", podProblem(pod), pod.Namespace, pod.Name)
}

// eventNoise matches gRPC's prefix, the ID that differs for each attempt at a sandbox, and URLs, which may hold credentials.
var eventNoise = regexp.MustCompile(`rpc error: code = \w+ desc = | "[0-9a-f]{64}"| "?https?://\S*[^\s:]`)

// lastWarning returns the message of a Pod's latest warning event, or "". Only events report why a sandbox or a mount fails.
func (r CanaryRun) lastWarning(ctx context.Context, pod *corev1.Pod) string {
	const maxLength = 400

	list, err := r.Client.CoreV1().Events(pod.Namespace).List(ctx, metav1.ListOptions{FieldSelector: "type=Warning,involvedObject.name=" + pod.Name})
	if err != nil || len(list.Items) == 0 {
		return ""
	}

	last := slices.MaxFunc(list.Items, func(a, b corev1.Event) int { return a.LastTimestamp.Compare(b.LastTimestamp.Time) })

	return prose.ShortenTo(eventNoise.ReplaceAllString(last.Message, ""), maxLength)
}

// LeaderHost returns the host name of the node on which a control-plane component leads, or "" if none does.
func LeaderHost(ctx context.Context, c kubernetes.Interface, component string) (string, error) {
	lease, err := c.CoordinationV1().Leases(metav1.NamespaceSystem).Get(ctx, component, metav1.GetOptions{})
	if err != nil {
		return "", client.IgnoreNotFound(err)
	}

	host, _, _ := strings.Cut(ptr.Deref(lease.Spec.HolderIdentity, ""), "_") // a random ID follows

	return host, nil
}
