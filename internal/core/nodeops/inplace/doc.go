// SPDX-License-Identifier: Apache-2.0

// Package inplace decides whether the workers of a MachineDeployment are updated in place or replaced. The runtime
// extension answers Cluster API with it, and the previews of diff and up predict that answer. It is pure.
package inplace
