// SPDX-License-Identifier: Apache-2.0

//go:build !faketime

package tier

// Virtual reports whether the tests run in virtual time.
const Virtual = false
