// SPDX-License-Identifier: Apache-2.0

// Package consistency delays a reconcile until the caches contain the previous reconcile's writes. A stale read could
// create a Machine twice or leave an outdated status.
//
// Cluster API's util/controller does the same, but only with the ReconcilerRateLimiting feature gate.
package consistency
