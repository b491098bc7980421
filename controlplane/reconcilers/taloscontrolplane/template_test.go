// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/maesh-dev/ichor/test/framework/check"
)

// clientResponding returns a fake client whose reads of CRDs succeed. For any other kind, a read returns the result of
// calling respond.
func clientResponding(t *testing.T, respond func(ctx context.Context, kind string) error) client.Client {
	t.Helper()

	scheme := runtime.NewScheme()
	check.NoError(t, metav1.AddMetaToScheme(scheme))

	return interceptor.NewClient(fake.NewClientBuilder().WithScheme(scheme).Build(), interceptor.Funcs{
		Get: func(ctx context.Context, _ client.WithWatch, _ client.ObjectKey, object client.Object, _ ...client.GetOption) error {
			kind := object.GetObjectKind().GroupVersionKind().Kind
			if kind == "CustomResourceDefinition" {
				object.SetLabels(map[string]string{clusterv1.GroupVersion.String(): "v1"})

				return nil
			}

			return respond(ctx, kind)
		},
		List: func(ctx context.Context, _ client.WithWatch, list client.ObjectList, _ ...client.ListOption) error {
			return respond(ctx, strings.TrimSuffix(list.GetObjectKind().GroupVersionKind().Kind, "List"))
		},
	})
}

// Without RBAC permissions for a kind, its informer never syncs and every read hangs. A reconcile must wait for
// kindReadTimeout only once per kind, here for FooMachine and FooMachineTemplate, and then point to the manual's
// section on permissions.
func TestKindsWithoutRBACPermissionsAreReportedPromptly(t *testing.T) {
	machine := &clusterv1.Machine{
		ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "cp-1"},
		Spec: clusterv1.MachineSpec{InfrastructureRef: clusterv1.ContractVersionedObjectReference{
			APIGroup: "infrastructure.example.com", Kind: "FooMachine", Name: "cp-1",
		}},
	}
	tcp := planeWith(nil)
	tcp.Spec.MachineTemplate.Spec.InfrastructureRef = clusterv1.ContractVersionedObjectReference{
		APIGroup: "infrastructure.example.com", Kind: "FooMachineTemplate", Name: "foo",
	}

	synctest.Test(t, func(t *testing.T) {
		seen := &observation{cluster: &clusterv1.Cluster{}}
		r := &Reconciler{Client: clientResponding(t, func(ctx context.Context, _ string) error {
			<-ctx.Done()

			return apierrors.NewTimeoutError("failed waiting for Informer to sync", 0)
		})}

		begun := time.Now()

		for range 5 {
			if _, err := r.observer().infrastructure(t.Context(), &seen.kinds, machine); err == nil {
				t.Error("an infrastructure machine was read")
			}
		}

		found, err := r.observer().template(t.Context(), seen.cluster, tcp, &seen.kinds, template{})
		check.NoError(t, err)

		// Now the infrastructure template is readable, but the infrastructure machines cannot be listed.
		listing := &observation{controlPlane: tcp, kinds: seen.kinds, template: template{metadata: &metav1.PartialObjectMetadata{}}}
		listing.template.metadata.SetGroupVersionKind(schema.GroupVersionKind{Group: "infrastructure.example.com", Version: "v1", Kind: "FooMachineTemplate"})

		if _, err := r.maintainer().infrastructureMachines(t.Context(), listing); err == nil {
			t.Error("infrastructure machines were listed")
		}

		check.EqualIn(t, "time to read two kinds", 2*kindReadTimeout, time.Since(begun))

		for what, text := range map[string]string{"missing": found.problem, "unreadable": seen.kinds.unreadable()} {
			if !strings.Contains(text, "FooMachineTemplate.infrastructure.example.com cannot be read within 5s") || !strings.Contains(text, `"Infrastructure permissions"`) {
				t.Errorf("%s: %s", what, text)
			}
		}
	})
}

// Each case tries to read a kind twice in one reconcile. A failure is reported (want) and the second read is skipped,
// so reads is 1. A missing object or a canceled context is no failure of the kind.
func TestUnreadableInfrastructureKindIsReportedAndNotReadAgain(t *testing.T) {
	kind := schema.GroupKind{Group: "infrastructure.example.com", Kind: "FooMachine"}
	resource := schema.GroupResource{Group: kind.Group, Resource: "foomachines"}

	tests := map[string]struct {
		err      error
		canceled bool
		reads    int
		want     string
	}{
		"exists":             {nil, false, 2, ""},
		"does not exist":     {apierrors.NewNotFound(resource, "x"), false, 2, ""},
		"forbidden":          {apierrors.NewForbidden(resource, "x", errors.New("no")), false, 1, "Infrastructure permissions"},
		"fails":              {errors.New("no contract"), false, 1, "no contract"},
		"the caller stopped": {context.Canceled, true, 2, ""},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()

			if test.canceled {
				cancel()
			}

			seen := &observation{}
			reads := 0

			for range 2 {
				err := seen.kinds.try(ctx, kind, func(context.Context) error {
					reads++

					return test.err
				})
				if !errors.Is(err, test.err) {
					t.Errorf("%v", err)
				}
			}

			if message := seen.kinds.unreadable(); reads != test.reads || !strings.Contains(message, test.want) || (message == "") != (test.want == "") {
				t.Errorf("read %d times, reported: %q", reads, message)
			}
		})
	}
}
