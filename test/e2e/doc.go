// SPDX-License-Identifier: Apache-2.0

// Package e2e tests whole installations: clusterctl installs, upgrades and deletes the providers, and user manifests
// create, scale and delete clusters. E2E_INFRA selects the infrastructure provider for the MachineDeployment. The sim
// provider and Ichor's own are always installed too.
package e2e
