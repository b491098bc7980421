// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"maps"
	"slices"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/config/config"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/text/credential"
)

// Credentials returns the sorted JSON Pointers of the values that no command writes for Git. Those are the values that
// output masks, except the files, manifests and variables that show no sign of a credential.
func Credentials(document config.Document) []string {
	leaves := merge.LeavesOf(document)
	pointers := slices.Concat(NamedSecrets(document), secretPairs(leaves), slices.Collect(maps.Keys(PlainSecrets(document))))

	for _, leaf := range leaves {
		if leaf.Value.Secret() && showsCredential(leaf) {
			pointers = append(pointers, leaf.Pointer)
		}
	}

	slices.Sort(pointers)

	return slices.Compact(pointers)
}

func showsCredential(leaf merge.Leaf) bool {
	text := leaf.Value.Reveal()
	_, name := lastTokens(leaf.Pointer)

	// A name that is only "key" is too generic to count.
	isNamed := name != "key" && credential.IsName(name) && !credential.IsHarmless(text)

	return isNamed || isProxyLogin(leaf) || HasCredentialLine(leaf) || HoldsCredential(text)
}

// isProxyLogin reports whether a proxy's variable has anything before an @, even without the colon of a login.
func isProxyLogin(leaf merge.Leaf) bool {
	name, _ := variable(leaf)
	value := placeholderLogin.ReplaceAllString(strings.TrimPrefix(leaf.Value.Reveal(), name+"="), "$1")

	return strings.HasSuffix(strings.ToLower(name), "proxy") && strings.Contains(value, "@")
}

// HoldsCredential reports whether any text, such as a file or a manifest, shows that it has a credential.
func HoldsCredential(text string) bool {
	return credential.IsAssigned(text) || plainText("", text) != nil || hasBareLogin(text)
}

// hasBareLogin reports whether a word of the text is a login without a scheme, such as user:password@host.
func hasBareLogin(text string) bool {
	if !strings.Contains(text, "@") {
		return false
	}

	words := strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(" \t\r\n\"',=", r) })

	return slices.ContainsFunc(words, func(word string) bool {
		return !strings.Contains(word, "://") && merge.HasUserInfo(placeholderLogin.ReplaceAllString(word, "$1"))
	})
}
