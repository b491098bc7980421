// SPDX-License-Identifier: Apache-2.0

// Package nodeops holds what the decisions about Talos upgrades, config changes, Kubernetes upgrades and requested
// reboots share: the Work that a node needs, the Record and History on its Machine, and the Settings.
//
// docs/config-change.md defines the terms. The packages below this one decide, in this order:
//
//   - upgradepath limits the versions that nodes may get now.
//   - assess finds the next work for one node.
//   - rolloutwatch decides whether a config rollout is taken back.
//   - schedule decides which Machines start now, and reports the plan.
//   - steps advances one running operation.
//   - rotation advances a rotation of secrets, or a move of the endpoint.
//
// They use the verdicts of health and safety. All are pure. The reconcilers, the adapters and the CLI import them.
package nodeops
