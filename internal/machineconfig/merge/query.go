// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"regexp"
	"strings"
)

// credentialQuery matches URL query parameters with credential-like names. Some keywords match as any suffix (accessToken),
// and others only as a separate word (api-key, but not monkey).
var credentialQuery = regexp.MustCompile(
	`(?i)://\S*[?&;](?:[a-z0-9_.-]*(?:token|secret|password|passwd|apikey|authkey|accesskey|secretkey|privatekey|signature|credentials?)` +
		`|(?:[a-z0-9_.-]*[_.-])?(?:key|sig|auth|pass|pwd|jwt))=[^&\s"'` + "`]")

// HasCredentialQuery reports whether text contains a URL with a credential in its query ("?token=...").
func HasCredentialQuery(text string) bool {
	return strings.Contains(text, "?") && credentialQuery.MatchString(text)
}
