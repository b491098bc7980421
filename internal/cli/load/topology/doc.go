// SPDX-License-Identifier: Apache-2.0

// Package topology computes the objects that Cluster API creates for a Cluster with a ClusterClass. It runs Cluster
// API's own generator without a management cluster.
//
// Package manifest imports it.
package topology
