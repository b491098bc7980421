// SPDX-License-Identifier: Apache-2.0

// Package nodeops decides on in-place operations: Talos upgrades, config changes, Kubernetes upgrades and requested reboots.
//
//   - Assess compares one node with its desired state and returns the next piece of work.
//   - PathOf computes the hops of an upgrade across several minor versions, and limits the versions that nodes may get now.
//   - Watch judges a config rollout by the health of the whole cluster, and decides which nodes go back to a previous config.
//   - Admit decides which Machines of a cluster may start now, and why the others wait.
//   - Next returns the next step of one running operation, and After the state that follows its action. steps.go has the state machine.
//
// It is pure. The control-plane provider's reconcilers and the CLI import it.
package nodeops
