// SPDX-License-Identifier: Apache-2.0

// Package controlplane plans the lifecycle of control-plane Machines. It is pure: Plan maps a Snapshot to a Decision
// with at most one action. All state is in the Snapshot, so the controller can restart between any two steps.
//
// The ordered phases (plan.go) and preconditions (preconditions.go, remediation.go) are the safety specification;
// testdata/gates.golden lists them.
package controlplane
