// SPDX-License-Identifier: Apache-2.0

package harness_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/test/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/management"
	"github.com/maesh-dev/ichor/test/framework/harness"
)

const (
	namespace   = "default"
	waitTimeout = time.Minute
	interval    = 100 * time.Millisecond
)

func TestManagementClusterStartsServesAndStops(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "management")
	mc := harness.ForTest(t, harness.Options{Dir: dir, CAPICore: true})

	t.Run("users have their own permissions", func(t *testing.T) { testUsers(t, mc) })
	t.Run("namespaces", func(t *testing.T) { testNamespace(t, mc) })
	t.Run("core webhooks", func(t *testing.T) { testCoreWebhooks(t, mc) })
	t.Run("manifests", func(t *testing.T) { testManifests(t, mc) })

	// This subtest runs last, because it stops the cluster.
	t.Run("stop leaves nothing behind", func(t *testing.T) {
		g := NewWithT(t)
		g.Expect(processesOf(dir)).To(ConsistOf("etcd", "kube-apiserver", "kube-controller-manager", HavePrefix("capi-core-manager")))
		g.Expect(mc.Stop()).To(Succeed())
		g.Expect(mc.Stop()).To(Succeed(), "a second stop")
		g.Expect(processesOf(dir)).To(BeEmpty())
		g.Expect(dir).To(BeADirectory(), "a directory that the caller named stays")
	})
}

func TestManagementClusterDoesNotStartInANonEmptyDirectory(t *testing.T) {
	g := NewWithT(t)
	dir := t.TempDir()
	g.Expect(os.WriteFile(filepath.Join(dir, "precious"), nil, 0o600)).To(Succeed())

	_, err := harness.StartManagementCluster(t.Context(), harness.Options{Dir: dir})

	g.Expect(err).To(MatchError(ContainSubstring("is not empty")))
	g.Expect(filepath.Join(dir, "precious")).To(BeAnExistingFile())
}

func testUsers(t *testing.T, mc *harness.ManagementCluster) {
	g := NewWithT(t)
	ctx := t.Context()
	config, err := mc.UserConfig("reader", "readers")
	g.Expect(err).NotTo(HaveOccurred())
	reader, err := client.New(config, client.Options{Scheme: management.NewScheme()})
	g.Expect(err).NotTo(HaveOccurred())

	g.Expect(apierrors.IsForbidden(reader.List(ctx, &corev1.SecretList{}))).To(BeTrue())

	role := &rbacv1.ClusterRole{
		ObjectMeta: metav1.ObjectMeta{Name: "readers"},
		Rules:      []rbacv1.PolicyRule{{APIGroups: []string{""}, Resources: []string{"secrets"}, Verbs: []string{"list"}}},
	}
	binding := &rbacv1.ClusterRoleBinding{
		ObjectMeta: metav1.ObjectMeta{Name: "readers"},
		RoleRef:    rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: "readers"},
		Subjects:   []rbacv1.Subject{{APIGroup: rbacv1.GroupName, Kind: "Group", Name: "readers"}},
	}
	g.Expect(mc.Client().Create(ctx, role)).To(Succeed())
	g.Expect(mc.Client().Create(ctx, binding)).To(Succeed())
	g.Eventually(func() error { return reader.List(ctx, &corev1.SecretList{}) }, waitTimeout, interval).Should(Succeed())
}

func testNamespace(t *testing.T, mc *harness.ManagementCluster) {
	g := NewWithT(t)
	ctx := t.Context()
	c := mc.Client()
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "short-lived"}}
	g.Expect(c.Create(ctx, ns)).To(Succeed())
	account := &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: ns.Name, Name: "default"}}
	g.Eventually(func() error { return c.Get(ctx, client.ObjectKeyFromObject(account), account) }, waitTimeout, interval).
		Should(Succeed(), "the service account controller makes the account")

	g.Expect(c.Delete(ctx, ns)).To(Succeed())

	g.Eventually(func() error { return c.Get(ctx, client.ObjectKeyFromObject(ns), ns) }, waitTimeout, interval).Should(Satisfy(apierrors.IsNotFound))
}

