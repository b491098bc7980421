// SPDX-License-Identifier: Apache-2.0

// Package metrics defines the bootstrap provider's metrics. Reconcilers report counters and durations; object counts
// are computed from the cache on each scrape, so they cannot drift. Table generates the list in docs/observability.md.
//
// No label names a machine, so cardinality grows only with clusters and reasons.
package metrics
