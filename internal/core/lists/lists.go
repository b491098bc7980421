// SPDX-License-Identifier: Apache-2.0

// Package lists has the searches that the packages slices and xslices lack. It is pure.
package lists

import "slices"

// First returns the first item that matches, or the zero value.
func First[T any](items []T, matches func(T) bool) (first T) {
	if i := slices.IndexFunc(items, matches); i >= 0 {
		return items[i]
	}

	return first
}

// Count returns the number of items that match.
func Count[T any](items []T, matches func(T) bool) (count int) {
	for _, item := range items {
		if matches(item) {
			count++
		}
	}

	return count
}
