// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kubernetesfake "k8s.io/client-go/kubernetes/fake"
	podsecurity "k8s.io/pod-security-admission/api"
	"k8s.io/pod-security-admission/policy"

	"github.com/maesh-dev/ichor/internal/adapter/longhornapi"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

func newCanaryRun() CanaryRun {
	return CanaryRun{Client: kubernetesfake.NewClientset(), Name: "run", Namespace: "ops", Image: "busybox", Node: "w1", Timeout: time.Minute}
}

func (r CanaryRun) jobs(t *testing.T) []batchv1.Job {
	t.Helper()

	list, err := r.Client.BatchV1().Jobs("").List(t.Context(), metav1.ListOptions{})
	NewWithT(t).Expect(err).NotTo(HaveOccurred())

	return list.Items
}

// addPod creates the Pod of one of the run's Jobs.
func (r CanaryRun) addPod(t *testing.T, role, node string, status corev1.PodStatus) {
	t.Helper()

	g := NewWithT(t)
	job, err := r.Client.BatchV1().Jobs(r.Namespace).Get(t.Context(), r.jobName(role), metav1.GetOptions{})
	g.Expect(err).NotTo(HaveOccurred())

	pod := &corev1.Pod{ObjectMeta: job.Spec.Template.ObjectMeta, Spec: job.Spec.Template.Spec, Status: status}
	pod.Name = job.Name + "-x"
	pod.Spec.NodeName = node
	g.Expect(r.Client.CoreV1().Pods(r.Namespace).Create(t.Context(), pod, metav1.CreateOptions{})).Error().NotTo(HaveOccurred())
}

// A canary run tests a changed node with three Jobs: a peer on another node, a probe that connects to it, and a volume
// test. All must meet the restricted Pod Security level and clean up after themselves.
func TestCanaryJobsAreRestrictedAndExpire(t *testing.T) {
	g := NewWithT(t)
	ctx := t.Context()
	run := newCanaryRun()
	run.StorageClass = "longhorn"

	// The run is incomplete until the peer on w2 has an address, which the probe needs.
	g.Expect(run.Start(ctx, "w2")).To(Succeed())
	g.Expect(run.Observe(ctx)).To(And(HaveField("Exists", true), HaveField("AwaitsPeerPod", true)))

	run.addPod(t, rolePeer, "w2", corev1.PodStatus{Phase: corev1.PodRunning, PodIP: "fd00::2"})
	g.Expect(run.Start(ctx, "w2")).To(Succeed())
	g.Expect(run.Observe(ctx)).To(And(HaveField("AwaitsPeerPod", false), HaveField("Done", false)))
	g.Expect(run.jobs(t)).To(HaveLen(3))

	evaluator, err := policy.NewEvaluator(policy.DefaultChecks(), nil)
	g.Expect(err).NotTo(HaveOccurred())

	for _, job := range run.jobs(t) {
		pod := &job.Spec.Template
		restricted := podsecurity.LevelVersion{Level: podsecurity.LevelRestricted, Version: podsecurity.LatestVersion()}

		g.Expect(evaluator.EvaluatePod(restricted, &pod.ObjectMeta, &pod.Spec)).To(HaveEach(HaveField("Allowed", true)), job.Name)
		g.Expect(job.Spec.ActiveDeadlineSeconds).To(HaveValue(BeEquivalentTo(120)))
		g.Expect(job.Spec.TTLSecondsAfterFinished).NotTo(BeNil())
		g.Expect(pod.Spec.NodeName != "").To(Equal(job.Name == "run-peer"), "the scheduler places the pods on the changed node")

		if job.Name == "run-probe" {
			g.Expect(pod.Spec.Containers[0].Env).To(ContainElement(corev1.EnvVar{Name: "PEER", Value: "[fd00::2]:8080"}))
		}
	}

	// Stop deletes the Jobs, and a volume that outlives them is reported.
	volume := &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: "pv"}}
	volume.Spec.ClaimRef = &corev1.ObjectReference{Name: "run-volume-x-data"}
	g.Expect(run.Client.CoreV1().PersistentVolumes().Create(ctx, volume, metav1.CreateOptions{})).Error().NotTo(HaveOccurred())

	g.Expect(run.Stop(ctx)).To(Succeed())
	g.Expect(run.jobs(t)).To(BeEmpty())
	g.Expect(run.Observe(ctx)).To(And(HaveField("Exists", false), HaveField("VolumeProblem", HaveSuffix("PersistentVolume pv"))))
}

