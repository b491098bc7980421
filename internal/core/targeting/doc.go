// SPDX-License-Identifier: Apache-2.0

// Package targeting decides which Clusters and Machines a TalosClusterConfig, TalosConfigPatch or TalosStorage applies
// to, so that rendering, status and node operations agree. It is pure.
package targeting
