// SPDX-License-Identifier: Apache-2.0

// Package input reads what a command works on: manifests from files or from a management cluster, their machines, or a
// live Cluster.
//
// Only the CLI imports it.
package input
