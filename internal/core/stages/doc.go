// SPDX-License-Identifier: Apache-2.0

// Package stages lets a change reach a cluster only once the clusters of an earlier stage have run it. It is pure.
//
// A cluster with nodeOperations.after does not render its configs from what the user has specified, but from what has
// been Promoted. Its own changes, its repairs and its new Machines therefore need no exception. Track records what
// each cluster runs, a Fleet finds the earlier stage, and Decide promotes what that has run for long enough.
package stages
