// SPDX-License-Identifier: Apache-2.0

// Package migrate hands a Cluster over from the Talos providers of Sidero Labs, or their community fork, to Ichor.
//
// Prepare reads the Cluster and its nodes, and returns the steps. A Journal stores them in a Secret before the first
// one, and runs them forward or backward. Each step can be repeated, so running again resumes an interrupted run.
package migrate
