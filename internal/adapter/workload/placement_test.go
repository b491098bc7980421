// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/maesh-dev/ichor/internal/core/configchange"
)

// A workload is stranded (want) if no Node can run it once all nodes have their new labels and taints. The field own is
// the change to this node (w1), and other and otherLabels describe w2. DaemonSet proxy needs the label proxy=on, and db
// tolerates the taint.
func TestWorkloadsThatLoseTheirLastNodeAreNamed(t *testing.T) {
	type change = configchange.PlacementChange

	on := map[string]string{"proxy": "on"}
	off := map[string]string{"proxy": "off"}
	relabel := func(from, to map[string]string) change {
		return change{From: configchange.Placement{Labels: from}, To: configchange.Placement{Labels: to}}
	}
	taint := func(value string) change {
		return change{To: configchange.Placement{Taints: map[string]string{"gpu": value}}}
	}

	for name, test := range map[string]struct {
		own, other  change
		otherLabels map[string]string
		want        string
	}{
		"another label":                {own: relabel(nil, map[string]string{"rack": "r1"})},
		"the only Node":                {own: relabel(on, off), want: "DaemonSet proxy"},
		"another Node keeps it":        {own: relabel(on, nil), otherLabels: on},
		"the other Node follows":       {own: relabel(on, off), other: relabel(on, off), otherLabels: on, want: "DaemonSet proxy"},
		"the label moves":              {own: relabel(on, nil), other: relabel(nil, on)},
		"Talos does not own the label": {own: relabel(nil, off)},
		"one Node is tainted":          {own: taint("NoSchedule"), otherLabels: on},
		"all Nodes are tainted":        {own: taint("yes:NoExecute"), other: taint("NoSchedule"), otherLabels: on, want: "DaemonSet proxy, Deployment web"},
		"a preference":                 {own: taint("PreferNoSchedule")},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			w := newWorkloads()
			w.pods["db"].Spec.Tolerations = []corev1.Toleration{{Key: "gpu", Operator: corev1.TolerationOpExists}}

			for _, app := range []string{"proxy", "web", "db"} {
				w.pods[app].OwnerReferences[0].UID = "uid"
			}

			a := w.availability()
			other := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "w2", Labels: test.otherLabels}}
			g.Expect(a.Client.CoreV1().Nodes().Create(t.Context(), other, metav1.CreateOptions{})).Error().NotTo(HaveOccurred())

			stranded, err := a.Stranded(t.Context(), test.own, func() (map[string]change, error) { return map[string]change{"w1": test.own, "w2": test.other}, nil })
			g.Expect(strings.ReplaceAll(strings.Join(stranded, ", "), "kube-system/", ""), err).To(Equal(test.want), name)
		})
	}
}

// DaemonSet proxy needs the label proxy=on, and mounts the kubelet's plugin registry, which marks it as a CSI driver.
// Node w1 needs its own driver pod, so a change that evicts it is reported even though w2 keeps one. A NoSchedule taint
// evicts nothing.
func TestStorageDriverMayNotBeEvictedAlthoughAnotherNodeKeepsIt(t *testing.T) {
	type change = configchange.PlacementChange

	label := map[string]string{"proxy": "on"}
	named := []string{"DaemonSet kube-system/proxy (for the volumes of Node w1)"}

	for name, test := range map[string]struct {
		change change
		want   []string
	}{
		"a removed label":    {change: change{From: configchange.Placement{Labels: label}}, want: named},
		"a NoExecute taint":  {change: change{To: configchange.Placement{Taints: map[string]string{"gpu": "NoExecute"}}}, want: named},
		"a NoSchedule taint": {change: change{To: configchange.Placement{Taints: map[string]string{"gpu": "NoSchedule"}}}},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			w := newWorkloads()
			registry := &corev1.HostPathVolumeSource{Path: "/var/lib/kubelet/plugins_registry"}
			w.proxy.Spec.Template.Spec.Volumes = []corev1.Volume{{VolumeSource: corev1.VolumeSource{HostPath: registry}}}
			w.pods["proxy"].OwnerReferences[0].UID = "uid"

			a := w.availability()
			other := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "w2", Labels: label}}
			g.Expect(a.Client.CoreV1().Nodes().Create(t.Context(), other, metav1.CreateOptions{})).Error().NotTo(HaveOccurred())

			all := func() (map[string]change, error) { return map[string]change{"w1": test.change}, nil }
			g.Expect(a.Stranded(t.Context(), test.change, all)).To(Equal(test.want), name)
		})
	}
}
