// SPDX-License-Identifier: Apache-2.0

// Package convert turns Talos patches and complete machine configs into a TalosConfigPatch. Nothing is dropped
// silently: credentials move to a Secret, Cluster values and stock installer images become notes, and unsupported
// settings are reported with their location and an alternative. Each converted document is turned back into a Talos
// document and compared with the input.
//
// Messages never include a value that could be secret. The package is pure, and only the CLI imports it.
package convert