// Each case gives the canary pod a node and a status. The fields done and want are whether the run has ended, and its
// checks in order. check(name, "") expects a check to pass; otherwise the second argument matches its problem.
func TestCanaryReportsWhatItsPodHasFound(t *testing.T) {
	container := func(phase corev1.PodPhase, state corev1.ContainerState) corev1.PodStatus {
		return corev1.PodStatus{Phase: phase, ContainerStatuses: []corev1.ContainerStatus{{Image: "busybox", State: state}}}
	}
	denied := `failed to resolve reference "busybox": unexpected status from HEAD request to https://mirror.example.com/v2/?token=secret: 401 Unauthorized`
	waiting := func(reason string) corev1.PodStatus {
		return container(corev1.PodPending, corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason, Message: denied}})
	}
	check := func(name, problem string) OmegaMatcher {
		if problem == "" {
			return Equal(nodeops.CanaryCheck{Name: name})
		}

		return And(HaveField("Name", name), HaveField("Problem", MatchRegexp(problem)))
	}
	placed := check("placement", "")
	full := corev1.PodCondition{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Message: "0/2 nodes are available: 1 Too many pods. preemption: no"}

	for name, test := range map[string]struct {
		node   string
		status corev1.PodStatus
		done   bool
		want   []any
	}{
		"no scheduler": {"", corev1.PodStatus{}, false, []any{check("placement", "has not scheduled it"), check("start", "has not scheduled it")}},
		"a full node":  {"", corev1.PodStatus{Conditions: []corev1.PodCondition{full}}, false, []any{placed, check("start", "1 Too many pods$")}},
		"no network":   {"w1", waiting("ContainerCreating"), false, []any{placed, check("start", "ContainerCreating; check the events of Pod ops/run-probe-x")}},
		"no image":     {"w1", waiting("ErrImagePull"), true, []any{placed, check("start", "cannot pull busybox: 401 Unauthorized; .*canaryPod.image")}},
		"not admitted": {"w1", corev1.PodStatus{Phase: corev1.PodFailed, Reason: "OutOfpods"}, true, []any{placed, check("start", "OutOfpods")}},
		"no DNS server": {
			"w1", container(corev1.PodSucceeded, corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{Message: "service=ok\ndns=failed\nupstream=failed\n"}}),
			true,
			[]any{placed, check("start", ""), check("service", ""), check("dns", "cannot resolve"), check("upstream", "outside the cluster"), check("log", "")},
		},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			run := newCanaryRun()

			g.Expect(run.Start(t.Context(), "")).To(Succeed())
			run.addPod(t, roleMain, test.node, test.status)
			g.Expect(run.Observe(t.Context())).To(And(HaveField("Done", test.done), HaveField("Checks", HaveExactElements(test.want...))))
		})
	}
}

