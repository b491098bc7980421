// SPDX-License-Identifier: Apache-2.0

// Package hosts decides the life cycle of a TalosHost: which one a Machine claims, when it receives its config, and
// whether it is reset.
//
// It is pure. The infrastructure provider, the Talos adapter and the CLI import it.
package hosts
