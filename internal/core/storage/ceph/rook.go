// SPDX-License-Identifier: Apache-2.0

package ceph

import (
	"maps"
	"regexp"
	"slices"
	"time"

	"github.com/siderolabs/gen/xslices"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/maesh-dev/ichor/internal/core/storage"
)

// Rook's labels. Source: Rook, pkg/operator/ceph/cluster/{osd/labels.go,mon/spec.go}.
const (
	appLabel   = "app"
	osdApp     = "rook-ceph-osd"
	monitorApp = "rook-ceph-mon"

	// operatorApp is also the name of the operator's Deployment and container.
	operatorApp = "rook-ceph-operator"

	// selector leaves out the canaries with which Rook finds a node for a monitor.
	selector = appLabel + " in (" + osdApp + "," + monitorApp + "," + operatorApp + "),!mon_canary"
)

// servingApp matches Rook's own pods, and the CSI controllers that detach Ceph's volumes.
var servingApp = regexp.MustCompile(`^rook-ceph-|^csi-(rbd|cephfs)plugin-provisioner$|\.csi\.ceph\.com-ctrlplugin$`)

// Serves reports whether other pods may need this one to unmount or detach a Ceph volume.
func Serves(pod *corev1.Pod) bool { return servingApp.MatchString(pod.Labels[appLabel]) }

// daemon is an OSD or a monitor.
type daemon struct {
	// name is Ceph's, such as osd.3 or mon.a.
	name    string
	monitor bool

	// pinned selects the node that has the daemon's data. It is empty if the data is on a claim that can move.
	pinned labels.Set

	// node is where its pod is, and ready whether that serves.
	node  string
	ready bool
}

// cluster is the Ceph cluster of one namespace.
type cluster struct {
	namespace string
	daemons   []daemon
	nodes     []corev1.Node
	now       time.Time

	source   storage.Source
	operator *corev1.Pod
	answers  map[string]answer
}

func discover(source storage.Source, now time.Time) ([]*cluster, error) {
	deployments := &appsv1.DeploymentList{}
	pods := &corev1.PodList{}
	if err := source.List(deployments, selector); err != nil || len(deployments.Items) == 0 {
		return nil, err
	}

	if err := source.List(pods, selector); err != nil {
		return nil, err
	}

	nodes, err := source.Nodes()
	if err != nil {
		return nil, err
	}

	daemons := map[string][]daemon{}

	for i := range deployments.Items {
		if d := &deployments.Items[i]; daemonName(d.Labels) != "" {
			daemons[d.Namespace] = append(daemons[d.Namespace], daemonOf(d, pods.Items))
		}
	}

	return xslices.Map(slices.Sorted(maps.Keys(daemons)), func(namespace string) *cluster {
		return &cluster{
			namespace: namespace, daemons: daemons[namespace], nodes: nodes, now: now,
			source: source, operator: operatorFor(namespace, pods.Items), answers: map[string]answer{},
		}
	}), nil
}

func daemonName(set map[string]string) string {
	switch set[appLabel] {
	case osdApp:
		return "osd." + set["ceph-osd-id"]
	case monitorApp:
		return "mon." + set["mon"]
	}

	return ""
}

func daemonOf(deployment *appsv1.Deployment, pods []corev1.Pod) daemon {
	d := daemon{name: daemonName(deployment.Labels), monitor: deployment.Labels[appLabel] == monitorApp, pinned: deployment.Spec.Template.Spec.NodeSelector}

	for i := range pods {
		if pod := &pods[i]; !d.ready && pod.Namespace == deployment.Namespace && daemonName(pod.Labels) == d.name {
			d.node = pod.Spec.NodeName
			d.ready = ready(pod)
		}
	}

	return d
}

// operatorFor returns a ready operator pod, or nil. It prefers the namespace's own, but one can serve other namespaces.
func operatorFor(namespace string, pods []corev1.Pod) (operator *corev1.Pod) {
	for i := range pods {
		pod := &pods[i]
		usable := pod.Labels[appLabel] == operatorApp && ready(pod)

		if usable && (operator == nil || pod.Namespace == namespace) {
			operator = pod
		}
	}

	return operator
}

func ready(pod *corev1.Pod) bool {
	return pod.DeletionTimestamp == nil && slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}

// on returns the daemons that run on a node, or have their data there.
func (c *cluster) on(name string) []daemon {
	node, _ := storage.NodeNamed(c.nodes, name)

	return xslices.Filter(c.daemons, func(d daemon) bool {
		runsHere := d.node != "" && d.node == name
		storedHere := len(d.pinned) > 0 && d.pinned.AsSelector().Matches(labels.Set(node.Labels))

		return runsHere || storedHere
	})
}

func names(daemons []daemon, matches func(daemon) bool) []string {
	return xslices.Map(xslices.Filter(daemons, matches), func(d daemon) string { return d.name })
}
