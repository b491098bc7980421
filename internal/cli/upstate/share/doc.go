// SPDX-License-Identifier: Apache-2.0

// Package share keeps an encrypted copy of up's state in the workload cluster, so that computers take turns with it.
//
// The copy and the record of its holder are one Secret. A run replaces it only by compare-and-swap, and only if it
// knows the version that it replaces. It does that every few seconds, and before each record with which a controller
// announces a change of a node. So a run that another has succeeded changes no further node, and a successor finds
// every change that a killed run had begun.
//
// None of that is possible while the Kubernetes API is unreachable. The last holder then continues alone.
//
// Only the CLI imports the package.
package share
