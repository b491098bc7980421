// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/siderolabs/gen/xslices"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// Availability compares what should run on or through one Node with what does. The fate of a single pod decides
// nothing, because controllers replace a failed one within seconds.
type Availability struct {
	Client kubernetes.Interface
	Node   string
	Now    time.Time

	// StaticPods are those of the node's config, as NAMESPACE/NAME.
	StaticPods []string
}

func (a Availability) podsOnNode(ctx context.Context) (map[nodeops.Workload][]*corev1.Pod, error) {
	list, err := a.Client.CoreV1().Pods("").List(ctx, metav1.ListOptions{FieldSelector: "spec.nodeName=" + a.Node})
	if err != nil {
		return nil, fmt.Errorf("failed to list the pods of Node %s: %w", a.Node, err)
	}

	pods := map[nodeops.Workload][]*corev1.Pod{}

	for i := range list.Items {
		w := workloadOf(&list.Items[i])
		pods[w] = append(pods[w], &list.Items[i])
	}

	return pods, nil
}

func count(pods []*corev1.Pod, matches func(*corev1.Pod) bool) int32 {
	return int32(len(xslices.Filter(pods, matches)))
}

// restarted reports whether a Pod has just crashed. Without a readiness probe, it is ready between any two crashes.
func (a Availability) restarted(pod *corev1.Pod) bool {
	return serving(pod) && restartedAfterCrash(pod, a.Now)
}

// available reports whether a Pod is serving and has not just crashed.
func (a Availability) available(pod *corev1.Pod) bool { return serving(pod) && !a.restarted(pod) }

// unwanted reports whether a workload is a static pod that is not in the node's config, and so is not checked. That
// includes the control-plane pods, which have separate checks.
func (a Availability) unwanted(w nodeops.Workload) bool {
	return w.Kind == nodeops.KindStaticPod && !slices.Contains(a.StaticPods, w.Namespace+"/"+w.Name)
}

// OnNode returns the workloads that have a stable, ready pod on the Node.
func (a Availability) OnNode(ctx context.Context) ([]nodeops.Workload, error) {
	pods, err := a.podsOnNode(ctx)
	if err != nil {
		return nil, err
	}

	var workloads []nodeops.Workload

	for _, w := range slices.SortedFunc(maps.Keys(pods), func(a, b nodeops.Workload) int { return cmp.Compare(a.String(), b.String()) }) {
		onNode := pods[w]

		w.OnNode = count(onNode, func(pod *corev1.Pod) bool { return serving(pod) && !flapping(pod, a.Now) })
		if w.OnNode == 0 || a.unwanted(w) {
			continue
		}

		if w.Kind == nodeops.KindPod {
			w.Operator = operatorOf(onNode[0])
		}

		found, err := readController(ctx, a.Client, w)
		if err != nil {
			return nil, err
		}

		w.Available = found.available
		w.Generation = found.generation
		w.Updating = found.updating()
		w.Seen = a.Now.Unix()
		workloads = append(workloads, w)
	}

	return workloads, nil
}

// Outages returns the workloads that are less available than before. A workload that cannot be read, as when time runs
// out, is returned as an UnreadOutage, so that the other outages are still reported.
func (a Availability) Outages(ctx context.Context, workloads []nodeops.Workload) (nodeops.Outages, error) {
	pods, err := a.podsOnNode(ctx)
	if err != nil {
		return nil, err
	}

	var outages nodeops.Outages

	for _, w := range workloads {
		outage, err := a.outageOf(ctx, w, pods[nodeops.Workload{Kind: w.Kind, Namespace: w.Namespace, Name: w.Name}])
		if err != nil {
			outage = nodeops.UnreadOutage(w)
		}

		if outage.Cause != "" {
			outage.Workload = w
			outages = append(outages, outage)
		}
	}

	return outages, nil
}

// outageOf compares a workload with its state before the operation, and returns the zero value if it is as available.
// onNode are its pods on the Node.
func (a Availability) outageOf(ctx context.Context, w nodeops.Workload, onNode []*corev1.Pod) (nodeops.Outage, error) {
	podsStayed := !w.InManifests && count(onNode, a.available) >= max(w.OnNode, 1)
	podEnded := w.Kind == nodeops.KindPod && count(onNode, shouldRun) == 0

	switch {
	case podEnded && w.Operator != "":
		return a.operatorOutage(ctx, w)
	case podsStayed, podEnded, a.unwanted(w):
		return nodeops.Outage{}, nil
	case w.Kind == nodeops.KindPod, w.Kind == nodeops.KindStaticPod:
		outage := a.outageOnNode(onNode)
		outage.Stalled = outage.Stalled && len(onNode) > 0 // the kubelet deletes a mirror pod before it creates the next

		return outage, nil
	}

	found, err := readController(ctx, a.Client, w)
	if err != nil || found.desired == 0 {
		return nodeops.Outage{}, err
	}

	if w.InManifests {
		return a.updateOutage(ctx, w, found)
	}

	outage, err := a.controllerOutage(ctx, w, found, onNode)
	outage.MayBeFromOperation = outage.MayBeFromOperation && !updated(w, found)

	return outage, err
}

