// SPDX-License-Identifier: Apache-2.0

//go:build !long

package tier

// Long reports whether the long tier runs, which the build tag long selects.
const Long = false
