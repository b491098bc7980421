// SPDX-License-Identifier: Apache-2.0

package suggest_test

import (
	"testing"

	"github.com/maesh-dev/ichor/internal/core/text/suggest"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// Nearest suggests a candidate that differs only in case, or else the closest one within two edits. The edits must
// leave some character unchanged. Each case has the name, the candidates and the suggestion, or "" for none.
func TestMisspelledNameGetsASimilarSuggestion(t *testing.T) {
	t.Parallel()

	fields := []string{"provisioning", "mount", "name", "minSize", "maxSize", "up"}

	tests := map[string]struct {
		name       string
		candidates []string
		want       string
	}{
		"extra character":                 {"provisionning", fields, "provisioning"},
		"missing character":               {"mont", fields, "mount"},
		"changed characters":              {"mounds", fields, "mount"},
		"case":                            {"MAXSIZE", fields, "maxSize"},
		"case difference wins over edits": {"MINSIZE", []string{"MINSIZ", "minSize"}, "minSize"},
		"ties are alphabetical":           {"mixSize", fields, "maxSize"},
		"nothing near":                    {"filesystem", fields, ""},
		"all characters wrong":            {"xy", fields, ""},
		"too short to match":              {"u", fields, ""},
		"nothing to choose from":          {"mount", nil, ""},
		"exact name":                      {"mount", fields, "mount"},
		"three characters wrong":          {"moxxxt", fields, ""},
	}

	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			check.EqualIn(t, name, tc.want, suggest.Nearest(tc.name, tc.candidates))
		})
	}
}

func TestPartialNameSuggestsTheOnlyNameThatStartsOrEndsWithIt(t *testing.T) {
	t.Parallel()

	fields := []string{"bondMode", "vlanMode", "lacpRate", "hardwareAddr", "mtu", "minSize"}

	tests := map[string]struct{ name, want string }{
		"the last word":        {"rate", "lacpRate"},
		"the first words":      {"hardware", "hardwareAddr"},
		"of several":           {"mode", ""},
		"no word of its own":   {"ardwareAddr", ""},
		"part of a first word": {"hard", ""},
		"too short":            {"mi", ""},
		"nothing":              {"", ""},
	}

	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			check.EqualIn(t, name, tc.want, suggest.Longer(tc.name, fields))
		})
	}
}
