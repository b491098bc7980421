// SPDX-License-Identifier: Apache-2.0

package kubesim_test

import (
	"context"
	"net/http/httptest"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/maesh-dev/ichor/internal/adapter/management"
	"github.com/maesh-dev/ichor/test/framework/harness"
	"github.com/maesh-dev/ichor/test/sim/kubesim"
)

const widgetCRD = `
metadata: {name: widgets.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Widget, plural: widgets}
  versions:
  - {name: v1, served: true, storage: true, subresources: {status: {}}, schema: {openAPIV3Schema: {type: object, properties: {
      spec: {type: object, properties: {
        size: {type: integer, default: 1, maximum: 9},
        color: {type: string, x-kubernetes-validations: [{rule: self == oldSelf}]}}},
      status: {type: object, properties: {ready: {type: boolean}}}}}}}`

// api is one server during one case. The case has one Widget, which exists when it starts.
type api struct {
	*WithT
	client.WithWatch

	ctx    context.Context //nolint:containedctx // That of the test.
	widget *unstructured.Unstructured
}

// with returns the case's Widget with nothing but the given fields.
func (a api) with(fields string) *unstructured.Unstructured {
	object := &unstructured.Unstructured{}
	a.Expect(yaml.Unmarshal([]byte("{apiVersion: example.com/v1, kind: Widget, "+fields+"}"), object)).To(Succeed())
	object.SetNamespace(metav1.NamespaceDefault)
	object.SetName(a.widget.GetName())

	return object
}

func (a api) merge(fields string) client.Patch {
	content, err := yaml.YAMLToJSON([]byte(fields))
	a.Expect(err).NotTo(HaveOccurred())

	return client.RawPatch(client.Merge.Type(), content)
}

func (a api) patch(fields string) error { return a.Patch(a.ctx, a.widget, a.merge(fields)) }

func (a api) read(object client.Object) error {
	return a.Get(a.ctx, client.ObjectKeyFromObject(object), object)
}

// dependent creates a ConfigMap that the Widget owns.
func (a api) dependent() *corev1.ConfigMap {
	object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{
		Namespace: metav1.NamespaceDefault, Name: a.widget.GetName(),
		OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(a.widget, a.widget.GroupVersionKind())},
	}}
	a.Expect(a.Create(a.ctx, object)).To(Succeed())

	return object
}

