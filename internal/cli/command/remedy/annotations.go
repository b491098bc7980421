// SPDX-License-Identifier: Apache-2.0

package remedy

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/core/records"
)

func newRequestID() *string { return new(time.Now().UTC().Format(time.RFC3339Nano)) }

// annotate sets an annotation, or removes it if value is nil. It rejects one that comes from a manifest, because the
// next apply would undo or repeat the request.
func annotate(ctx context.Context, c client.Client, object client.Object, key string, value *string) error {
	if manager := records.ApplierOf(object, key); manager != "" {
		return rejectf("annotation %s of %s comes from a manifest that %s applies: change it there", key, object.GetName(), manager)
	}

	return patchAnnotation(ctx, c, object, key, value)
}

// InManifest reports whether an annotation comes from a manifest or a template, so that no command can change it.
func InManifest(object client.Object, key string) bool { return records.ApplierOf(object, key) != "" }

// patchAnnotation sets an annotation, or removes it if value is nil.
func patchAnnotation(ctx context.Context, c client.Client, object client.Object, key string, value *string) error {
	patch, err := json.Marshal(map[string]any{"metadata": map[string]any{"annotations": map[string]*string{key: value}}})
	if err != nil {
		return err
	}

	if err := retry.OnError(WebhookRetry, apierrors.IsInternalError, func() error {
		return c.Patch(ctx, object, client.RawPatch(types.MergePatchType, patch))
	}); err != nil {
		return fmt.Errorf("annotate %s with %s: %w", object.GetName(), key, err)
	}

	return nil
}
