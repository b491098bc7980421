// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/config/config"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
)

const (
	suspectName  = `([\w.-]*(?i:key|token|secret|pass|credential|auth|bearer|psk|community)[\w.-]*)`
	suspectValue = `["']?([^\s"',]+)`
)

var (
	// assignments match a name and its value: in a config file or argument, in a container's env, and as two arguments.
	assignments = []*regexp.Regexp{
		regexp.MustCompile(suspectName + `["']?[ \t]*[=:][ \t]*` + suspectValue),
		regexp.MustCompile(`name["']?:\s*["']?` + suspectName + `["']?,?\s*["']?value["']?:\s*` + suspectValue),
		regexp.MustCompile(`--` + suspectName + `["']?,?\s+(?:- +)?` + suspectValue),
	}

	// directive matches a name and its value without a separator, as in .netrc.
	directive = regexp.MustCompile(suspectName + `[ \t]+` + suspectValue)

	// harmlessValue matches switches, small numbers, durations, paths, variables, flags and the start of a collection.
	harmlessValue = regexp.MustCompile(`^(?i:true|false|null|\d{1,5}|(\d+[hms])+)$|^([/{\[]|--|\$[({]|\$[A-Z_]+$)`)

	// loginName matches credential names that the rule possible-secret leaves out, because they are often harmless.
	loginName = regexp.MustCompile(`(?i:(^|[._-])(auth|authorization|bearer|psk|r[ow]community)$)|[a-z]Key$`)

	// keyName matches a name with the word "key", and credentialKey those among them that specify a credential.
	keyName       = regexp.MustCompile(`(?i)[\w.-]*keys?\b`)
	credentialKey = regexp.MustCompile(`(?i).*(api|access|account|auth|client|encryption|license|master|private|secret|shared|signing).*`)

	// secretFlag matches the flags of Kubernetes components that take a credential.
	secretFlag = regexp.MustCompile(`-(secret|password|token)$`)

	// commentLine and valueFirst match what keeps the name of a container's variable from being followed by its value.
	commentLine = regexp.MustCompile(`(?m)^\s*#.*$`)
	valueFirst  = regexp.MustCompile(`- (value:.*)\s+(name:.*)`)

	// publicText matches certificates and digests, which look random and are no secret.
	publicText = regexp.MustCompile(`-----BEGIN (CERTIFICATE|PUBLIC KEY)-----[^-]*-----|sha256:[0-9a-f]{64}`)

	longWord = regexp.MustCompile(`[A-Za-z0-9]{20,}`)

	// encodedKey matches 24 or more bytes in base64 with padding, and a UUID that is not the ID of a file system.
	encodedKey = regexp.MustCompile(`(?m)[A-Za-z0-9+/]{31,}=+(\s|["']|$)|(^|[\s"',])[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`)

	// unnamedCredential matches a one-word file, a password hash, and the login in upsmon.conf of Network UPS Tools.
	unnamedCredential = regexp.MustCompile(`\A\s*[^\s=]+=*\s*\z|:\$\w+\$|(?m:^\s*MONITOR\s)`)
)

// Suspects returns the JSON Pointers of the values that may be or contain a credential. It reports more than the rule
// possible-secret, because it decides what is written to Git before anyone has read it.
func Suspects(document config.Document) []string {
	leaves := merge.LeavesOf(document)
	pointers := slices.Concat(NamedSecrets(document), SecretPairs(leaves))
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
	case parent == "extraArgs":
		return secretFlag.MatchString(name) && !harmlessValue.MatchString(text)
	case parent == "extraTags", strings.HasSuffix(strings.ToLower(parent), "headers"):
		return suggestsSecret(name) || MayHoldCredential(text)
	default:
		return (isManifest(leaf.Pointer) || isArgument || isVariable || isPairValue) && MayHoldCredential(text)
	}
}

// isPrivate reports whether a file mode lets only the owner read.
func isPrivate(mode string) bool {
	const readable, readableByOwner = 0o444, 0o400

	bits, _ := strconv.ParseUint(mode, 0, 32) // an absent mode gives 0

	return bits&readable == readableByOwner
}

func isSecretFile(name, content string) bool {
	return suggestsSecret(name) || unnamedCredential.MatchString(content) || assignsSecret(directive, content) || MayHoldCredential(content)
}

// MayHoldCredential reports whether a string assigns to a secret-like name, or has a login or a random-looking word.
func MayHoldCredential(text string) bool {
	private := publicText.ReplaceAllString(text, "")
	random := encodedKey.MatchString(private) || slices.ContainsFunc(longWord.FindAllString(private, -1), looksRandom)

	return assignsInAnyForm(text) || random || hasLogin("", text)
}

// IsPlainManifest reports whether a value from Suspects is a manifest with only weak signs of a credential: random
// words or generic names with "key". Helm charts are full of both, so they do not count in text that is already in Git.
func IsPlainManifest(pointer, text string) bool {
	withoutKeys := keyName.ReplaceAllStringFunc(text, credentialKey.FindString)

	return isManifest(pointer) && !assignsInAnyForm(withoutKeys) && !hasLogin("", text)
}

func isManifest(pointer string) bool {
	parent, name := lastTokens(pointer)

	return name == "manifest" || (name == "contents" && isIndex(parent))
}

// assignsInAnyForm reports whether text assigns to a secret-like name, even with "value:" before "name:".
func assignsInAnyForm(text string) bool {
	reordered := valueFirst.ReplaceAllString(commentLine.ReplaceAllString(text, ""), "$2\n$1")

	return slices.ContainsFunc(assignments, func(form *regexp.Regexp) bool { return assignsSecret(form, text+"\n"+reordered) })
}

func assignsSecret(form *regexp.Regexp, text string) bool {
	return slices.ContainsFunc(form.FindAllStringSubmatch(text, -1), func(match []string) bool {
		name, value := match[1], match[2]

		isSchedulingField := name == "key" || name == "topologyKey"

		return !isSchedulingField && (suggestsSecret(name) || loginName.MatchString(name)) && !harmlessValue.MatchString(value)
	})
}

var digitRun = regexp.MustCompile(`\d+`)

// looksRandom reports whether a word has more than two runs of digits. An identifier has at most a version or two.
func looksRandom(word string) bool {
	const runsInIdentifier = 2

	return len(digitRun.FindAllString(word, runsInIdentifier+1)) > runsInIdentifier
}
