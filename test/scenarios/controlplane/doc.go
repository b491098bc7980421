// SPDX-License-Identifier: Apache-2.0

// Package controlplane tests whole control planes from creation to deletion, with Ichor's managers, Cluster API's core
// manager, and simulated machines, in virtual time or on real servers. All tests share one environment, each in its own
// namespace. It also tests the bootstrap provider as Cluster API uses it: in MachineDeployments, MachinePools,
// ClusterClasses and moves.
package controlplane
