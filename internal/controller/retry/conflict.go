// SPDX-License-Identifier: Apache-2.0

package retry

import (
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	ctrl "sigs.k8s.io/controller-runtime"
)

// ConflictDelay gives the cache time to catch up after a write conflict.
const ConflictDelay = 100 * time.Millisecond

// OnConflict turns a write conflict into a quiet requeue. It drops the result of any other error, which the work queue retries.
func OnConflict(result ctrl.Result, err error) (ctrl.Result, error) {
	switch {
	case apierrors.IsConflict(err):
		return ctrl.Result{RequeueAfter: ConflictDelay}, nil
	case err != nil:
		return ctrl.Result{}, err
	default:
		return result, nil
	}
}
