// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"regexp"
	"strconv"
	"strings"

	"github.com/maesh-dev/ichor/internal/core/text/credential"
)

var (
	userName = regexp.MustCompile(`^[A-Za-z0-9._~%+-]+$`)
	digest   = regexp.MustCompile(`@[A-Za-z0-9+._-]+:[0-9a-fA-F]{32,}$`)
)

// HasUserInfo reports whether text contains a URL with a username or password, or consists of one without a scheme
// ("user:password@host"). "user@host" without a scheme is not a credential.
func HasUserInfo(text string) bool {
	if !strings.Contains(text, "@") {
		return false
	}

	if !strings.Contains(text, "://") {
		return !strings.ContainsAny(text, " \t\r\n") && !digest.MatchString(text) && hasPassword(text)
	}

	for _, rest, found := strings.Cut(text, "://"); found; _, rest, found = strings.Cut(rest, "://") {
		url := cutAtAny(rest, " \t\r\n\"'<>`") // White space, a quote or an angle bracket ends a URL.
		if authority := authorityOf(url); strings.Contains(authority, "@") || slashInPassword(authority, url) {
			return true
		}
	}

	return false
}

// spellsCredential reports whether a value must be masked in any field.
func spellsCredential(text string) bool {
	return HasUserInfo(text) || HasCredentialQuery(text) || credential.IsAssigned(text)
}

// cutAtAny returns the text before the first of the characters.
func cutAtAny(text, characters string) string {
	if end := strings.IndexAny(text, characters); end >= 0 {
		return text[:end]
	}

	return text
}

// hasPassword reports whether a URL without a scheme has a password.
func hasPassword(text string) bool {
	authority := authorityOf(text)

	name, _, ok := strings.Cut(authority, ":")
	if !ok || !userName.MatchString(name) || strings.EqualFold(name, "mailto") {
		return false
	}

	return strings.Contains(authority, "@") || slashInPassword(authority, text)
}

func authorityOf(text string) string { return cutAtAny(text, "/?#") }

// slashInPassword reports whether a URL such as user:pa/ss@host has a password. Its "/", "?" or "#" cuts the authority
// short, which leaves an invalid port.
func slashInPassword(authority, rest string) bool {
	name, port, ok := strings.Cut(authority, ":")
	if !ok || strings.HasPrefix(name, "[") {
		return false
	}

	if _, err := strconv.ParseUint(port, 10, 16); err == nil {
		return false
	}

	// A URL may end its host with a bare colon.
	return port != "" && strings.Contains(rest[len(authority):], "@")
}

// credentialQuery matches URL query parameters with credential-like names. Some keywords match as any suffix
// (accessToken), and others only as a separate word (api-key, but not monkey).
var credentialQuery = regexp.MustCompile(
	`(?i)://\S*[?&;](?:[a-z0-9_.-]*(?:token|secret|password|passwd|apikey|authkey|accesskey|secretkey|privatekey|signature|credentials?)` +
		`|(?:[a-z0-9_.-]*[_.-])?(?:key|sig|auth|pass|pwd|jwt))=[^&\s"'` + "`]")

// HasCredentialQuery reports whether text contains a URL with a credential in its query ("?token=...").
func HasCredentialQuery(text string) bool {
	return strings.Contains(text, "?") && credentialQuery.MatchString(text)
}
