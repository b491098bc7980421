// SPDX-License-Identifier: Apache-2.0

package talosconfig_test

import (
	"bytes"
	"fmt"
	"sync"
	"text/template"

	. "github.com/onsi/gomega"
	machinerysecrets "github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// clusterYAML is the manifest of Cluster "c". Its infrastructure cluster is listed first, because Cluster API waits 30
// seconds before looking again for one that is missing.
const clusterYAML = `
apiVersion: infrastructure.cluster.x-k8s.io/v1beta2
kind: GenericInfrastructureCluster
metadata: {name: c}
---
apiVersion: cluster.x-k8s.io/v1beta2
kind: Cluster
metadata: {name: c, labels: {site: lab}}
spec:
  clusterNetwork:
    pods: {cidrBlocks: [10.244.0.0/16]}
    services: {cidrBlocks: [10.96.0.0/12]}
    serviceDomain: cluster.local
  controlPlaneEndpoint: {host: c.example.com, port: 6443}
  infrastructureRef: {apiGroup: infrastructure.cluster.x-k8s.io, kind: GenericInfrastructureCluster, name: c}
`

// cluster creates the Cluster with provisioned infrastructure.
func (w *world) cluster() {
	w.t.Helper()
	w.create(clusterYAML)
	w.provision()
}

// provision marks the cluster's infrastructure as provisioned, as the infrastructure provider would.
func (w *world) provision() {
	w.t.Helper()

	infrastructure := &unstructured.Unstructured{}
	infrastructure.SetAPIVersion("infrastructure.cluster.x-k8s.io/v1beta2")
	infrastructure.SetKind("GenericInfrastructureCluster")
	w.changeStatus(infrastructure, "c", func() {
		w.Expect(unstructured.SetNestedField(infrastructure.Object, true, "status", "initialization", "provisioned")).To(Succeed())
	})
}

const clusterConfigYAML = `
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosClusterConfig
metadata: {name: c}
spec:
  clusterName: c
  talos: {version: v1.14.1}
`

const machineYAML = `
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfig
metadata: {name: "{{.Name}}"}
spec:
  hostname: {source: MachineName}
  {{.Spec}}
---
apiVersion: infrastructure.cluster.x-k8s.io/v1beta2
kind: GenericInfrastructureMachine
metadata: {name: "{{.Name}}"}
---
apiVersion: cluster.x-k8s.io/v1beta2
kind: Machine
metadata:
  name: "{{.Name}}"
  labels: {cluster.x-k8s.io/cluster-name: c, {{.Labels}}}
spec:
  clusterName: c
  version: v1.36.1
  bootstrap:
    configRef: {apiGroup: bootstrap.ichor.maesh.dev, kind: TalosConfig, name: "{{.Name}}"}
  infrastructureRef: {apiGroup: infrastructure.cluster.x-k8s.io, kind: GenericInfrastructureMachine, name: "{{.Name}}"}
`

var machineTemplate = template.Must(template.New("machine").Parse(machineYAML))

// machine creates a Machine with its TalosConfig. labels is the content of a YAML flow mapping; spec is added to the
// TalosConfig's spec.
func (w *world) machine(name, labels, spec string) {
	w.t.Helper()

	var text bytes.Buffer
	w.Expect(machineTemplate.Execute(&text, struct{ Name, Labels, Spec string }{name, labels, spec})).To(Succeed())
	w.create(text.String())
}

// bareMachine returns the manifest of a Machine without the objects that it references.
func bareMachine(name string) string {
	return fmt.Sprintf(`
apiVersion: cluster.x-k8s.io/v1beta2
kind: Machine
metadata: {name: %[1]s, labels: {cluster.x-k8s.io/cluster-name: c}}
spec:
  clusterName: c
  version: v1.36.1
  infrastructureRef: {apiGroup: infrastructure.cluster.x-k8s.io, kind: GenericInfrastructureMachine, name: %[1]s}
  bootstrap:
    configRef: {apiGroup: bootstrap.ichor.maesh.dev, kind: TalosConfig, name: %[1]s}
`, name)
}

// machineWithData is bareMachine for a Machine that already names its bootstrap data Secret.
func machineWithData(name, secret string) string {
	return bareMachine(name) + "    dataSecretName: " + secret + "\n"
}

// ownedConfig creates a TalosConfig with the owner reference and label that Cluster API would set later. It first reads
// the owning object, which has the same name as the TalosConfig, into owner.
func (w *world) ownedConfig(name, kind string, owner client.Object) {
	w.t.Helper()
	w.get(owner, name)

	config := &bootstrapv1.TalosConfig{}
	w.named(config, name)
	config.Labels = map[string]string{clusterv1.ClusterNameLabel: "c"}
	config.OwnerReferences = []metav1.OwnerReference{{
		APIVersion: clusterv1.GroupVersion.String(), Kind: kind, Name: name, UID: owner.GetUID(), Controller: new(true),
	}}
	w.Expect(admin.Create(w.t.Context(), config)).To(Succeed())
}

// forCluster returns a TalosConfig that Cluster API has not yet given an owner.
func forCluster(namespace, cluster string) *bootstrapv1.TalosConfig {
	return &bootstrapv1.TalosConfig{ObjectMeta: metav1.ObjectMeta{
		Namespace: namespace, Name: cluster + "-1", Labels: map[string]string{clusterv1.ClusterNameLabel: cluster},
	}}
}

// Labels of the two machine roles.
const (
	worker       = `role: worker`
	controlPlane = `cluster.x-k8s.io/control-plane: ""`
)

// sharedBundle is a secrets bundle whose keys take a millisecond to generate. All tests that do not cover bundle
// generation share it.
var sharedBundle = sync.OnceValues(newBundle)

func newBundle() (*secrets.Bundle, error) {
	return secrets.New(machinerysecrets.NewClock(), version.Newest(), secrets.WithECDSAServiceAccountKey())
}

// otherBundle returns the secrets bundle of another cluster.
func (w *world) otherBundle() *secrets.Bundle {
	w.t.Helper()

	bundle, err := newBundle()
	w.Expect(err).NotTo(HaveOccurred())

	return bundle
}

// bundle creates the cluster's bundle, as another Talos provider would have: without a label, an owner or a contract.
func (w *world) bundle() {
	w.t.Helper()

	bundle, err := sharedBundle()
	w.Expect(err).NotTo(HaveOccurred())
	w.secret(secrets.BundleName("c"), map[string]string{secrets.BundleKey: encode(w, bundle)})
}

func encode(w *world, bundle *secrets.Bundle) string {
	data, err := secrets.Encode(bundle)
	w.Expect(err).NotTo(HaveOccurred())

	return string(data)
}

// secret creates a Secret as a user would.
func (w *world) secret(name string, values map[string]string) {
	w.t.Helper()
	w.Expect(admin.Create(w.t.Context(), &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: name}, StringData: values,
	})).To(Succeed())
}
