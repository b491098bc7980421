// SPDX-License-Identifier: Apache-2.0

// Command demo runs Ichor locally with a real management cluster and Cluster API. The Talos nodes and Longhorn are
// simulated; the workload cluster's etcd and API server are real.
//
// `demo up` creates a cluster, explains a config value, upgrades Talos while a volume blocks one node, and evacuates a
// worker. It leaves everything running until `demo down`. Use `make demo` and `make demo-down`. With DEMO_TOUR=false,
// it only creates the cluster.
package main
