// SPDX-License-Identifier: Apache-2.0

package talosconfig

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/clustersecrets"
	"github.com/maesh-dev/ichor/internal/secrets"
	"github.com/maesh-dev/ichor/internal/text/prose"
)

// notCreated reports a failed Secret creation. A rejection by a quota, policy or webhook is shown to the user and retried.
// For transient errors see notYet.
func (r *Reconciler) notCreated(ctx context.Context, secret *corev1.Secret, err error) (outcome, error) {
	err = clustersecrets.CreateFault(ctx, r.Client, secret, err)
	fault := fmt.Errorf("secret %s: create: %w", secret.Name, err)

	done := outcome{
		bundle:   good(bootstrapv1.SecretsBundleAvailableReason, ""),
		rendered: good(bootstrapv1.TalosConfigConfigRenderedReason, ""),
	}

	if secrets.IsRefusal(err) {
		done.dataSecret = bad(bootstrapv1.TalosConfigDataSecretNotAvailableReason,
			prose.Shorten(fmt.Sprintf("The API server rejected Secret %s: %s", secret.Name, err)))
	}

	return done, fault
}