var cases = map[string]func(api){
	"a custom resource is defaulted, pruned and validated": func(a api) {
		a.Expect(a.patch("spec: {unknown: 1, color: red}")).To(Succeed())
		a.Expect(a.widget.Object["spec"]).To(Equal(map[string]any{"size": int64(1), "color": "red"}))
		a.Expect(a.patch("spec: {size: 10}")).To(Satisfy(apierrors.IsInvalid))
		a.Expect(a.patch("spec: {color: blue}")).To(Satisfy(apierrors.IsInvalid))
	},
	"a stale write conflicts, and an empty one changes nothing": func(a api) {
		stale := a.widget.DeepCopy()
		a.Expect(a.Update(a.ctx, a.widget)).To(Succeed())
		a.Expect(a.widget.GetResourceVersion()).To(Equal(stale.GetResourceVersion()))
		a.Expect(a.patch("spec: {size: 2}")).To(Succeed())
		a.Expect(a.Update(a.ctx, stale)).To(Satisfy(apierrors.IsConflict))
		a.Expect(a.Delete(a.ctx, stale, client.Preconditions{ResourceVersion: new(stale.GetResourceVersion())})).To(Satisfy(apierrors.IsConflict))
		a.Expect(a.Create(a.ctx, a.with("spec: {}"))).To(Satisfy(apierrors.IsAlreadyExists))
	},
	"the status is written apart, and only the spec raises the generation": func(a api) {
		a.Expect(a.patch("{metadata: {labels: {a: b}}, status: {ready: true}}")).To(Succeed())
		a.Expect(a.widget.Object).NotTo(HaveKey("status"))
		a.Expect(a.Status().Patch(a.ctx, a.widget, a.merge("{spec: {size: 2}, status: {ready: true}}"))).To(Succeed())
		a.Expect(a.widget.Object).To(HaveKey("status"))
		a.Expect(a.widget.GetGeneration()).To(BeEquivalentTo(1))
		a.Expect(a.patch("spec: {size: 2}")).To(Succeed())
		a.Expect(a.widget.GetGeneration()).To(BeEquivalentTo(2))
	},
	"server-side apply tracks the owners of fields": func(a api) {
		apply := func(owner client.FieldOwner, fields string) error {
			return a.Apply(a.ctx, client.ApplyConfigurationFromUnstructured(a.with(fields)), owner)
		}

		a.Expect(apply("first", "spec: {color: red}, metadata: {labels: {a: b}}")).To(Succeed())
		a.Expect(apply("second", "metadata: {labels: {a: c}}")).To(Satisfy(apierrors.IsConflict))
		a.Expect(apply("first", "spec: {color: red}")).To(Succeed())
		a.Expect(a.read(a.widget)).To(Succeed())
		a.Expect(a.widget.GetLabels()).To(BeEmpty())
		a.Expect(a.Delete(a.ctx, a.widget)).To(Succeed())
		a.Expect(apply("first", "metadata: {uid: "+string(a.widget.GetUID())+"}")).To(Satisfy(apierrors.IsConflict), "it is not created again")
	},
	"a finalizer holds a deletion, and dependents are then collected": func(a api) {
		dependent := a.dependent()
		a.Expect(a.patch("metadata: {finalizers: [example.com/hold]}")).To(Succeed())
		a.Expect(a.Delete(a.ctx, a.widget)).To(Succeed())
		a.Expect(a.read(a.widget)).To(Succeed())
		a.Expect(a.widget.GetDeletionTimestamp()).NotTo(BeNil())
		a.Expect(a.patch("metadata: {finalizers: null}")).To(Succeed())
		a.Expect(a.read(a.widget)).To(Satisfy(apierrors.IsNotFound))
		a.Eventually(func() error { return a.read(dependent) }).Should(Satisfy(apierrors.IsNotFound))
	},
	"a watch reports objects as they enter and leave its selector": func(a api) {
		list := &unstructured.UnstructuredList{Object: map[string]any{"apiVersion": "example.com/v1", "kind": "WidgetList"}}
		events, err := a.Watch(a.ctx, list, client.MatchingLabels{"watched": "true"})
		a.Expect(err).NotTo(HaveOccurred())

		defer events.Stop()

		for _, step := range []struct {
			patch string
			event watch.EventType
		}{{`metadata: {labels: {watched: "true"}}`, watch.Added}, {"spec: {size: 2}", watch.Modified}, {"metadata: {labels: null}", watch.Deleted}} {
			a.Expect(a.patch(step.patch)).To(Succeed())
			a.Eventually(events.ResultChan()).Should(Receive(HaveField("Type", step.event)))
		}
	},
}

// Every case runs against both a real kube-apiserver and the simulator, and must pass on both. Each run gets a new
// custom resource, a.widget.
func TestSimulatorBehavesLikeKubeAPIServer(t *testing.T) {
	g := NewWithT(t)
	crd := &apiextensionsv1.CustomResourceDefinition{}
	g.Expect(yaml.UnmarshalStrict([]byte(widgetCRD), crd)).To(Succeed())

	cluster, err := harness.StartManagementCluster(t.Context(), harness.Options{
		ControllerManager: true, CRDs: []*apiextensionsv1.CustomResourceDefinition{crd.DeepCopy()},
	})
	g.Expect(err).NotTo(HaveOccurred())
	t.Cleanup(func() { g.Expect(cluster.Stop()).To(Succeed()) })

	simulator := kubesim.New(kubesim.Options{})
	t.Cleanup(simulator.Close)

	server := httptest.NewServer(simulator)
	t.Cleanup(server.Close)

	connect := func(config *rest.Config) client.WithWatch {
		c, err := client.NewWithWatch(config, client.Options{Scheme: management.NewScheme()})
		g.Expect(err).NotTo(HaveOccurred())

		return c
	}

	simulated := connect(&rest.Config{Host: server.URL, QPS: -1})
	g.Expect(simulated.Create(t.Context(), crd)).To(Succeed())

	for kind, c := range map[string]client.WithWatch{"real": connect(cluster.Config()), "simulated": simulated} {
		for name, run := range cases {
			t.Run(kind+"/"+name, func(t *testing.T) {
				a := api{WithT: NewWithT(t), WithWatch: c, ctx: t.Context(), widget: &unstructured.Unstructured{}}
				a.SetDefaultEventuallyTimeout(time.Minute)

				a.widget = a.with("metadata: {generateName: widget-}, spec: {}")
				a.Expect(a.Create(a.ctx, a.widget)).To(Succeed())
				run(a)
			})
		}
	}
}
