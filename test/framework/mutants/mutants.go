// SPDX-License-Identifier: Apache-2.0

// Package mutants turns a fuzz target into a seeded property test, which a plain go test runs.
package mutants

import (
	"math/rand/v2"
	"slices"
	"testing"
)

const perSample = 200

// tokens mean something to YAML, JSON, a shell or a terminal.
var tokens = []string{"\n", "---\n", " ", "\t", ": ", "- ", "&a ", "*a", "<<: ", "{", "}", "[", "]", ",", `"`, "'", `\`, "#", "|", "null", "\x00", "\x1b[2J", "\r", "\xff", "\u202e"}

// Add adds each sample to the corpus, and copies of it with a few random edits. They are the same in each run.
func Add(f *testing.F, samples ...string) {
	f.Helper()

	random := rand.New(rand.NewPCG(1, 2)) //nolint:gosec // The seed is fixed on purpose.

	for _, sample := range samples {
		f.Add(sample)

		for range perSample {
			text := []byte(sample)

			for range 1 + random.IntN(3) {
				from := random.IntN(len(text) + 1)
				to := min(from+random.IntN(4), len(text))
				text = slices.Replace(text, from, to, []byte(tokens[random.IntN(len(tokens))])...)
			}

			f.Add(string(text))
		}
	}
}
