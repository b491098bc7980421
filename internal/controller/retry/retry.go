// SPDX-License-Identifier: Apache-2.0

// Package retry sets when the reconcilers of all providers run again after a failure or a conflict.
package retry

import (
	"errors"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/utils/ptr"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/controller/priorityqueue"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

// The delay after a write conflict gives the cache time to catch up.
const (
	ConflictDelay    = 100 * time.Millisecond
	maxConflictDelay = 5 * time.Second
)

// DelayAfter returns the delay after a conflict. It doubles for as long as SkipOutdated finds the cache to be behind.
func DelayAfter(conflict error) time.Duration {
	if outdated, known := errors.AsType[*outdatedError](conflict); known {
		return min(max(ConflictDelay, outdated.age), maxConflictDelay)
	}

	return ConflictDelay
}

// OnConflict turns a write conflict into a quiet requeue. It drops the result of any other error, which the work queue retries.
func OnConflict(result ctrl.Result, err error) (ctrl.Result, error) {
	switch {
	case apierrors.IsConflict(err):
		return ctrl.Result{RequeueAfter: DelayAfter(err)}, nil
	case err != nil:
		return ctrl.Result{}, err
	default:
		return result, nil
	}
}

type (
	rateLimiter = workqueue.TypedRateLimiter[reconcile.Request]
	queue       = workqueue.TypedRateLimitingInterface[reconcile.Request]
)

// Within returns the options of a controller whose backoff doubles up to limit. By default it grows to about 16
// minutes, and no watch reports that an API server or an RBAC permission is back.
func Within(limit time.Duration, mgr ctrl.Manager, options controller.Options) controller.Options {
	newQueue := options.NewQueue
	options.RateLimiter = workqueue.NewTypedItemExponentialFailureRateLimiter[reconcile.Request](ConflictDelay, limit)

	// Cluster API's builder replaces RateLimiter, so the queue enforces the limit too.
	options.NewQueue = func(name string, limiter rateLimiter) queue {
		limiter = workqueue.NewTypedWithMaxWaitRateLimiter(limiter, limit)

		switch {
		case newQueue != nil:
			return newQueue(name, limiter)
		case ptr.Deref(mgr.GetControllerOptions().UsePriorityQueue, true):
			return priorityqueue.New(name, func(o *priorityqueue.Opts[reconcile.Request]) { o.RateLimiter = limiter })
		default:
			return workqueue.NewTypedRateLimitingQueue(limiter)
		}
	}

	return options
}
