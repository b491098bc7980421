// SPDX-License-Identifier: Apache-2.0

//go:build race

package taloscontrolplane

// The race detector makes each run several times slower.
func init() { defaultLives, defaultStride = 15, 8 }
