// SPDX-License-Identifier: Apache-2.0

// Package invariants checks the properties that must hold throughout every scenario: etcd keeps quorum and is
// bootstrapped once, simultaneous disruptions stay within the limit, control-plane Machines are created with their
// hook, no member leaves etcd before its Machine is drained, Ichor deletes a Node only while its host is reset, secret
// values appear only in Secrets, and nothing is written in steady state.
//
// A Watch observes a cluster for its whole lifetime. It samples the machines continuously to catch transient
// violations, and a scenario runs a full check after each step. Sampling bypasses the Talos API, so it does not appear
// in a node's calls or transcript.
//
// It is not pure, and only packages under test/ may import it.
package invariants
