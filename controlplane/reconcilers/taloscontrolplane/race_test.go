// SPDX-License-Identifier: Apache-2.0

//go:build race

package taloscontrolplane

// Run fewer control-plane simulations under the race detector, which makes each one several times slower.
func init() { defaultLives, defaultStride = 15, 8 }
