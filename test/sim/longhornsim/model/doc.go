// SPDX-License-Identifier: Apache-2.0

// Package model implements Longhorn's behavior as a function of objects and time. A State holds the objects and their
// machines, and Settle changes it until nothing more happens at that instant. The admission rules are here too.
//
// Each rule cites its source in longhorn-manager, version 1.12 unless noted. The conformance table in package
// longhornsim's tests checks the rules against Longhorn's known behavior.
//
// The package is pure: it uses no clock and no randomness. Only package longhornsim imports it.
package model
