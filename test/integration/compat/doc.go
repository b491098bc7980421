// SPDX-License-Identifier: Apache-2.0

// Package compat verifies that the machinery of older Talos minors accepts the configs that Ichor renders for them. A
// binary can link only one machinery version, so the older ones are separate binaries; see test/tools.
package compat
