// SPDX-License-Identifier: Apache-2.0

// Package stage provides the test environment for scenarios: a management cluster that runs Cluster API's core manager,
// Ichor and the sim infrastructure provider with their real RBAC permissions. It also gives access to Talos clients,
// kubeconfigs and the simulated machines.
//
// It is not pure, and only packages under test/ may import it.
package stage
