// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// Source is the live access to a workload cluster through which a system reads its state. It serves one decision.
type Source interface {
	// Nodes returns the same Nodes on each call. They must not be modified.
	Nodes() ([]corev1.Node, error)

	// Volumes returns the PersistentVolumes that keep selects, so that those of other systems need no memory.
	Volumes(keep func(*corev1.PersistentVolume) bool) ([]corev1.PersistentVolume, error)

	// List fills a list with the objects of all namespaces that match a label selector.
	List(into runtime.Object, selector string) error

	// Exec runs a command in a container. An exit status other than zero is not an error.
	Exec(pod *corev1.Pod, container string, command []string) (Output, error)
}

// Output is the result of a command.
type Output struct {
	Stdout, Stderr string
	Status         int
}

// NodeNamed returns a Node, or else a placeholder with the usual hostname label, because data outlives the Node object.
func NodeNamed(nodes []corev1.Node, name string) (_ *corev1.Node, found bool) {
	for i := range nodes {
		if nodes[i].Name == name {
			return &nodes[i], true
		}
	}

	return &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{corev1.LabelHostname: name}}}, false
}

// NodeReady reports whether a Node's kubelet is ready.
func NodeReady(node *corev1.Node) bool {
	return slices.ContainsFunc(node.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue
	})
}
