// SPDX-License-Identifier: Apache-2.0

// Package cluster maintains a Cluster's Secrets between renders: it recreates and verifies the derived Secrets, sets
// their owner and renews the talosconfig. It also records on the Cluster which TalosClusterConfig it has.
//
// It never generates a bundle, but copies a user-provided one for a running cluster that lacks it. Errors become events
// on the Cluster, whose status Ichor does not own.
package cluster
