// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"regexp"
	"strconv"
	"strings"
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
		if hasUser(firstWord(rest)) {
			return true
		}
	}

	return false
}

// cutAtAny returns the text before the first of the characters.
func cutAtAny(text, characters string) string {
	if end := strings.IndexAny(text, characters); end >= 0 {
		return text[:end]
	}

	return text
}

// firstWord returns the text up to the first white space, quote or angle bracket, where a URL ends.
func firstWord(text string) string { return cutAtAny(text, " \t\r\n\"'<>`") }

// hasUser reports whether the part of a URL after the scheme has user info.
func hasUser(rest string) bool {
	authority := authorityOf(rest)

	return strings.Contains(authority, "@") || slashInPassword(authority, rest)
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
