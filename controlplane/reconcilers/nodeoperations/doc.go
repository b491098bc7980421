// SPDX-License-Identifier: Apache-2.0

// Package nodeoperations changes running nodes in place. It sets up three controllers, each with a package below this one:
//
//   - The executor, keyed by Machine, polls the node, assesses it, and runs one step of its operation per reconcile.
//   - The scheduler, keyed by Cluster, collects the assessments, grants and releases lease entries, and publishes the plan.
//   - The controller of requests, keyed by Machine, delivers a TalosNode's spec to the Machine's annotations.
//
// They share only a cache in memory. The lease and the Machines' annotations are the durable state, and both are
// written by compare-and-swap, so a manager may be killed at any point or run twice. The packages in
// internal/core/nodeops make all decisions. The packages below this one serve only it, and are no API.
package nodeoperations
