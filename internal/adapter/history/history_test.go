// SPDX-License-Identifier: Apache-2.0

package history_test

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/yaml"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/history"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

var cluster = &clusterv1.Cluster{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "lab", UID: "uid"}}

func newAPI(g *WithT) client.WithWatch {
	scheme := runtime.NewScheme()
	g.Expect(controlplanev1.AddToScheme(scheme)).To(Succeed())

	return fake.NewClientBuilder().WithScheme(scheme).Build()
}

// numbered returns the entries from first to last, one for each minute.
func numbered(first, last int) (entries []controlplanev1.HistoryEntry) {
	for i := first; i <= last; i++ {
		entries = append(entries, controlplanev1.HistoryEntry{ID: fmt.Sprint(i), Kind: "Reboot", StartTime: metav1.Date(2027, 1, 1, 0, i, 0, 0, time.UTC)})
	}

	return entries
}

func pagesOf(ctx context.Context, g *WithT, api client.Reader) *controlplanev1.TalosHistoryList {
	pages := &controlplanev1.TalosHistoryList{}
	g.Expect(api.List(ctx, pages)).To(Succeed())

	return pages
}

func TestEntryIsRecordedOnceAndARepetitionWritesNothing(t *testing.T) {
	g := NewWithT(t)
	api := newAPI(g)

	g.Expect(history.Append(t.Context(), api, cluster, append(numbered(2, 3), numbered(1, 2)...)...)).To(Succeed())
	g.Expect(history.List(t.Context(), api, cluster)).To(HaveExactElements(HaveField("ID", "1"), HaveField("ID", "2"), HaveField("ID", "3")))

	before := pagesOf(t.Context(), g, api)
	g.Expect(before.Items[0].OwnerReferences).To(ConsistOf(HaveField("UID", cluster.UID)), "a move follows the owners")
	g.Expect(history.Append(t.Context(), api, cluster, numbered(1, 3)...)).To(Succeed())
	g.Expect(pagesOf(t.Context(), g, api)).To(Equal(before))
}

func TestHistoryIsBoundedAndTakesNoDroppedEntryAgain(t *testing.T) {
	g := NewWithT(t)
	api := newAPI(g)

	g.Expect(history.Append(t.Context(), api, cluster, numbered(1, 5000)...)).To(Succeed())
	g.Expect(history.List(t.Context(), api, cluster)).To(HaveLen(5000))

	g.Expect(history.Append(t.Context(), api, cluster, numbered(5001, 5001)...)).To(Succeed())
	g.Expect(history.Append(t.Context(), api, cluster, numbered(1, 200)...)).To(Succeed())

	entries, err := history.List(t.Context(), api, cluster)
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(len(entries)).To(Equal(4801))
	g.Expect(entries[0].ID).To(Equal("201"))
	g.Expect(len(pagesOf(t.Context(), g, api).Items)).To(Equal(25))
}

func TestStaleCacheLosesAndRepeatsNothing(t *testing.T) {
	for name, cached := range map[string]int{"a page has grown": 1, "a page was added": 200} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			api := newAPI(g)
			g.Expect(history.Append(t.Context(), api, cluster, numbered(1, cached)...)).To(Succeed())

			snapshot := pagesOf(t.Context(), g, api)
			stale := interceptor.NewClient(api, interceptor.Funcs{List: func(_ context.Context, _ client.WithWatch, list client.ObjectList, _ ...client.ListOption) error {
				*list.(*controlplanev1.TalosHistoryList) = *snapshot

				return nil
			}})

			g.Expect(history.Append(t.Context(), api, cluster, numbered(cached+1, cached+1)...)).To(Succeed())
			g.Expect(history.Append(t.Context(), stale, cluster, numbered(cached+1, cached+2)...)).To(Or(Satisfy(apierrors.IsConflict), Satisfy(apierrors.IsAlreadyExists)))
			g.Expect(snapshot.Items[0].Spec.Entries).To(HaveLen(cached), "the cache's own object must not change")
			g.Expect(history.Append(t.Context(), api, cluster, numbered(cached+1, cached+2)...)).To(Succeed())
			g.Expect(history.List(t.Context(), api, cluster)).To(HaveLen(cached + 2))
		})
	}
}

func TestEveryStringIsShortenedToTheLimitOfTheCRD(t *testing.T) {
	g := NewWithT(t)
	api := newAPI(g)

	manifest, err := os.ReadFile("../../../config/controlplane/crd/bases/controlplane.ichor.maesh.dev_taloshistories.yaml")
	g.Expect(err).NotTo(HaveOccurred())

	var crd apiextensionsv1.CustomResourceDefinition

	g.Expect(yaml.Unmarshal(manifest, &crd)).To(Succeed())

	fields := crd.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["spec"].Properties["entries"].Items.Schema.Properties
	long := map[string]any{}
	want := map[string]any{"startTime": "2027-01-01T00:00:00Z"}

	for name := range fields {
		if limit := fields[name].MaxLength; limit != nil {
			long[name] = strings.Repeat("x", 5000)
			want[name] = strings.Repeat("x", int(*limit)-len("...")) + "..."
		}
	}

	entry := controlplanev1.HistoryEntry{}
	g.Expect(runtime.DefaultUnstructuredConverter.FromUnstructured(long, &entry)).To(Succeed())

	entry.StartTime = metav1.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	entry.DownSeconds = -1
	g.Expect(history.Append(t.Context(), api, cluster, entry)).To(Succeed())

	stored := &pagesOf(t.Context(), g, api).Items[0].Spec.Entries[0]
	g.Expect(runtime.DefaultUnstructuredConverter.ToUnstructured(stored)).To(Equal(want))
}

func TestListAddsTheEntriesThatOnlyAMachineHolds(t *testing.T) {
	g := NewWithT(t)
	api := newAPI(g)

	machine := clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Name: "w1", Annotations: map[string]string{}}}
	state := nodeops.State{History: nodeops.History{Entries: append(numbered(1, 2), controlplanev1.HistoryEntry{ID: "damaged"})}}
	g.Expect(state.Store(machine.Annotations)).To(Succeed())
	g.Expect(history.Append(t.Context(), api, cluster, history.HeldBy(&machine, &state)[0])).To(Succeed())

	g.Expect(history.List(t.Context(), api, cluster, machine)).To(HaveExactElements(HaveField("ID", "w1/1"), HaveField("ID", "w1/2")))
}
