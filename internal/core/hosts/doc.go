// SPDX-License-Identifier: Apache-2.0

// Package hosts decides which TalosHost a Machine claims, when the host receives its config, and whether it is reset.
//
// It is pure. The infrastructure provider, the Talos adapter and the CLI import it.
package hosts
