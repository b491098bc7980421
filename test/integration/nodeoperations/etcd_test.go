// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"errors"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

func TestSnapshots(t *testing.T) {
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

func TestRestore(t *testing.T) {
	scenario.OnlyLong(t)

	c := parallel(t, shape{controlPlanes: 3, talos: talos114, full: true})
	file := filepath.Join(t.TempDir(), "snapshot")
	written := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: "proof"}, Data: map[string]string{"a": "b"}}

	c.Expect(c.kubernetes.Create(c.Ctx, written)).To(Succeed())
	c.Expect(c.run("etcd", "snapshot", file)).To(HavePrefix("Saved"))
	c.Expect(c.run("etcd", "restore", file)).To(ContainSubstring("is alive"))

	for _, name := range c.controlPlanes {
		c.Power(name, infrav1.PowerOff)
	}

	c.Expect(c.run("etcd", "restore", file)).To(ContainSubstring("delete all control-plane Machines first"))

	// As the manual describes.
	for _, name := range c.controlPlanes {
		c.Expect(c.Client.Delete(c.Ctx, c.machine(name))).To(Succeed())
	}

	c.eventually(func(g Gomega) {
		g.Expect(c.ControlPlane().Status.Plan.Reason).NotTo(Equal(controlplanev1.PlanUpToDateReason))
	})

	for _, name := range c.controlPlanes {
		c.edit(name, func(meta *metav1.ObjectMeta) {
			maps.DeleteFunc(meta.Annotations, func(key, _ string) bool { return strings.Contains(key, ".delete.hook.") })
			meta.Annotations[clusterv1.ExcludeNodeDrainingAnnotation], meta.Annotations[clusterv1.ExcludeWaitForNodeVolumeDetachAnnotation] = "", ""
		})
	}

	c.eventually(func(g Gomega) { g.Expect(c.ControlPlaneMachines()).To(BeEmpty()) })

	content, err := os.ReadFile(file)
	c.Expect(errors.Join(err, os.WriteFile(file+".cut", content[:len(content)-512], 0o600))).To(Succeed())
	c.Expect(c.run("etcd", "restore", file+".cut")).To(ContainSubstring("truncated or corrupt"))
	c.Expect(c.ControlPlane().Annotations).NotTo(HaveKey(controlplanev1.EtcdLostAnnotation))

	c.Expect(c.run("etcd", "restore", "--timeout=2m", file)).To(ContainSubstring("Restored etcd"))
	c.Settled(3)

	read := &corev1.ConfigMap{}
	c.Eventually(func() error { return c.kubernetes.Get(c.Ctx, client.ObjectKeyFromObject(written), read) }).Should(Succeed())
	c.Expect(read).To(Equal(written))
}
