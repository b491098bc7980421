// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"fmt"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
)

// updateProxy gives the DaemonSet of nine pods a new spec.
func (w *workloads) updateProxy(updated, available int32) {
	w.proxy.Generation = 2
	w.proxy.Status = appsv1.DaemonSetStatus{
		ObservedGeneration: 2, DesiredNumberScheduled: 9, CurrentNumberScheduled: 9, UpdatedNumberScheduled: updated, NumberAvailable: available, NumberReady: available,
	}
}

func (w *workloads) updateDB(updated, available int32) {
	w.db.Generation = 2
	w.db.Status = appsv1.StatefulSetStatus{ObservedGeneration: 2, Replicas: 1, UpdatedReplicas: updated, ReadyReplicas: available, AvailableReplicas: available}
}

func checkUpdates(t *testing.T, initial *workloads, cases map[string]outageCase) {
	t.Helper()

	g := NewWithT(t)
	object := func(kind, name string) map[string]any {
		return map[string]any{"kind": kind, "metadata": map[string]any{"namespace": "kube-system", "name": name}}
	}

	before, err := initial.availability().InManifests(t.Context(), []map[string]any{
		object("DaemonSet", "proxy"), object("StatefulSet", "db"), object("Deployment", "web"), object("DaemonSet", "new"), object("Service", "web"),
	}, time.Now())
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(before).To(HaveExactElements(HaveField("New", false), HaveField("New", false), HaveField("New", false), HaveField("New", true)))

	for name, test := range cases {
		w := newWorkloads()
		test.change(w)

		g.Expect(w.availability().Outages(t.Context(), before)).To(WithTransform(describeOutages, Equal(test.want)), name)
	}
}

// After a manifest updates a workload, that workload is an outage until its update finishes or enough updated pods are
// ready. Each case has a change and the expected outage, if any; "blamed" attributes it to the update. DaemonSet proxy
// has 9 pods and StatefulSet db has one. updateProxy and updateDB take the numbers of updated and of available pods.
func TestWorkloadsOfManifestsMustSurviveTheirUpdate(t *testing.T) {
	checkUpdates(t, newWorkloads(), map[string]outageCase{
		"no update":                  {func(w *workloads) { w.crash("proxy", "w2") }, ""},
		"not observed yet":           {func(w *workloads) { w.proxy.Generation++ }, "proxy: its update has not begun"},
		"the first pod is not ready": {func(w *workloads) { w.updateProxy(1, 8) }, "proxy: its update has not finished (Updated: 1/9), blamed"},
		"the second pod starts":      {func(w *workloads) { w.updateProxy(2, 8) }, "proxy: its update has not finished (Updated: 2/9)"},
		"a long rollout":             {func(w *workloads) { w.updateProxy(enoughUpdatedPods+1, 8) }, ""},
		"no updated pod is ready":    {func(w *workloads) { w.updateProxy(9, 0) }, "proxy: its update has not finished (Available: 0/9), blamed"},
		"all are":                    {func(w *workloads) { w.updateProxy(9, 9) }, ""},
		"a StatefulSet is not ready": {func(w *workloads) { w.updateDB(1, 0) }, "db: its update has not finished (Ready: 0/1), blamed"},
		"it is updated on deletion":  {func(w *workloads) { w.updateDB(0, 1); w.db.Spec.UpdateStrategy.Type = "OnDelete" }, ""},
		"the first pod crashes": {
			func(w *workloads) { w.updateProxy(1, 8); w.crash("proxy", "w2") }, "proxy: Pod proxy has a container in CrashLoopBackOff, blamed",
		},
		"one of very many pods crashes": {func(w *workloads) {
			w.updateProxy(1, 8)
			w.crash("proxy", "w2")

			containers := []corev1.Container{{Args: []string{strings.Repeat("x", 16_000)}}}

			for i := range 5000 {
				pod := w.add(fmt.Sprint("proxy", i), "DaemonSet", "proxy")
				pod.Labels = w.pods["proxy"].Labels
				pod.Spec = corev1.PodSpec{NodeName: pod.Name, Containers: containers}
			}
		}, "proxy: Pod proxy has a container in CrashLoopBackOff, blamed"},
		"the first pod does not fit": {
			func(w *workloads) { w.updateProxy(1, 8); w.unschedulable("proxy") }, "proxy: Pod proxy is unschedulable: 0/3 nodes are available: 1 Insufficient cpu, blamed",
		},
		"its pods are ready between two crashes": {
			func(w *workloads) { w.updateProxy(9, 9); w.restart("proxy", "Error", 0) }, "proxy: Pod proxy has just restarted after a crash, blamed",
		},
		"the pod of a surge is not ready": {func(w *workloads) {
			w.web.Generation = 2
			w.web.Status = appsv1.DeploymentStatus{ObservedGeneration: 2, Replicas: 3, UpdatedReplicas: 1, AvailableReplicas: 2}
		}, "web: its update has not finished (Updated: 1/2), blamed"},
	})
}

// Only 8 of DaemonSet proxy's 9 pods were available before a manifest updated it, so the update is not required to
// reach 9. updateProxy takes the numbers of updated and of available pods. Each case expects an outage or none;
// "blamed" attributes it to the update.
func TestDegradedWorkloadOfAManifestMustGetNoWorse(t *testing.T) {
	degraded := newWorkloads()
	degraded.proxy.Status.NumberAvailable = 8

	checkUpdates(t, degraded, map[string]outageCase{
		"one pod still crashes":  {func(w *workloads) { w.updateProxy(9, 8); w.crash("proxy", "w2") }, ""},
		"its node is down":       {func(w *workloads) { w.updateProxy(8, 8) }, ""},
		"it holds the update up": {func(w *workloads) { w.updateProxy(0, 8) }, "proxy: its update has not finished (Updated: 0/9)"},
		"the others fail too":    {func(w *workloads) { w.updateProxy(9, 0) }, "proxy: its update has not finished (Available: 0/9), blamed"},
	})
}
