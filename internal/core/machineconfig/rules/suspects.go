// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"go.yaml.in/yaml/v4"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/text/credential"
)

var (
	// secretFlag matches the flags of Kubernetes components that take a credential.
	secretFlag = regexp.MustCompile(`-(secret|password|token)$`)

	// publicText matches certificates and digests, which look random and are no secret.
	publicText = regexp.MustCompile(`-----BEGIN (CERTIFICATE|PUBLIC KEY)-----[^-]*-----|sha256:[0-9a-f]{64}`)

	longWord = regexp.MustCompile(`[A-Za-z0-9]{20,}`)

	// encodedKey matches 24 or more bytes in base64 with padding, and a UUID that is not the ID of a file system.
	encodedKey = regexp.MustCompile(`(?m)[A-Za-z0-9+/]{31,}=+(\s|["']|$)|(^|[\s"',])[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`)

	// unnamedCredential matches a one-word file, a password hash, and the login in upsmon.conf of Network UPS Tools.
	unnamedCredential = regexp.MustCompile(`\A\s*[^\s=]+=*\s*\z|:\$\w+\$|(?m:^\s*MONITOR\s)`)
)

// Suspects returns the JSON Pointers of the values that may be or contain a credential. It reports more than
// Credentials, because it decides what is written to Git before anyone has read it.
func Suspects(document config.Document) []string {
	leaves := merge.LeavesOf(document)
	pointers := Credentials(document)
	texts := textsByPointer(leaves)

	for _, leaf := range leaves {
		if isSuspect(leaf, texts) {
			pointers = append(pointers, leaf.Pointer)
		}
	}

	return pointers
}

// isSuspect reports whether a value may be a secret. texts has all values of its document, by pointer.
func isSuspect(leaf merge.Leaf, texts map[string]string) bool {
	text := texts[leaf.Pointer]
	parent, name := lastTokens(leaf.Pointer)
	_, isVariable := variable(leaf)

	isArgument := slices.Contains([]string{"extraKernelArgs", "args", "command", "entrypoint"}, parent)
	isPairValue := name == "value" && isIndex(parent)

	switch {
	case text == "":
		return false
	case IsFileContent(leaf):
		owner := strings.TrimSuffix(leaf.Pointer, name)

		file := texts[owner+"path"] + texts[owner+"mountPath"] + texts[owner+"name"]

		return HasCredentialLine(leaf) || isPrivate(texts[owner+"permissions"]+texts[owner+"mode"]) || isSecretFile(file, text)
	case isManifest(leaf.Pointer) && mayBeBrokenSecret(text):
		return true
	case parent == "extraArgs":
		return secretFlag.MatchString(name) && !credential.IsHarmless(text)
	case parent == "extraTags", strings.HasSuffix(strings.ToLower(parent), "headers"):
		return credential.IsName(name) || MayHoldCredential(text)
	default:
		return (isManifest(leaf.Pointer) || isArgument || isVariable || isPairValue) && MayHoldCredential(text)
	}
}

// mayBeBrokenSecret reports whether manifests mention a Secret, and have a syntax error that could hide its data.
func mayBeBrokenSecret(text string) bool {
	return strings.Contains(text, "Secret") && eachManifest(text, func(*yaml.Node) bool { return true }) != nil
}

// isPrivate reports whether a file mode lets only the owner read.
func isPrivate(mode string) bool {
	const readable, readableByOwner = 0o444, 0o400

	bits, _ := strconv.ParseUint(mode, 0, 32) // an absent mode gives 0

	return bits&readable == readableByOwner
}

func isSecretFile(name, content string) bool {
	return credential.IsName(name) || unnamedCredential.MatchString(content) || credential.MayFollowName(content) || MayHoldCredential(content)
}

// MayHoldCredential reports whether a string assigns to a secret-like name, or has a login or a random-looking word.
func MayHoldCredential(text string) bool {
	private := publicText.ReplaceAllString(text, "")
	random := encodedKey.MatchString(private) || slices.ContainsFunc(longWord.FindAllString(private, -1), looksRandom)

	return credential.MayBeAssigned(text) || random || hasLogin("", text)
}

// IsPlainManifest reports whether a value from Suspects is a manifest with only weak signs of a credential: random
// words or generic names with "key". Helm charts are full of both, so they do not count in text that is already in Git.
func IsPlainManifest(pointer, text string) bool {
	return isManifest(pointer) && !credential.IsAssigned(text) && !hasLogin("", text)
}

func isManifest(pointer string) bool {
	parent, name := lastTokens(pointer)

	return name == "manifest" || (name == "contents" && isIndex(parent))
}

var digitRun = regexp.MustCompile(`\d+`)

// looksRandom reports whether a word has more than two runs of digits. An identifier has at most a version or two.
func looksRandom(word string) bool {
	const runsInIdentifier = 2

	return len(digitRun.FindAllString(word, runsInIdentifier+1)) > runsInIdentifier
}
