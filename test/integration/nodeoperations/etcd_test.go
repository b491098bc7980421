// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/tier"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

func TestEtcdSnapshotsAreUploadedAndFailuresReported(t *testing.T) {
	c := parallel(t, shape{})
	directory := t.TempDir()
	stored := func() ([]string, error) {
		return filepath.Glob(filepath.Join(directory, c.Namespace, scenario.Cluster, "*"))
	}
	local := controlplanev1.EtcdSnapshotSpec{Mode: controlplanev1.SnapshotBeforeUpgrade, Schedule: "0 0 29 2 *", Retention: 1, Directory: directory}

	c.configure(func(spec *controlplanev1.NodeOperationsSpec) {
		spec.EtcdSnapshot, spec.AllowDowntime = local, new(true)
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
		c.setVersion(talos114)
		c.reports(controlplanev1.WaitingForSnapshotReason, "403 AccessDenied")
		c.Expect(c.installs(c.controlPlanes[0])).To(BeZero())
		c.Expect(stored()).To(ConsistOf(scheduled))
	})

	c.configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.EtcdSnapshot = local })
	c.upgraded(talos114, c.all()...)
	c.Expect(stored()).To(ConsistOf(Not(scheduled)))
	c.Expect(c.ControlPlane().Status.EtcdSnapshot.Failure).To(BeEmpty())
}

func TestEtcdIsRestoredAfterLosingAllNodes(t *testing.T) {
	tier.OnlyReal(t)

	c := parallel(t, shape{controlPlanes: 3, talos: talos114, full: true})
	file := filepath.Join(t.TempDir(), "snapshot")
	written := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: "proof"}, Data: map[string]string{"a": "b"}}

	c.Expect(c.kubernetes.Create(c.Ctx, written)).To(Succeed())
	c.Expect(c.run("etcd", "snapshot", file)).To(HavePrefix("Saved"))

	for _, name := range c.controlPlanes {
		c.Power(name, infrav1.PowerOff)
	}

	_, confirmation, _ := strings.Cut(c.run("etcd", "restore", file), "--confirm=")
	c.Expect(c.run("etcd", "restore", "--timeout=3m", "--confirm", strings.TrimSpace(confirmation), file)).To(ContainSubstring("Restored etcd"))
	c.Settled(3)

	read := &corev1.ConfigMap{}
	c.Eventually(func() error { return c.kubernetes.Get(c.Ctx, client.ObjectKeyFromObject(written), read) }).Should(Succeed())
	c.Expect(read).To(Equal(written))
}

func TestEtcdRestoreFindsAtRiskLonghornVolumesLiveOrInTheSnapshot(t *testing.T) {
	tier.OnlyReal(t)

	c := newCluster(t, shape{controlPlanes: 1, workers: 1, talos: talos114, full: true})
	file, sim := filepath.Join(t.TempDir(), "snapshot"), c.installLonghorn()

	c.addVolume(sim, "on-control-plane", "w1", c.controlPlanes[0])
	c.addVolume(sim, "on-worker", "w1", "w1")
	c.Expect(c.run("etcd", "snapshot", file)).To(HavePrefix("Saved"))
	c.addVolume(sim, "later", "w1", "w1")
	c.Expect(c.run("etcd", "restore", file)).To(ContainSubstring("still on a worker: later, on-control-plane;"))

	c.Power(c.controlPlanes[0], infrav1.PowerOff)
	c.Expect(c.run("etcd", "restore", file)).To(ContainSubstring("still on a worker: on-control-plane;"))
	c.Expect(c.run("etcd", "restore", file, "--accept-volume-loss")).To(ContainSubstring("--confirm="))
}
