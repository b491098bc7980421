// SPDX-License-Identifier: Apache-2.0

package suggest

import (
	"cmp"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
)

// mistakes is the maximum edit distance of a suggestion.
const mistakes = 2

// Best returns the result of Nearest, or else that of Longer.
func Best(name string, candidates []string) string {
	return cmp.Or(Nearest(name, candidates), Longer(name, candidates))
}

// Nearest returns a case-insensitive match, or else the candidate with the smallest edit distance. The distance must be
// at most two and less than the length of both strings. Ties are broken alphabetically. It returns "" if no candidate
// qualifies.
func Nearest(name string, candidates []string) string {
	best := ""
	least := mistakes + 1

	for _, candidate := range slices.Sorted(slices.Values(candidates)) {
		if strings.EqualFold(candidate, name) {
			return candidate
		}

		if d := distance(candidate, name); d < least && d < min(len(candidate), len(name)) {
			best = candidate
			least = d
		}
	}

	return best
}

// Longer returns the candidate that has name as its first or last camelCase word, such as "bondMode" for "mode". It
// returns "" unless exactly one matches.
func Longer(name string, candidates []string) string {
	if len(name) <= mistakes {
		return ""
	}

	capital := strings.ToUpper(name[:1]) + name[1:]
	hasWord := func(candidate string) bool {
		rest, begins := strings.CutPrefix(candidate, name)
		isFirstWord := begins && rest != "" && 'A' <= rest[0] && rest[0] <= 'Z'

		return isFirstWord || strings.HasSuffix(candidate, capital)
	}
	if found := xslices.Filter(candidates, hasWord); len(found) == 1 {
		return found[0]
	}

	return ""
}

// distance returns the Levenshtein distance.
func distance(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}

	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1

		for j := range len(b) {
			cost := diagonal
			if a[i] != b[j] {
				cost++
			}

			diagonal = row[j+1]
			row[j+1] = min(cost, row[j+1]+1, row[j]+1)
		}
	}

	return row[len(b)]
}
