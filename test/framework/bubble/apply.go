// SPDX-License-Identifier: Apache-2.0

package bubble

import (
	"context"
	"encoding/json"
	"net/http"
	"path"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/uuid"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/retry"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

// This file has the writes of the control-plane reconciler that the fake API lacks. It tracks no field managers, so an
// apply never removes a field. The scenarios test that.

func apply(ctx context.Context, api client.WithWatch, configuration runtime.ApplyConfiguration, _ ...client.ApplyOption) error {
	applied := configuration.(runtime.Unstructured)
	object := &unstructured.Unstructured{Object: applied.UnstructuredContent()}

	err := api.Patch(ctx, object, client.RawPatch(types.MergePatchType, nodeopstest.Must(json.Marshal(object))))
	if apierrors.IsNotFound(err) && object.GetUID() == "" {
		object.SetUID(uuid.NewUUID())
		object.SetGeneration(1)
		object.SetCreationTimestamp(metav1.Now())
		err = api.Create(ctx, object)
	}

	applied.SetUnstructuredContent(object.Object)

	return err
}

// applyConditions merges the conditions of a Machine by their types.
func applyConditions(ctx context.Context, api client.Client, _ string, configuration runtime.ApplyConfiguration, _ ...client.SubResourceApplyOption) error {
	applied := &clusterv1.Machine{}
	Must(runtime.DefaultUnstructuredConverter.FromUnstructured(configuration.(runtime.Unstructured).UnstructuredContent(), applied))

	return retry.RetryOnConflict(retry.DefaultRetry, func() error {
		machine := &clusterv1.Machine{}
		if err := api.Get(ctx, client.ObjectKeyFromObject(applied), machine); err != nil {
			return err
		}

		for _, condition := range applied.Status.Conditions {
			meta.SetStatusCondition(&machine.Status.Conditions, condition)
		}

		return api.Update(ctx, machine)
	})
}

// patchStatus patches the whole object, because the fake API has no subresources.
func patchStatus(ctx context.Context, api client.Client, _ string, object client.Object, patch client.Patch, _ ...client.SubResourcePatchOption) error {
	return api.Patch(ctx, object, patch)
}

// deletionsConfig leads to a server for the one request that a reconciler sends without its client: the deletion of a Machine.
func (c *Cluster) deletionsConfig() *rest.Config {
	serve := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		machine := &clusterv1.Machine{ObjectMeta: c.meta(path.Base(r.URL.Path))}
		if r.Method != http.MethodDelete || c.API.Delete(c.Ctx, machine) != nil {
			w.WriteHeader(http.StatusNotFound)

			return
		}

		w.Header().Set("Content-Type", runtime.ContentTypeJSON)
		Must(json.NewEncoder(w).Encode(metav1.Status{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Status"}, Status: metav1.StatusSuccess}))
	})

	config := transport(func() (http.Handler, error) { return serve, nil }).config()
	config.ContentType = runtime.ContentTypeJSON

	return config
}
