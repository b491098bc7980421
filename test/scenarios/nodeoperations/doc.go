// SPDX-License-Identifier: Apache-2.0

// Package nodeoperations tests Talos upgrades, config changes and Kubernetes upgrades with Cluster API, both managers
// and simulated nodes.
package nodeoperations
