// SPDX-License-Identifier: Apache-2.0

package pausing_test

import (
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/bootstrap/pausing"
	"github.com/maesh-dev/ichor/bootstrap/reporting"
)

func TestReleasedFunctionsStillReportAPause(t *testing.T) {
	g := NewWithT(t)

	patch := &bootstrapv1.TalosConfigPatch{ObjectMeta: metav1.ObjectMeta{
		Namespace: "ns", Name: "p", Generation: 2, Annotations: map[string]string{clusterv1.PausedAnnotation: ""},
	}}

	unwritten := patch.DeepCopy()
	g.Expect(reporting.SetPaused(unwritten, "TalosConfigPatch")).To(BeTrue())
	g.Expect(conditions.GetMessage(unwritten, clusterv1.PausedCondition)).To(HavePrefix("TalosConfigPatch has the"))

	scheme := runtime.NewScheme()
	g.Expect(bootstrapv1.AddToScheme(scheme)).To(Succeed())

	api := fake.NewClientBuilder().WithScheme(scheme).WithObjects(patch).WithStatusSubresource(patch).Build()
	g.Expect(api.Get(t.Context(), client.ObjectKeyFromObject(patch), patch)).To(Succeed())

	stop, _, err := pausing.Ensure(t.Context(), api, nil, patch, &patch.Status.ObservedGeneration)
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(stop).To(BeTrue())

	g.Expect(api.Get(t.Context(), client.ObjectKeyFromObject(patch), patch)).To(Succeed())
	g.Expect(conditions.IsTrue(patch, clusterv1.PausedCondition)).To(BeTrue())
	g.Expect(patch.Status.ObservedGeneration).To(BeEquivalentTo(2))
}
