// SPDX-License-Identifier: Apache-2.0

package clustersecrets

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// placeholder replaces Secret values in a request whose response may be shown to users.
var placeholder = []byte("-")

// RedactCreateError makes a Secret creation error safe to show and log. Quota and policy messages are useful but may
// quote the Secret, so it repeats the request as a dry run with placeholder values and returns that error. If the dry
// run succeeds or fails differently, it returns the original error without its message.
func RedactCreateError(ctx context.Context, writer client.Writer, secret *corev1.Secret, err error) error {
	var answer apierrors.APIStatus
	if !errors.As(err, &answer) {
		return secrets.RedactAPIError(err)
	}

	empty := secret.DeepCopy()
	empty.ResourceVersion = ""
	empty.UID = ""
	empty.StringData = nil

	for key := range empty.Data {
		empty.Data[key] = placeholder
	}

	dryRunErr := writer.Create(ctx, empty, client.DryRunAll)
	if dryRunErr == nil || secrets.AnswerOf(dryRunErr) != secrets.AnswerOf(err) {
		return secrets.RedactAPIError(err)
	}

	return dryRunErr
}

// redactedWriteError wraps a Secret update error. It drops the API server's message, which may quote the Secret.
func redactedWriteError(secret *corev1.Secret, verb string, err error) error {
	return writeError(secret, verb, secrets.RedactAPIError(err))
}

// writeError wraps an already sanitized error, as a *FaultError if the user may be able to fix it.
func writeError(secret *corev1.Secret, verb string, err error) error {
	if err == nil {
		return nil
	}

	if secrets.IsRefusal(err) {
		return &FaultError{Reason: bootstrapv1.SecretsBundleNotAvailableReason, Again: true, Err: fmt.Errorf(
			"secret %s: %s: the API server rejected it: %w", secret.Name, verb, err)}
	}

	return fmt.Errorf("secret %s: %s: %w", secret.Name, verb, err)
}
