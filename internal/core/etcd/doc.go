// SPDX-License-Identifier: Apache-2.0

// Package etcd evaluates an etcd cluster from its nodes' reports: membership, quorum, and whether a member may be added
// or removed. It is pure.
//
// An unreachable node is unknown, never empty or gone. A member list is trusted only when a quorum of its own voters
// reports it. Members are identified by the ID that their own node reports; hostnames and addresses can block a removal
// but never justify one.
package etcd
