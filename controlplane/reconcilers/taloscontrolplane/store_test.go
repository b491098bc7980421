// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"context"
	"fmt"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/meta/testrestmapper"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/managedfields"
	"k8s.io/utils/clock"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// storeScheme has only the management cluster's kinds.
var storeScheme = sync.OnceValue(func() *runtime.Scheme {
	scheme := runtime.NewScheme()

	for _, add := range []func(*runtime.Scheme) error{
		corev1.AddToScheme, apiextensionsv1.AddToScheme, clusterv1.AddToScheme, bootstrapv1.AddToScheme, controlplanev1.AddToScheme, infrav1.AddToScheme,
	} {
		if err := add(scheme); err != nil {
			panic(err)
		}
	}

	return scheme
})

// storeMapper maps the management cluster's kinds to resources.
var storeMapper = sync.OnceValue(func() meta.RESTMapper { return testrestmapper.TestOnlyStaticRESTMapper(storeScheme()) })

func newFake() *fake.ClientBuilder {
	return fake.NewClientBuilder().WithScheme(storeScheme()).WithRESTMapper(storeMapper()).WithStatusSubresource(withStatus()...).
		WithIndex(&infrav1.SimMachine{}, "metadata.name", func(o client.Object) []string { return []string{o.GetName()} })
}

// withStatus returns the kinds that have the status subresource.
func withStatus() []client.Object {
	return []client.Object{&clusterv1.Cluster{}, &controlplanev1.TalosControlPlane{}, &clusterv1.Machine{}, &bootstrapv1.TalosConfig{}, &infrav1.SimMachine{}}
}

// store is a management cluster's storage: controller-runtime's fake client plus the API server behavior that matters
// here. Every object has a creation time and a UID, and UID preconditions are enforced.
type store struct {
	client.WithWatch

	clock clock.PassiveClock
	uids  int

	// writes counts the writes to the store.
	writes int
}

func newStore(now clock.PassiveClock) *store {
	s := &store{clock: now}
	s.WithWatch = interceptor.NewClient(
		newFake().WithTypeConverters(managedfields.NewDeducedTypeConverter()).Build(),
		interceptor.Funcs{
			Create: s.create, Apply: s.apply, Delete: s.remove,
			Update: func(ctx context.Context, c client.WithWatch, object client.Object, options ...client.UpdateOption) error {
				s.writes++

				return c.Update(ctx, object, options...)
			},
			Patch: func(ctx context.Context, c client.WithWatch, object client.Object, patch client.Patch, options ...client.PatchOption) error {
				s.writes++

				return c.Patch(ctx, object, patch, options...)
			},
			SubResourcePatch: func(ctx context.Context, c client.Client, resource string, object client.Object, patch client.Patch, options ...client.SubResourcePatchOption) error {
				s.writes++

				return c.SubResource(resource).Patch(ctx, object, patch, options...)
			},
			SubResourceApply: func(ctx context.Context, c client.Client, resource string, applied runtime.ApplyConfiguration, options ...client.SubResourceApplyOption) error {
				s.writes++

				return c.SubResource(resource).Apply(ctx, applied, options...)
			},
		},
	)

	return s
}

func (s *store) born(object client.Object) {
	s.uids++
	object.SetUID(types.UID(fmt.Sprintf("uid-%d", s.uids)))
	object.SetCreationTimestamp(metav1.NewTime(s.clock.Now().Truncate(time.Second)))
}

func (s *store) create(ctx context.Context, c client.WithWatch, object client.Object, options ...client.CreateOption) error {
	s.writes++
	s.born(object)

	return c.Create(ctx, object, options...)
}

// apply performs a server-side apply. A UID in the request acts only as a precondition.
func (s *store) apply(ctx context.Context, c client.WithWatch, applied runtime.ApplyConfiguration, options ...client.ApplyOption) error {
	s.writes++

	object, ok := applied.(client.Object)
	if !ok {
		return fmt.Errorf("apply %T: it is no object", applied)
	}

	found := &metav1.PartialObjectMetadata{}
	found.SetGroupVersionKind(object.GetObjectKind().GroupVersionKind())

	err := c.Get(ctx, client.ObjectKeyFromObject(object), found)
	if client.IgnoreNotFound(err) != nil {
		return err
	}

	if meant := object.GetUID(); meant != "" && meant != found.GetUID() {
		return apierrors.NewConflict(schema.GroupResource{}, object.GetName(), fmt.Errorf("uid %s is meant, and it has %q", meant, found.GetUID()))
	}

	object.SetUID("")

	// Skip the apply if the object is being deleted, because the fake client would remove the object. A real API server
	// would merge the change, which for these tests equals leaving the object unchanged.
	if !found.GetDeletionTimestamp().IsZero() {
		object.SetUID(found.GetUID())
		object.SetResourceVersion(found.GetResourceVersion())

		return nil
	}

	if applyErr := c.Apply(ctx, applied, options...); applyErr != nil || err == nil {
		return applyErr
	}

	made := &unstructured.Unstructured{}
	made.SetGroupVersionKind(found.GroupVersionKind())

	if err := c.Get(ctx, client.ObjectKeyFromObject(object), made); err != nil {
		return err
	}

	s.born(made)

	if err := c.Update(ctx, made); err != nil {
		return err
	}

	object.SetUID(made.GetUID())
	object.SetCreationTimestamp(made.GetCreationTimestamp())
	object.SetResourceVersion(made.GetResourceVersion())

	return nil
}

func (s *store) remove(ctx context.Context, c client.WithWatch, object client.Object, options ...client.DeleteOption) error {
	s.writes++

	asked := (&client.DeleteOptions{}).ApplyOptions(options)

	if asked.Preconditions != nil && asked.Preconditions.UID != nil {
		found := &metav1.PartialObjectMetadata{}

		kind, err := s.GroupVersionKindFor(object)
		if err != nil {
			return err
		}

		found.SetGroupVersionKind(kind)

		if err := c.Get(ctx, client.ObjectKeyFromObject(object), found); err != nil {
			return err
		}

		if *asked.Preconditions.UID != found.UID {
			return apierrors.NewConflict(schema.GroupResource{}, object.GetName(), fmt.Errorf("uid %s is meant, and it has %s", *asked.Preconditions.UID, found.UID))
		}
	}

	return c.Delete(ctx, object, options...)
}