// The canary tests a volume only if the node has the CSI driver of the StorageClass; otherwise the class is empty. The
// last argument is the configured class, and Longhorn's is the default. A class that retains volumes is an error,
// because each run would leave one behind.
func TestCanaryVolumeNeedsADriverOnTheNodeAndAClassThatDeletesIt(t *testing.T) {
	g := NewWithT(t)
	ctx := t.Context()
	class := func(name, driver string, reclaim corev1.PersistentVolumeReclaimPolicy) *storagev1.StorageClass {
		return &storagev1.StorageClass{ObjectMeta: metav1.ObjectMeta{Name: name}, Provisioner: driver, ReclaimPolicy: &reclaim}
	}
	c := kubernetesfake.NewClientset(
		class("keep", longhornapi.CSIDriver, "Retain"), class("longhorn", longhornapi.CSIDriver, "Delete"), class("longhorn-static", longhornapi.CSIDriver, "Delete"),
		class("ceph", "rbd", "Delete"), class("nfs", "nfs", "Delete"),
		&storagev1.CSINode{ObjectMeta: metav1.ObjectMeta{Name: "w1"}, Spec: storagev1.CSINodeSpec{Drivers: []storagev1.CSINodeDriver{{Name: longhornapi.CSIDriver}, {Name: "rbd"}}}},
	)

	g.Expect(CanaryStorageClass(ctx, c, "w1", "")).To(Equal("longhorn"))
	g.Expect(CanaryStorageClass(ctx, c, "w1", "ceph")).To(Equal("ceph"))
	g.Expect(CanaryStorageClass(ctx, c, "w1", "nfs")).To(BeEmpty())
	g.Expect(CanaryStorageClass(ctx, c, "cp1", "")).To(BeEmpty())
	g.Expect(CanaryStorageClass(ctx, c, "w1", "keep")).Error().To(MatchError(ContainSubstring("canaryPod.storageClassName")))
}

// The canary's script runs with a fake nslookup that resolves cluster names and fails for outside ones. NXDOMAIN shows
// that an upstream DNS server responded, so the upstream check passes. SERVFAIL must fail it.
func TestCanaryScriptNoticesThatOnlyClusterNamesResolve(t *testing.T) {
	for response, want := range map[string]string{"NXDOMAIN": "ok", "SERVFAIL": "failed"} {
		g := NewWithT(t)
		dir := t.TempDir()
		results := filepath.Join(dir, "results")

		for name, body := range map[string]string{
			"nc":       "true",
			"nslookup": `case $1 in kubernetes.default.*) ;; *) echo "** server can't find $1: ` + response + `"; exit 1 ;; esac`,
		} {
			g.Expect(os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+body), 0o700)).To(Succeed())
		}

		script := exec.CommandContext(t.Context(), "sh", "-c", checkScript)
		script.Env = []string{"PATH=" + dir + ":" + os.Getenv("PATH"), "RESULTS=" + results}

		g.Expect(script.Run()).To(Succeed())
		g.Expect(os.ReadFile(results)).To(BeEquivalentTo("service=ok\ndns=ok\nupstream=" + want + "\n"))
	}
}

// A pending canary pod is explained by its latest event. The sandbox ID, the RPC prefix and the URL, which may hold a
// token, must be removed from the message.
func TestCanaryReportsWhyItsSandboxFails(t *testing.T) {
	g := NewWithT(t)
	run := newCanaryRun()
	g.Expect(run.Start(t.Context(), "")).To(Succeed())
	run.addPod(t, roleMain, "w1", corev1.PodStatus{})

	for i, message := range []string{
		"an earlier problem",
		`Failed to create pod sandbox: rpc error: code = Unknown desc = failed to setup network for sandbox "` + strings.Repeat("a1", 32) +
			`": Get "https://cni.example.com/?token=secret": no route to host`,
	} {
		event := &corev1.Event{ObjectMeta: metav1.ObjectMeta{Name: message[:1]}, Message: message, LastTimestamp: metav1.Unix(int64(i), 0)}
		g.Expect(run.Client.CoreV1().Events(run.Namespace).Create(t.Context(), event, metav1.CreateOptions{})).Error().NotTo(HaveOccurred())
	}

	g.Expect(run.Observe(t.Context())).To(HaveField("Checks", ContainElement(HaveField("Problem",
		HaveSuffix("it is Pending: Failed to create pod sandbox: failed to setup network for sandbox: Get: no route to host")))))
}
