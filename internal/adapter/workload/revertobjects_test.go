// SPDX-License-Identifier: Apache-2.0

//go:build integration

package workload_test

import (
	"fmt"
	"time"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/gen/xslices"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// controllerOf returns a workload whose pods have its name as the label app. pod has further fields of their spec.
func controllerOf(kind, namespace, name, pod string) string {
	return fmt.Sprintf("{apiVersion: apps/v1, kind: %s, metadata: {namespace: %s, name: %[3]s}, spec: {selector: {matchLabels: {app: %[3]s}}, "+
		"template: {metadata: {labels: {app: %[3]s}}, spec: {containers: [{name: c, image: good}], %s}}}}", kind, namespace, name, pod)
}

func networkPolicy(metadata string) string {
	return "{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {" + metadata + "}, spec: {podSelector: {}, policyTypes: [Ingress]}}"
}

// addManifest applies the objects of a new manifest, as a sync does.
func (m manifestCluster) addManifest(texts ...string) workload.UndoneChange {
	objects := m.objects(texts...)
	began := time.Now()

	overwritten, err := workload.FindOverwritten(m.t.Context(), m.client, objects, nil, began)
	m.Expect(err).NotTo(HaveOccurred())
	m.Expect(workload.ApplyExtraManifests(m.t.Context(), m.client, objects)).To(BeEmpty())

	for i := range overwritten {
		overwritten[i].Time = began
	}

	return workload.UndoneChange{Objects: workload.ObjectRefs(objects), Began: began, Overwritten: overwritten}
}

func (m manifestCluster) takeBack(change workload.UndoneChange) nodeops.RevertedObjects {
	result, err := workload.RevertObjects(m.t.Context(), m.client, change)
	m.Expect(err).NotTo(HaveOccurred())

	return result
}

func namesOf(objects []nodeops.ObjectRef) []string {
	return xslices.Map(objects, func(ref nodeops.ObjectRef) string { return ref.Name })
}

func (m manifestCluster) removesOnlyWhatIsSafe() {
	change := m.addManifest(
		controllerOf("DaemonSet", "default", "agent", ""),
		networkPolicy("name: deny-all"),

		"{apiVersion: v1, kind: Namespace, metadata: {name: shop}}",
		networkPolicy("namespace: shop, name: protects-what-stays"),
		controllerOf("StatefulSet", "shop", "may-own-claims", ""),
		controllerOf("DaemonSet", "shop", "uses-a-claim", "volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]"),
		controllerOf("DaemonSet", "shop", "csi-driver", "volumes: [{name: v, hostPath: {path: /var/lib/kubelet/plugins_registry}}]"),
		controllerOf("DaemonSet", "shop", "serves-a-webhook", ""),
		"{apiVersion: v1, kind: Service, metadata: {namespace: shop, name: hook}, spec: {selector: {app: serves-a-webhook}, ports: [{port: 443}]}}",
		networkPolicy("namespace: kube-public, name: has-a-finalizer, finalizers: [example.com/prune]"),
		controllerOf("Deployment", "shop", "may-run-that-finalizer", ""),
		configMap("holds-data", "", "a: b"),
	)
	m.createAs("operator", "{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, metadata: {name: hook}, webhooks: "+
		"[{name: hook.example.com, sideEffects: None, admissionReviewVersions: [v1], clientConfig: {service: {namespace: shop, name: hook}}}]}")

	result := m.takeBack(change)
	m.Expect(namesOf(result.Removed)).To(ConsistOf("agent", "deny-all"))
	m.Expect(result.Left).To(ConsistOf(change.Objects[2:]))
	m.Expect(m.takeBack(change)).To(Equal(nodeops.RevertedObjects{Left: result.Left}), "a second node finds exactly the objects that were left")
}

func (m manifestCluster) sparesOlderObjects() {
	change := m.addManifest(controllerOf("DaemonSet", "default", "older", ""))
	change.Began = change.Began.Add(time.Hour)

	m.Expect(m.takeBack(change)).To(BeZero())
}

func (m manifestCluster) restoresOverwritten() {
	ctx := m.t.Context()
	key := client.ObjectKey{Namespace: metav1.NamespaceDefault, Name: "cni"}
	before := &appsv1.DaemonSet{}
	after := &appsv1.DaemonSet{}
	secret := &corev1.Secret{}

	m.createAs("kubectl", controllerOf("DaemonSet", "default", "cni", "nodeSelector: {os: linux}"))
	m.createAs("kubectl", "{apiVersion: v1, kind: Secret, metadata: {name: cni}, stringData: {key: old}}")
	m.createAs("kubectl", configMap("frozen", "", "value: old"))
	m.Expect(m.client.Get(ctx, key, before)).To(Succeed())

	change := m.addManifest(
		controllerOf("DaemonSet", "default", "cni", "serviceAccountName: cni-v2, nodeSelector: {a: b}, initContainers: [{name: install, image: bad}]"),
		"{apiVersion: v1, kind: ServiceAccount, metadata: {name: cni-v2, labels: {app: cni}}}",
		"{apiVersion: v1, kind: Secret, metadata: {name: cni}, stringData: {key: new, added: new}}",
		"{apiVersion: v1, kind: ConfigMap, metadata: {name: frozen}, data: {value: new}, immutable: true}",
	)

	m.Expect(m.client.Get(ctx, key, secret)).To(Succeed())
	secret.Data["meanwhile"] = []byte("theirs")
	m.Expect(m.client.Update(ctx, secret)).To(Succeed())

	result := m.takeBack(change)
	m.Expect(result.Removed).To(BeEmpty())
	m.Expect(namesOf(result.Left)).To(ConsistOf("cni-v2"))
	m.Expect(namesOf(result.Unrestored)).To(ConsistOf("frozen"))

	m.Expect(m.client.Get(ctx, key, after)).To(Succeed())
	m.Expect(after.Spec).To(BeComparableTo(before.Spec))
	m.Expect(m.client.Get(ctx, key, secret)).To(Succeed())
	m.Expect(secret.Data).To(Equal(map[string][]byte{"key": []byte("old"), "meanwhile": []byte("theirs")}))
}
