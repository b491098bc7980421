// SPDX-License-Identifier: Apache-2.0

// Package talosconfig renders the machine config of each TalosConfig and writes it to the bootstrap data Secret.
//
// A reconcile reads from the cache (observe.go), picks one action (decide.go, pure), runs it (execute.go) and writes
// one status patch (status.go).
//
// A Machine's Secret never changes, because the machine may boot from it at any time; the control-plane provider
// applies later changes to the running node. A MachinePool's Secret follows its inputs (refresh.go).
package talosconfig
