// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"bytes"
	"context"
	"slices"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/longhorn"
	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// runJobs acts as the Job controller, the scheduler and the containers, which the in-memory API lacks. A pod with a volume never ends on
// the Talos version noAttach, and no name resolves on a node whose kubelet has its own clusterDNS. It returns a function that lists the
// Nodes on which the scheduler has placed pods.
func (c *cluster) runJobs(noAttach string) (scheduled func() []string) {
	lease := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: "kube-scheduler"}}
	c.Expect(c.kubernetes.Create(c.Ctx, lease)).To(Succeed())

	machines := map[string]*talossim.Node{}
	for _, name := range c.all() {
		machines[c.nodeName(name)] = c.Node(name)
	}

	var placed []string

	// The next pass repeats a request that has failed.
	run := func(ctx context.Context, job *batchv1.Job) {
		pod := &corev1.Pod{ObjectMeta: job.Spec.Template.ObjectMeta, Spec: job.Spec.Template.Spec}
		pod.Namespace, pod.Name = job.Namespace, job.Name+"-1"
		pod.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(job, batchv1.SchemeGroupVersion.WithKind("Job"))}

		if affinity := pod.Spec.Affinity; affinity != nil {
			pod.Spec.NodeName = affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution.NodeSelectorTerms[0].MatchFields[0].Values[0]

			c.mu.Lock()
			placed = slices.Compact(append(placed, pod.Spec.NodeName))
			c.mu.Unlock()
		}

		machine := machines[pod.Spec.NodeName]
		serves := pod.Spec.Containers[0].Command[0] == "httpd"
		hangs := len(pod.Spec.Volumes) > 0 && machine.Version() == noAttach

		if c.kubernetes.Get(ctx, client.ObjectKeyFromObject(pod), pod) != nil {
			_ = c.kubernetes.Create(ctx, pod)
		} else if pod.Status.Phase == corev1.PodRunning && !serves && !hangs {
			result := &corev1.ContainerStateTerminated{Message: "service=ok dns=ok peer=ok"}
			if bytes.Contains(machine.ActiveConfig(), []byte("clusterDNS")) {
				result.Message = "service=ok dns=failed peer=ok"
			}

			pod.Status.Phase = corev1.PodSucceeded
			pod.Status.ContainerStatuses = []corev1.ContainerStatus{{State: corev1.ContainerState{Terminated: result}}}
			_ = c.kubernetes.Status().Update(ctx, pod)
		}
	}

	go wait.UntilWithContext(c.t.Context(), func(ctx context.Context) {
		jobs := &batchv1.JobList{}
		_ = c.kubernetes.List(ctx, jobs)

		for i := range jobs.Items {
			run(ctx, &jobs.Items[i])
		}
	}, 250*time.Millisecond)

	return func() []string {
		c.mu.Lock()
		defer c.mu.Unlock()

		nodes := placed
		placed = nil

		return nodes
	}
}

func (c *cluster) noCanaryIsLeft() {
	c.t.Helper()

	for _, list := range []client.ObjectList{&batchv1.JobList{}, &corev1.PodList{}} {
		c.eventually(func(g Gomega) {
			g.Expect(c.kubernetes.List(c.Ctx, list, client.HasLabels{controlplanev1.CanaryPodLabel})).To(Succeed())
			g.Expect(list).To(HaveField("Items", BeEmpty()))
		})
	}
}

