// SPDX-License-Identifier: Apache-2.0

package credential

import (
	"slices"
	"strings"
)

// secretWords are words in a variable name that suggest a secret.
var secretWords = []string{"token", "secret", "password", "key"}

// gluedSecretWords match as word suffixes, as in TS_AUTHKEY and PGPASSWORD. "key" alone would match too many words.
var gluedSecretWords = []string{"token", "secret", "password", "authkey", "apikey", "accesskey", "secretkey", "privatekey"}

// lastSecretWords suggest a secret only at the end of a name, so CREDENTIALS_FILE does not match. lastHarmlessWords are
// exceptions.
var (
	lastSecretWords   = []string{"pass", "passwd", "credential", "credentials"}
	lastHarmlessWords = []string{"bypass", "compass"}
)

// IsName reports whether a name suggests a secret. It matches whole words and suffixes, so not KEYBOARD.
func IsName(variable string) bool {
	words := strings.FieldsFunc(strings.ToLower(variable), func(r rune) bool { return (r < 'a' || r > 'z') && (r < '0' || r > '9') })

	if len(words) == 0 {
		return false
	}

	last := words[len(words)-1]
	endsOn := func(end string) bool { return strings.HasSuffix(last, end) }

	if slices.ContainsFunc(lastSecretWords, endsOn) && !slices.Contains(lastHarmlessWords, last) {
		return true
	}

	return slices.ContainsFunc(words, func(word string) bool {
		return slices.Contains(secretWords, word) || slices.ContainsFunc(gluedSecretWords, func(end string) bool { return strings.HasSuffix(word, end) })
	})
}
