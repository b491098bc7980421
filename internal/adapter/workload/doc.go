// SPDX-License-Identifier: Apache-2.0

// Package workload is the control-plane provider's adapter for the Kubernetes API of workload clusters. It never
// deletes Nodes; Cluster API does.
package workload
