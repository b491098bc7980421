// SPDX-License-Identifier: Apache-2.0

// Package scenario runs end-to-end tests, from user-written objects to ready Nodes, in the environment of package stage. A
// package's tests share a Suite. Each Scenario runs in its own namespace and checks the invariants after every step. This
// package's tests cover the bootstrap provider and the simulated infrastructure. Other packages define their own scenarios.
//
// It is not pure, and only tests may import it.
package scenario
