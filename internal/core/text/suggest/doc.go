// SPDX-License-Identifier: Apache-2.0

// Package suggest finds the closest match for a misspelled name. It is pure.
package suggest
