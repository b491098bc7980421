// SPDX-License-Identifier: Apache-2.0

//go:build race

package validation

// allocationFactor accounts for the race detector, which makes sync.Pool drop items at random.
const allocationFactor = 6
