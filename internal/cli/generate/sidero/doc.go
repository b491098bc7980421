// SPDX-License-Identifier: Apache-2.0

// Package sidero knows Sidero Labs' Talos providers and their community fork, and converts their manifests to Ichor's.
//
// Convert builds the config that the old bootstrap provider would generate, reduces it to a patch as migrate does with
// the config of a node, and compares Ichor's result with it. It reads and writes no file, and only the CLI imports it.
package sidero
