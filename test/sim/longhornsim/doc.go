// SPDX-License-Identifier: Apache-2.0

// Package longhornsim simulates Longhorn on a real API server: it installs Longhorn's CRDs and webhook, and reconciles
// the objects as longhorn-manager does. Volumes attach to nodes; replicas are placed on disks, fail, and are rebuilt
// and evicted; instance managers have pods and disruption budgets. No data is stored: machines, disks and processes are
// modeled.
//
// A Sim is a single controller whose decisions come from the pure package model. Its clock is injected. With a fake
// clock, time passes only in Advance, and tests are deterministic.
//
// The conformance table in this package's tests states each simulated behavior with its source. README.md describes
// usage and the differences from Longhorn.
//
// It is not pure, and only packages under test/ and commands that start the test environment may import it.
package longhornsim
