// SPDX-License-Identifier: Apache-2.0

// Package machineconfig renders the Talos machine config of one machine.
//
// Render builds the config in layers, lowest first:
//
//	Base     base.go: Talos' generator, from the secrets bundle, contract, Kubernetes version, endpoint and networks
//	System   system*.go: registries, install, network, hostname, node labels, storage preparation
//	Cluster  selection.go, patch.go: TalosConfigPatches, by priority, then by name
//	Role
//	Pool     the selected patches, then those in the TalosConfig's patchRefs, in that order
//	Machine
//
// Package merge applies each layer. check.go then validates the result with package rules, and blame.go attributes each
// error to the object that caused it.
//
// The package is pure: the same Input produces the same bytes, and callers read all objects beforehand. Reconcilers,
// webhooks and the CLI import it.
package machineconfig
