// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/go-logr/logr"
	"github.com/siderolabs/gen/xslices"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	scheduling "k8s.io/component-helpers/scheduling/corev1"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"

	"github.com/maesh-dev/ichor/internal/adapter/bounded"
	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// mayRunOn reports whether a Node's labels and taints admit a pod. It ignores condition taints, which are temporary.
func mayRunOn(pod *corev1.PodSpec, node *corev1.Node) bool {
	keepsOff := func(taint *corev1.Taint) bool {
		return taint.Effect != corev1.TaintEffectPreferNoSchedule && !strings.HasPrefix(taint.Key, "node.kubernetes.io/")
	}

	matches, _ := nodeaffinity.GetRequiredNodeAffinity(&corev1.Pod{Spec: *pod}).Match(node) // an invalid term matches no Node
	_, untolerated := scheduling.FindMatchingUntoleratedTaint(logr.Discard(), node.Spec.Taints, pod.Tolerations, keepsOff, true)

	return matches && !untolerated
}

// evicts reports whether a DaemonSet's running pod has to leave a Node.
func evicts(node corev1.Node, pod *corev1.PodSpec) bool {
	node.Spec.Taints = xslices.Filter(node.Spec.Taints, func(taint corev1.Taint) bool { return taint.Effect == corev1.TaintEffectNoExecute })

	return !mayRunOn(pod, &node)
}

// Stranded names the workloads on the Node that could run on no Node once all pending label and taint changes are made.
// It also names storage drivers that would leave this Node, because their pods elsewhere cannot serve its volumes.
// change is for this Node. allChanges returns those of all Nodes, and is called only if a workload has to leave.
func (a Availability) Stranded(
	ctx context.Context, change configchange.PlacementChange, allChanges func() (map[string]configchange.PlacementChange, error),
) ([]string, error) {
	node, err := a.Client.CoreV1().Nodes().Get(ctx, a.Node, metav1.GetOptions{})
	if err != nil {
		return nil, fmt.Errorf("failed to read Node %s: %w", a.Node, err)
	}

	displaced, err := a.displaced(ctx, node, change.Apply(node))
	if err != nil || len(displaced) == 0 {
		return nil, err
	}

	// The Nodes are read after the pending changes, so a change that completes in between is seen on its Node.
	pending, err := allChanges()
	if err != nil {
		return nil, err
	}

	nodes, err := bounded.List(ctx, a.Client.CoreV1().Nodes().List, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("failed to list the Nodes: %w", err)
	}

	var stranded []string

	for w, pod := range displaced {
		if w.Kind == nodeops.KindDaemonSet && providesVolumes(pod) && evicts(*change.Apply(node), pod) {
			stranded = append(stranded, w.String()+" (for the volumes of Node "+a.Node+")")
		} else if !slices.ContainsFunc(nodes.Items, func(node corev1.Node) bool { return mayRunOn(pod, pending[node.Name].Apply(&node)) }) {
			stranded = append(stranded, w.String())
		}
	}

	slices.Sort(stranded)

	return stranded, nil
}

// displaced returns the workloads that may run on node but not on changed, each with the spec of its next pod.
func (a Availability) displaced(ctx context.Context, node, changed *corev1.Node) (map[nodeops.Workload]*corev1.PodSpec, error) {
	pods, err := a.podsOnNode(ctx)
	if err != nil {
		return nil, err
	}

	displaced := map[nodeops.Workload]*corev1.PodSpec{}

	for w, onNode := range pods {
		i := slices.IndexFunc(onNode, func(pod *corev1.Pod) bool { return operatorOf(pod) != "" && !finished(pod) })
		if i < 0 || w.Kind == nodeops.KindStaticPod {
			continue
		}

		spec := &onNode[i].Spec

		// The controller of a DaemonSet replaces the node affinity of its pods.
		if w.Kind == nodeops.KindDaemonSet {
			found, err := readController(ctx, a.Client, w)
			if err != nil {
				return nil, err
			}

			spec = found.pod
		}

		if spec != nil && mayRunOn(spec, node) && !mayRunOn(spec, changed) {
			displaced[w] = spec
		}
	}

	return displaced, nil
}
