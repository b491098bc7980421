// SPDX-License-Identifier: Apache-2.0

// Package evacuation tests Machine deletions with Cluster API's core manager, both Ichor managers, real workload API
// servers and the simulated Longhorn. Every scenario fails if a volume is ever without a readable replica, unless it
// accepts that loss.
package evacuation