func testCoreWebhooks(t *testing.T, mc *harness.ManagementCluster) {
	g := NewWithT(t)
	ctx := t.Context()
	c := mc.Client()
	defaulted := machine("defaulted", "webhooks")
	defaulted.Spec.Version = "1.36.3"
	g.Expect(c.Create(ctx, defaulted)).To(Succeed())
	g.Expect(defaulted.Spec.Version).To(Equal("v1.36.3"), "the mutating webhook adds the v")
	g.Expect(defaulted.Labels).To(HaveKeyWithValue(clusterv1.ClusterNameLabel, "webhooks"))

	invalid := machine("invalid", "webhooks")
	invalid.Spec.Version = "v1.x"
	err := c.Create(ctx, invalid)
	g.Expect(apierrors.IsInvalid(err) || apierrors.IsForbidden(err)).To(BeTrue(), "got: %v", err)
	g.Expect(err).To(MatchError(And(
		ContainSubstring("validation.machine.cluster.x-k8s.io"), ContainSubstring("spec.version"))))

	g.Expect(c.Delete(ctx, defaulted)).To(Succeed())
}

func testManifests(t *testing.T, mc *harness.ManagementCluster) {
	g := NewWithT(t)
	ctx := t.Context()
	dir := t.TempDir()
	good, bad := filepath.Join(dir, "good.yaml"), filepath.Join(dir, "bad.yaml")
	g.Expect(os.WriteFile(good, []byte(`# a comment alone
---
apiVersion: v1
kind: ConfigMap
metadata: {name: from-file, namespace: default}
data: {a: b}
---
`), 0o600)).To(Succeed())
	g.Expect(os.WriteFile(bad, []byte("apiVersion: v1\nkind: ConfigMap\nmetadata: {name: Bad_Name, namespace: default}\n"),
		0o600)).To(Succeed())

	g.Expect(mc.ApplyFiles(ctx, good)).To(Succeed())
	g.Expect(mc.ApplyFiles(ctx, good)).To(Succeed(), "applying again")
	applied := &corev1.ConfigMap{}
	g.Expect(mc.Client().Get(ctx, client.ObjectKey{Namespace: "default", Name: "from-file"}, applied)).To(Succeed())
	g.Expect(applied.Data).To(Equal(map[string]string{"a": "b"}))

	g.Expect(mc.ApplyFiles(ctx, bad)).To(MatchError(And(
		ContainSubstring(bad), ContainSubstring("ConfigMap default/Bad_Name"))))
}

func machine(name, cluster string) *clusterv1.Machine {
	return &clusterv1.Machine{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name},
		Spec: clusterv1.MachineSpec{
			ClusterName: cluster,
			Version:     "v1.36.3",
			Bootstrap:   clusterv1.Bootstrap{DataSecretName: new(name)},
			InfrastructureRef: clusterv1.ContractVersionedObjectReference{
				APIGroup: builder.InfrastructureGroupVersion.Group,
				Kind:     builder.GenericInfrastructureMachineKind,
				Name:     name,
			},
		},
	}
}

// processesOf names the local processes that have dir in their arguments.
func processesOf(dir string) ([]string, error) {
	files, err := filepath.Glob("/proc/[0-9]*/cmdline")
	if err != nil {
		return nil, err
	}
	if len(files) == 0 {
		return nil, errors.New("no process information under /proc")
	}
	var names []string
	for _, file := range files {
		content, err := os.ReadFile(file)
		if err != nil {
			continue // The process has exited.
		}
		arguments := strings.Split(string(content), "\x00")
		if strings.Contains(strings.Join(arguments[1:], "\x00"), dir) {
			names = append(names, filepath.Base(arguments[0]))
		}
	}
	return names, nil
}
