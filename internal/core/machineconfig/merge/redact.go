// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
)

// Shorter values and parts of values would match unrelated text by chance.
const (
	shortestSecret = 4
	shortestLine   = 12
)

var (
	// credentialWord finds the tokens and keys inside files and manifests.
	credentialWord = regexp.MustCompile(`[\w+.~-]{12,}`)

	// randomWord finds what may be a token or key of an earlier config.
	randomWord = regexp.MustCompile(`[A-Za-z0-9+]{16,}`)

	userInfo = regexp.MustCompile(`://[^/@\s]+@`)
)

// Redactor returns a function that masks a machine config's secrets, and further values, in other text such as a log.
func Redactor(config []byte, values ...string) (func(string) string, error) {
	provider, err := configloader.NewFromBytes(config)
	if err != nil {
		return nil, errors.New("the machine config cannot be decoded") // The error may quote it.
	}

	secrets := xslices.FlatMap(values, spellings)

	for _, document := range provider.Documents() {
		for _, leaf := range LeavesOf(document) {
			if leaf.Value.Secret() {
				secrets = append(secrets, spellings(leaf.Value.Reveal())...)
			}
		}
	}

	replacer := Masker(secrets)

	return func(text string) string { return maskByShape(replacer.Replace(text)) }, nil
}

// maskByShape masks what looks like a secret: the user info of URLs, and long words with a digit.
func maskByShape(text string) string {
	text = userInfo.ReplaceAllString(text, "://"+Mask+"@")

	return randomWord.ReplaceAllStringFunc(text, func(word string) string {
		if hasDigit(word) {
			return Mask
		}

		return word
	})
}

func hasDigit(word string) bool { return strings.ContainsAny(word, "0123456789") }

// spellings returns the forms in which a program may print a secret value or a part of it.
func spellings(value string) []string {
	var all []string

	if value = strings.TrimSpace(value); len(value) >= shortestSecret {
		quoted := strconv.Quote(value)
		all = append(all, value, quoted[1:len(quoted)-1])
	}

	for line := range strings.Lines(value) {
		if line = strings.TrimSpace(line); len(line) >= shortestLine {
			all = append(all, line)
		}
	}

	for _, word := range credentialWord.FindAllString(value, -1) {
		if hasDigit(word) {
			all = append(all, word)
		}
	}

	return all
}

// Masker returns a replacer that masks the texts, longest first, so that no text is masked only in part.
func Masker(texts []string) *strings.Replacer {
	slices.SortFunc(texts, func(a, b string) int { return cmp.Or(cmp.Compare(len(b), len(a)), cmp.Compare(a, b)) })

	return strings.NewReplacer(xslices.FlatMap(slices.Compact(texts), func(text string) []string { return []string{text, Mask} })...)
}