func TestCanaryPodStopsAnUpgradeAfterWhichVolumesDoNotAttach(t *testing.T) {
	c := parallel(t, shape{workers: 3})
	scheduled := c.runJobs(talos114)

	c.Expect(c.kubernetes.Create(c.Ctx, &storagev1.StorageClass{ObjectMeta: metav1.ObjectMeta{Name: "longhorn"}, Provisioner: longhorn.CSIDriver})).To(Succeed())

	for _, name := range c.workers {
		node := &storagev1.CSINode{ObjectMeta: metav1.ObjectMeta{Name: c.nodeName(name)}}
		node.Spec.Drivers = []storagev1.CSINodeDriver{{Name: longhorn.CSIDriver, NodeID: name}}
		c.Expect(c.kubernetes.Create(c.Ctx, node)).To(Succeed())
	}

	c.configure(func(spec *controlplanev1.NodeOperationsSpec) {
		spec.MaxUnavailableWorkers, spec.CanaryPod.TimeoutSeconds = new(intstr.FromString("100%")), 10
	})

	c.Step("the first node fails the canary", func() {
		c.upgradeWorkers()
		c.reports(controlplanev1.OperationFailedReason, "Machine w1", "cannot attach and write a volume of StorageClass longhorn")
		c.noCanaryIsLeft()
		c.Steady()
		c.Expect(c.changes()).To(ConsistOf("w1 Reboot"))
		c.Expect(scheduled()).To(ConsistOf("w1"))
	})

	c.Step("a fixed release reaches all nodes", func() {
		c.setTarget(nodeops.System{Version: "v1.14.2"}, c.workers...)
		c.upgraded("v1.14.2", c.workers...)
		c.noCanaryIsLeft()
		c.Expect(scheduled()).To(HaveLen(1))
	})
}

func TestCanaryPodTakesBackAChangeThatOnlyANewPodShows(t *testing.T) {
	c := parallel(t, shape{workers: 3, talos: talos114})

	c.Step("the canary cannot run", func() {
		c.Create(builder.Patch(scenario.Cluster, "first", builder.Sysctl("fs.aio-max-nr", "65537")))
		c.configured(ContainSubstring("65537"), c.all()...)
		c.upToDate()
		c.Expect(c.run("plan")).To(ContainSubstring("the canary pod could not run: the cluster has not elected a kube-scheduler"))
	})

	scheduled := c.runJobs("")

	c.Step("a harmless change is tested once in each pool", func() {
		c.Create(builder.Patch(scenario.Cluster, "second", builder.Sysctl("vm.max_map_count", "262145")))
		c.configured(ContainSubstring("262145"), c.all()...)
		c.upToDate()
		c.Expect(scheduled()).To(HaveExactElements(c.nodeName(c.controlPlanes[0]), "w1"))
	})

	c.Step("a wrong cluster DNS", func() {
		before := c.configs()

		c.changes()
		c.Create(c.patch("dns", "{kind: KubeletConfig, kubeletConfig: {clusterDNS: [10.96.0.53]}}").Role(bootstrapv1.MachineRoleWorker))
		c.takenBack(harmfulPatch{name: "dns", cause: "a new pod cannot resolve"}, before)
		c.Expect(c.changes()).To(HaveEach(HavePrefix("w1 ")))
		c.noCanaryIsLeft()
	})
}

func TestNextNodeWaitsForDrainedWorkloads(t *testing.T) {
	c := parallel(t, shape{workers: 2})
	set := &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: "db"}}
	available := func(replicas int32) {
		set.Status.AvailableReplicas = replicas
		c.Expect(c.kubernetes.Status().Update(c.Ctx, set)).To(Succeed())
	}

	c.Expect(c.kubernetes.Create(c.Ctx, set)).To(Succeed())
	available(1)

	pod := c.addPod("db-0", "w1")
	pod.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(set, appsv1.SchemeGroupVersion.WithKind("StatefulSet"))}
	c.Expect(c.kubernetes.Update(c.Ctx, pod)).To(Succeed())

	c.Node("w1").SetFaults(talossim.Faults{InstallHeld: true})
	c.upgradeWorkers()
	c.atStep("w1", nodeops.StepInstall)
	available(0)
	c.Node("w1").SetFaults(talossim.Faults{})

	c.reports(controlplanev1.PlanOperationRunningReason, "waiting up to 5m0s", "StatefulSet default/db")
	c.Expect(c.changes()).To(ConsistOf("w1 Reboot"))

	available(1)
	c.upgraded(talos114, c.workers...)
}
