// SPDX-License-Identifier: Apache-2.0

// Package taloscontrolplane reconciles TalosControlPlanes.
//
// A reconcile reads the management cluster (observe.go), probes the nodes when due (inspect.go), derives Machine health
// (health.go), calls controlplane.Plan, runs at most one action (execute.go) and writes status (status.go).
//
// Decisions depend on stored objects and node state. Memory holds only timers and cached results, and may be lost.
package taloscontrolplane
