// SPDX-License-Identifier: Apache-2.0

package storagetest

import (
	"fmt"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Monitors are the monitors of node-0 to node-2.
var Monitors = []string{"a", "b", "c"}

// Rook returns the objects of a cluster in which each of node-0 to node-3 has the OSD of its number, and node-4 has the
// operator. Pods are named as Ceph names their daemons. Source: Rook, pkg/operator/ceph/cluster/{osd,mon}/spec.go.
func Rook() []Object {
	objects := append(deployed("operator", "node-4", map[string]string{"app": "rook-ceph-operator"}), Node("node-4"))

	for i := range 4 {
		node := fmt.Sprint("node-", i)
		objects = append(objects, Node(node))
		objects = append(objects, OSD(i, node)...)

		if i < len(Monitors) {
			objects = append(objects, Monitor(Monitors[i], node)...)
		}
	}

	return objects
}

// Monitor returns the Deployment and the Pod of a monitor.
func Monitor(id, node string) []Object {
	return deployed("mon."+id, node, map[string]string{"app": "rook-ceph-mon", "mon": id})
}

// OSD returns the Deployment and the Pod of an OSD on a node's disk.
func OSD(id int, node string) []Object {
	return deployed(fmt.Sprint("osd.", id), node, map[string]string{"app": "rook-ceph-osd", "ceph-osd-id": strconv.Itoa(id)})
}

func deployed(name, node string, set map[string]string) []Object {
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "rook-ceph", Name: name, Labels: set}, Spec: corev1.PodSpec{NodeName: node}}
	pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}

	deployment := &appsv1.Deployment{ObjectMeta: pod.ObjectMeta}
	deployment.Name = "rook-ceph-" + strings.ReplaceAll(name, ".", "-")

	if name == "operator" { // Source: Rook, deploy/examples/operator.yaml.
		deployment.Labels = map[string]string{"operator": "rook"}
	}

	deployment.Spec.Template.Spec.NodeSelector = map[string]string{corev1.LabelHostname: node}
	deployment.Spec.Selector = &metav1.LabelSelector{MatchLabels: set}
	deployment.Spec.Template.Labels = set
	deployment.Spec.Template.Spec.Containers = []corev1.Container{{Name: "ceph", Image: "ceph"}}

	return []Object{deployment, pod}
}
