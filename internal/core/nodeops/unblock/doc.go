// SPDX-License-Identifier: Apache-2.0

// Package unblock decides how workers keep being scaled and replaced while a Kubernetes upgrade waits. It is pure.
//
// Cluster API expects an upgrade to be short. Until it ends, the preflight checks of a MachineSet hold new Machines and
// remediation, and the topology controller leaves every MachineDeployment that lacks the new version as it is. Holding
// the upgrade with the hook BeforeClusterUpgrade has both effects too.
package unblock
