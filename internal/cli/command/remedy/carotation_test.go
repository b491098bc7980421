// SPDX-License-Identifier: Apache-2.0

package remedy_test

import (
	"context"
	"reflect"
	"testing"

	. "github.com/onsi/gomega"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/command/remedy"
	"github.com/maesh-dev/ichor/internal/cli/upstate/consent"
)

func TestRotationRequestReplacesItsStoredAnnotation(t *testing.T) {
	g := NewWithT(t)
	ctx := t.Context()
	target := newTarget()
	target.Confirm = func(context.Context, consent.Set) error { return nil }

	tcp := target.ControlPlane
	tcp.Annotations = map[string]string{controlplanev1.RotateTalosCAAnnotation: "t", controlplanev1.RotateKubernetesCAAnnotation: "k"}
	g.Expect(target.Client.Update(ctx, tcp)).To(Succeed())

	rotate, _ := (&remedy.Rotation{}).Requests()
	g.Expect(rotate(target, ctx, "")).To(Equal("Requested a rotation of the Talos CA"))

	stored := &controlplanev1.TalosControlPlane{}
	g.Expect(target.Client.Get(ctx, client.ObjectKeyFromObject(tcp), stored)).To(Succeed())
	g.Expect(stored.Spec.Rotate).To(And(HaveField("TalosCA", Not(BeEmpty())), HaveField("KubernetesCA", "")))
	g.Expect(stored.Annotations).To(Equal(map[string]string{controlplanev1.RotateKubernetesCAAnnotation: "k"}))
}

// The API server drops an unknown field unless the request is strict.
func TestRotationRequestFailsWithTheCRDOfAnEarlierRelease(t *testing.T) {
	target := newTarget()
	target.Confirm = func(context.Context, consent.Set) error { return nil }
	target.Client = interceptor.NewClient(target.Client.(client.WithWatch), interceptor.Funcs{
		Patch: func(_ context.Context, _ client.WithWatch, _ client.Object, _ client.Patch, options ...client.PatchOption) error {
			if (&client.PatchOptions{}).ApplyOptions(options).FieldValidation != metav1.FieldValidationStrict {
				return nil
			}

			return apierrors.NewBadRequest(`strict decoding error: unknown field "spec.rotate"`)
		},
	})

	rotate, _ := (&remedy.Rotation{}).Requests()
	_, err := rotate(target, t.Context(), "")
	NewWithT(t).Expect(err).To(MatchError(ContainSubstring("upgrade the control-plane provider")))
}

// The next apply would bring the earlier value back, and so start another rotation.
func TestRotationRequestOfAManifestIsNotOverwritten(t *testing.T) {
	for name, fields := range map[string]string{
		"field":      `{"f:spec":{"f:rotate":{"f:talosCA":{}}}}`,
		"annotation": `{"f:metadata":{"f:annotations":{"f:` + controlplanev1.RotateTalosCAAnnotation + `":{}}}}`,
	} {
		t.Run(name, func(t *testing.T) {
			target := newTarget()
			target.Confirm = func(context.Context, consent.Set) error { return nil }
			target.ControlPlane.ManagedFields = []metav1.ManagedFieldsEntry{{
				Manager: "flux", Operation: metav1.ManagedFieldsOperationApply, FieldsV1: metav1.NewFieldsV1(fields),
			}}

			rotate, _ := (&remedy.Rotation{}).Requests()
			_, err := rotate(target, t.Context(), "")
			NewWithT(t).Expect(err).To(MatchError(ContainSubstring("flux applies: change spec.rotate.talosCA")))
		})
	}
}

func TestRotateRequestsOneSecretOrAll(t *testing.T) {
	g := NewWithT(t)
	target := newTarget()

	var asked consent.Set

	target.Confirm = func(_ context.Context, disruptions consent.Set) error { asked = disruptions; return nil }

	g.Expect(target.Rotate(t.Context(), "etcd")).Error().To(MatchError(ContainSubstring("name one of talos-ca")))
	g.Expect(target.Rotate(t.Context(), "etcd-ca")).To(Equal("Requested a rotation of the etcd CA"))
	g.Expect(asked.String()).To(And(ContainSubstring("REBOOTS"), Not(ContainSubstring("kubeconfigs"))))
	g.Expect(target.Rotate(t.Context(), "all")).Error().NotTo(HaveOccurred())

	stored := &controlplanev1.TalosControlPlane{}
	g.Expect(target.Client.Get(t.Context(), client.ObjectKeyFromObject(target.ControlPlane), stored)).To(Succeed())
	g.Expect(runtime.DefaultUnstructuredConverter.ToUnstructured(&stored.Spec.Rotate)).To(HaveLen(reflect.TypeOf(stored.Spec.Rotate).NumField()))
}
