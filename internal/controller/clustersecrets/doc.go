// SPDX-License-Identifier: Apache-2.0

// Package clustersecrets maintains a cluster's secrets bundle, CA Secrets and talosconfig in the management cluster.
// Both providers use it; internal/core/secrets defines the formats.
//
// The bundle is written in a single create, and the loser of a race uses the winner's. All other Secrets derive from
// it. Everything is verified before the first write, so one invalid Secret leaves the others unchanged.
package clustersecrets
