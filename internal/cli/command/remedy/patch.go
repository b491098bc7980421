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

// annotate sets an annotation. It rejects one that comes from a manifest, because the next apply would undo that.
func annotate(ctx context.Context, c client.Client, object client.Object, key, value string) error {
	if manager := records.ApplierOf(object, key); manager != "" {
		return rejectf("annotation %s of %s comes from a manifest that %s applies: change it there", key, object.GetName(), manager)
	}

	if err := mergePatch(ctx, c, object, map[string]any{"metadata": map[string]any{"annotations": map[string]string{key: value}}}); err != nil {
		return fmt.Errorf("annotate %s with %s: %w", object.GetName(), key, err)
	}

	return nil
}

// mergePatch sends a JSON merge patch, and retries while a webhook is starting.
func mergePatch(ctx context.Context, c client.Client, object client.Object, fields map[string]any) error {
	patch, err := json.Marshal(fields)
	if err != nil {
		return err
	}

	return retry.OnError(WebhookRetry, apierrors.IsInternalError, func() error {
		return c.Patch(ctx, object, client.RawPatch(types.MergePatchType, patch))
	})
}