// updated reports whether a workload was edited or already rolling out, which by itself explains replaced pods.
func updated(w nodeops.Workload, found controller) bool {
	edited := w.Generation != 0 && w.Generation != found.generation

	return edited || w.Updating
}

// operatorOutage returns an outage if a Pod has ended and its operator has fewer available pods than before. It never
// sets MayBeFromOperation, because the operator may want fewer pods now.
func (a Availability) operatorOutage(ctx context.Context, w nodeops.Workload) (nodeops.Outage, error) {
	found, err := readController(ctx, a.Client, w)
	if err != nil || found.available >= w.Available {
		return nodeops.Outage{}, err
	}

	return nodeops.Outage{Cause: "its operator has no ready replacement for it"}, nil
}

// outageOnNode explains why none of the pods serves. It describes a pod that may still start, if there is one, and
// otherwise one that has ended or cannot be scheduled, which makes the outage Stalled.
func (a Availability) outageOnNode(pods []*corev1.Pod) nodeops.Outage {
	outage := nodeops.Outage{Cause: "it has no Pod on the node", MayBeFromOperation: true, Stalled: true}

	for _, pod := range pods {
		if outage.Stalled && !a.available(pod) {
			outage.Cause = describePod(pod)
			outage.Stalled = finished(pod) || unschedulable(pod)
		}
	}

	return outage
}

// controllerOutage evaluates a workload with a controller. A DaemonSet needs its pod on this Node, unless it may no
// longer run there. Any other needs as many available replicas in the cluster as before, or as it now wants.
func (a Availability) controllerOutage(ctx context.Context, w nodeops.Workload, found controller, onNode []*corev1.Pod) (nodeops.Outage, error) {
	isDaemonSet := w.Kind == nodeops.KindDaemonSet
	availableInCluster := found.available - count(onNode, a.restarted)

	if !isDaemonSet && availableInCluster >= min(w.Available, found.desired) {
		return nodeops.Outage{}, nil
	}

	node, err := a.Client.CoreV1().Nodes().Get(ctx, a.Node, metav1.GetOptions{})
	if err != nil {
		return nodeops.Outage{}, fmt.Errorf("failed to read Node %s: %w", a.Node, err)
	}

	unscheduled, err := found.pods(ctx, a.Client, w.Namespace, "spec.nodeName=", func(*corev1.Pod) bool { return true })
	if err != nil || (isDaemonSet && !mayRunOn(found.pod, node)) {
		return nodeops.Outage{}, err
	}

	missing := a.missingPods(node, onNode, unscheduled, isDaemonSet)

	switch {
	case !isDaemonSet && node.Spec.Unschedulable:
		return nodeops.Outage{Cause: "the Node is cordoned"}, nil // its pods may fit nowhere else
	case isDaemonSet:
		return a.outageOnNode(missing), nil
	case len(missing) > 0:
		return a.replicaOutage(ctx, w, found, missing)
	case found.created < found.desired:
		return nodeops.Outage{Cause: "its controller has not replaced a Pod", MayBeFromOperation: true}, nil
	default:
		return nodeops.Outage{Cause: "a Pod on another node is not ready"}, nil
	}
}

// replicaOutage describes the missing replicas. If none of them is on the Node, the operation is blamed only while the
// Node's former pods lack available replacements, which are the pods created since w.Seen.
func (a Availability) replicaOutage(ctx context.Context, w nodeops.Workload, found controller, missing []*corev1.Pod) (nodeops.Outage, error) {
	outage := a.outageOnNode(missing)
	if w.Seen == 0 || slices.ContainsFunc(missing, func(pod *corev1.Pod) bool { return pod.Spec.NodeName == a.Node }) {
		return outage, nil
	}

	replacements, err := found.pods(ctx, a.Client, w.Namespace, "", func(pod *corev1.Pod) bool { return a.available(pod) && pod.CreationTimestamp.Unix() >= w.Seen })
	outage.MayBeFromOperation = len(replacements) < int(w.OnNode)

	return outage, err
}

// missingPods returns a controller's unavailable pods on the Node, and its unscheduled pods: for a DaemonSet, only
// those meant for the Node. Finished pods count only for a DaemonSet, because a ReplicaSet keeps old failed pods.
func (a Availability) missingPods(node *corev1.Node, onNode []*corev1.Pod, unscheduled []corev1.Pod, isDaemonSet bool) []*corev1.Pod {
	missing := slices.DeleteFunc(slices.Clone(onNode), func(pod *corev1.Pod) bool { return a.available(pod) || (finished(pod) && !isDaemonSet) })

	for i := range unscheduled {
		if forNode, _ := nodeaffinity.GetRequiredNodeAffinity(&unscheduled[i]).Match(node); forNode || !isDaemonSet {
			missing = append(missing, &unscheduled[i])
		}
	}

	return missing
}
