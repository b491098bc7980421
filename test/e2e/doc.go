// SPDX-License-Identifier: Apache-2.0

// Package e2e tests whole installations: clusterctl installs released providers in an empty management cluster, and user manifests create,
// scale and delete clusters. E2E_INFRA selects the infrastructure provider for the MachineDeployment. The sim provider is always installed
// too, for the crash test.
package e2e
