// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/storagetest"
	"github.com/maesh-dev/ichor/test/framework/tier"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// A Talos upgrade must not start until its etcd snapshot is stored, which then replaces the scheduled one (retention
// 1). New machines still boot the older Talos (bootVersion). Such a worker is upgraded after it joins, while no such
// control-plane Machine is created, because its etcd would be too old.
func TestTalosUpgradeWaitsForASnapshotAndReachesMachinesThatBootAnOlderTalos(t *testing.T) {
	c := parallel(t, shape{})
	directory := t.TempDir()
	stored := func() ([]string, error) {
		return filepath.Glob(filepath.Join(directory, c.Namespace, scenario.Cluster, "*"))
	}
	local := controlplanev1.EtcdSnapshotSpec{Mode: controlplanev1.SnapshotBeforeUpgrade, Schedule: "0 0 29 2 *", Retention: 1, Directory: directory}

	c.configure(func(spec *controlplanev1.NodeOperationsSpec) {
		spec.EtcdSnapshot = local
		spec.AllowDowntime = new(true)
	})
	c.Eventually(c.ControlPlane).Should(HaveField("Status.EtcdSnapshot.Name", Not(BeEmpty())))
	scheduled := HaveSuffix(c.ControlPlane().Status.EtcdSnapshot.Name)

	c.Step("the upload fails", func() {
		const key = "Vt7pQ2mZ9xL4bN8cR1sK"

		bucket := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, "<Error><Code>AccessDenied</Code><Message>"+key+"</Message></Error>", http.StatusForbidden)
		}))
		t.Cleanup(bucket.Close)

		c.Create(builder.These{&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "s3"}, StringData: map[string]string{"accessKeyID": key, "secretAccessKey": key}}})
		c.configure(func(spec *controlplanev1.NodeOperationsSpec) {
			spec.EtcdSnapshot.Directory = ""
			spec.EtcdSnapshot.S3 = controlplanev1.S3Target{Endpoint: bucket.URL, Bucket: "backups", CredentialsSecretRef: &corev1.LocalObjectReference{Name: "s3"}}
		})
		c.setConfig(func(spec *bootstrapv1.TalosClusterConfigSpec) {
			spec.Talos.Version = talos114
			spec.Talos.BootVersion = talos113
		})
		c.reports(controlplanev1.WaitingForSnapshotReason, "403 AccessDenied")
		c.Expect(c.installs(c.controlPlanes[0])).To(BeZero())
		c.Expect(stored()).To(ConsistOf(scheduled))
	})

	c.configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.EtcdSnapshot = local })
	c.upgraded(talos114, c.all()...)
	c.Expect(stored()).To(ConsistOf(Not(scheduled)))
	c.Expect(c.ControlPlane().Status.EtcdSnapshot.Failure).To(BeEmpty())

	c.Step("a worker that boots the older Talos is upgraded", func() {
		c.Create(worker("w1").On(builder.Sim{MachineSpec: infrav1.SimMachineSpec{Image: "ghcr.io/siderolabs/installer:" + talos113}}))
		c.Machines(2)
		c.workers = []string{"w1"}
		c.upgraded(talos114, "w1")
		c.Eventually(c.ControlPlane).Should(HaveField("Status.Nodes", controlplanev1.NodesStatus{TalosVersion: talos114, Progress: "2/2"}))
		c.Steady()
	})
	c.Step("a control-plane Machine could not join etcd", func() {
		tcp := &controlplanev1.TalosControlPlane{}
		c.Patch(tcp, "cp", func() { tcp.Spec.Replicas = new(int32(3)) })
		c.Plans(controlplanev1.PlanWaitingForTemplateReason, "bootVersion v1.13.9 has etcd 3.6", "use a newer boot image")
		c.Expect(c.ControlPlaneMachines()).To(HaveLen(1))
	})
}

// A restore replaces the control-plane Machines, and so loses the volumes that only they store. The command must name
// those volumes and refuse, whether it reads them from the live cluster or from the snapshot. With --accept-volume-loss
// and a confirmation, it must restore the ConfigMap "proof".
func TestEtcdIsRestoredAfterLosingAllNodesOnceTheLossOfVolumesIsAccepted(t *testing.T) {
	tier.OnlyReal(t)

	c := newCluster(t, shape{controlPlanes: tier.Pick(1, 3), workers: 1, talos: talos114, full: true})
	file := filepath.Join(t.TempDir(), "snapshot")
	sim := c.installLonghorn()
	written := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: "proof"}, Data: map[string]string{"a": "b"}}

	c.Expect(c.kubernetes.Create(c.Ctx, written)).To(Succeed())
	c.addVolume(sim, "on-control-plane", "w1", c.controlPlanes[0])
	c.addVolume(sim, "on-worker", "w1", "w1")

	local, claim := storagetest.LocalVolume("local", c.controlPlanes[0])
	c.Expect(errors.Join(c.kubernetes.Create(c.Ctx, local), c.kubernetes.Create(c.Ctx, claim))).To(Succeed())
	c.Expect(c.run("etcd", "snapshot", file)).To(HavePrefix("Saved"))

	c.Step("volumes at risk are found live, or else in the snapshot", func() {
		c.addVolume(sim, "later", "w1", "w1")
		c.Expect(c.run("etcd", "restore", file)).To(MatchRegexp("(?s)still on a worker: later, on-control-plane;.*may store claim default/local;"))

		// The test causes a total outage, and a restore bootstraps etcd again.
		c.Watch.Pause(invariants.Quorum)
		c.Watch.Pause(invariants.Disturbances)
		c.Watch.Pause(invariants.Bootstrap)

		for _, name := range c.controlPlanes {
			c.Power(name, infrav1.PowerOff)
		}

		c.Expect(c.run("etcd", "restore", file)).To(MatchRegexp("(?s)still on a worker: on-control-plane;.*may store claim default/local;"))
	})

	_, confirmation, _ := strings.Cut(c.run("etcd", "restore", file, "--accept-volume-loss"), "--confirm=")
	c.Expect(c.run("etcd", "restore", file, "--accept-volume-loss", "--timeout=3m", "--confirm", strings.TrimSpace(confirmation))).
		To(ContainSubstring("Restored etcd"))
	c.Settled(len(c.controlPlanes))

	read := &corev1.ConfigMap{}
	c.Eventually(func() error { return c.kubernetes.Get(c.Ctx, client.ObjectKeyFromObject(written), read) }).Should(Succeed())
	c.Expect(read).To(Equal(written))
}
