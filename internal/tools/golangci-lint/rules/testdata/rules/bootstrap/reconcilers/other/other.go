// SPDX-License-Identifier: Apache-2.0

// Package other imports a reconciler.
package other

import "github.com/maesh-dev/ichor/bootstrap/reconcilers" // want "depguard: .*no reconciler imports another"

// Reconcile is that of another reconciler.
var Reconcile = reconcilers.Reconcile
