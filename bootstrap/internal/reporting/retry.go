// SPDX-License-Identifier: Apache-2.0

package reporting

import (
	"time"

	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/maesh-dev/ichor/internal/controller/retry"
)

// Retried is a reconciler whose backoff is capped.
type Retried = retry.Capped

// Retry wraps a reconciler so that failures are retried within a minute. The controller must watch its Source.
func Retry(reconciler reconcile.Reconciler) *Retried {
	return retry.Within(time.Minute, reconciler)
}
