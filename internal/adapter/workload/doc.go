// SPDX-License-Identifier: Apache-2.0

// Package workload is the adapter for workload clusters' Kubernetes API. It never deletes Nodes; Cluster API does.
package workload
