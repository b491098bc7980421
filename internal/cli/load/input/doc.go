// SPDX-License-Identifier: Apache-2.0

// Package input reads a command's input: manifests in files or a management cluster, their machines, or a live Cluster.
//
// Only the CLI imports it.
package input
