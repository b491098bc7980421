// SPDX-License-Identifier: Apache-2.0

// Package harness starts a test management cluster with package management, from the binaries that package tools
// builds. It adds what only tests need: an audit log, Pods that run as processes, and reserved ports.
//
// Tests, the demo and the benchmarks use it. StartManagementCluster needs no testing.T; tests use ForTest. It is not
// pure, and only packages under test/ and commands that start the test environment may import it.
package harness
