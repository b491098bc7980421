// SPDX-License-Identifier: Apache-2.0

// Package etcdbackup runs the etcd commands: it saves a snapshot of a Cluster's etcd, and replaces the control plane
// with one that is restored from a snapshot.
//
// Only the CLI imports it.
package etcdbackup
