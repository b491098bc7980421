// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"go.yaml.in/yaml/v4"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/text/credential"
)

var (
	errSecretManifest = errors.New("has a manifest of kind Secret with data, which anyone who can read the patch would see: " +
		"keep the manifest in a Secret and refer to its key (contentsFrom, manifestFrom: secretKeyRef)")
	errAuthorization = errors.New("is a credential, which anyone who can read the patch would see: " +
		"keep it in a Secret and refer to its key (headersFrom, extraManifestHeadersFrom: secretKeyRef)")
	errPrivateKey = errors.New("has a private key, which anyone who can read the patch would see: " +
		"keep the text in a Secret and refer to its key (contentFrom, contentsFrom, and so on: secretKeyRef)")
	errUserInfo = errors.New("has a user or password in a URL, which anyone who can read the patch would see: " +
		"remove it; for registries use TalosClusterConfig.spec.registries[].authSecretRef")
	errRegistryLogin = errors.New("has a password or token for a registry, which anyone who can read the patch would see: " +
		"use TalosClusterConfig.spec.registries[].authSecretRef, or keep the text in a Secret and refer to its key (contentFrom: secretKeyRef)")
	errQuery = errors.New("has a token, key or password in the query of a URL, which anyone who can read the patch would see: " +
		"remove it, and send it as a header from a Secret (extraManifestHeadersFrom, headersFrom: secretKeyRef), or keep the whole text in a Secret " +
		"if the field has a reference variant (contentsFrom, manifestFrom, contentFrom, envFrom, and so on)")
)

// loginURL matches a URL with a password anywhere in a string. A username alone ("ssh://git@host") does not match.
var loginURL = regexp.MustCompile(`[A-Za-z][A-Za-z0-9+.-]*://[^\s/?#@:"']*:[^\s/?#@"']+@`)

// registryLogin matches registry credentials in a containerd config file or customization.
var registryLogin = regexp.MustCompile(`registry\.configs\.[^\n]*\.auth\][^\[]*?\b(?:password|auth|identitytoken|identity_token)\s*=\s*["'][^"'\n]`)

// privateKey matches the PEM header of any private key, including inside JSON.
var privateKey = regexp.MustCompile(`-----BEGIN ([A-Z0-9]+ )*PRIVATE KEY( BLOCK)?-----`)

// credentialHeaders lists the HTTP headers that carry credentials, in lowercase.
var credentialHeaders = []string{
	"authorization", "proxy-authorization", "cookie",
	"private-token", "job-token", "deploy-token", "x-auth-token", "x-api-key", "x-vault-token",
}

// wholeURL matches a string that consists of one URL.
var wholeURL = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9+.-]*://\S*$`)

// addressFields lists the name suffixes of fields that hold an address, with or without a scheme.
var addressFields = []string{"url", "urls", "endpoint", "endpoints", "server", "servers"}

// plainSecrets finds unambiguous credentials in free-text fields, which Talos does not redact. Patches are usually stored in
// Git and widely readable. It skips the pointers in secrets, whose values came from Secrets. Errors never contain a value.
func plainSecrets(patch *merge.Patch, secrets []string) []Finding {
	var findings []Finding

	for _, part := range patch.Documents() {
		if part.Document == nil {
			continue
		}

		for pointer, err := range PlainSecrets(part.Document) {
			if !merge.WithinAny(pointer, secrets) {
				findings = append(findings, Finding{Document: part.ID, Field: pointer, Err: err})
			}
		}
	}

	sortFindings(findings)

	return findings
}

// PlainSecrets returns an error for each plaintext credential in a document, keyed by JSON Pointer.
func PlainSecrets(document config.Document) map[string]error {
	found := map[string]error{}

	for _, leaf := range merge.LeavesOf(document) {
		if err := plainText(leaf.Pointer, leaf.Value.Reveal()); err != nil {
			found[leaf.Pointer] = err
		}
	}

	return found
}

// plainText returns why the text of the field at pointer is a credential, or nil.
func plainText(pointer, text string) error {
	switch {
	case isAuthorization(pointer):
		return errAuthorization
	// The cheap substring checks rule out most values.
	case strings.Contains(text, "@") && hasLogin(pointer, text):
		return errUserInfo
	case strings.Contains(text, "?") && hasCredentialQuery(pointer, text):
		return errQuery
	case holdsSecretManifest(text):
		return errSecretManifest
	case privateKey.MatchString(text):
		return errPrivateKey
	case registryLogin.MatchString(text):
		return errRegistryLogin
	default:
		return nil
	}
}

// placeholderLogin matches user info whose password is a variable or a documentation placeholder.
var placeholderLogin = regexp.MustCompile(`(^|://)[^\s/?#@:"']*:[${<*][^\s/?#@"']*@`)

// hasLogin reports whether the text of the field at pointer has a URL with a login. Placeholder passwords do not count.
func hasLogin(pointer, text string) bool {
	text = placeholderLogin.ReplaceAllString(text, "$1")

	return loginURL.MatchString(text) || ((isAddress(pointer) || wholeURL.MatchString(text)) && merge.HasUserInfo(text))
}

// placeholder matches a query value that is a shell variable, template expression or documentation placeholder.
var placeholder = regexp.MustCompile(`=(?:\$|\{|<|\*)[^&\s]*`)

// hasCredentialQuery reports whether text contains a credential in a URL's query. Address fields may omit the scheme.
func hasCredentialQuery(pointer, text string) bool {
	if isAddress(pointer) && !strings.Contains(text, "://") {
		text = "https://" + text
	}

	return merge.HasCredentialQuery(placeholder.ReplaceAllString(text, "="))
}

// isAuthorization reports whether the pointer is a credential in any header map, including custom headers such as
// X-Gitlab-Token.
func isAuthorization(pointer string) bool {
	parent, name := lastTokens(pointer)

	return strings.HasSuffix(strings.ToLower(parent), "headers") && (slices.Contains(credentialHeaders, strings.ToLower(name)) || credential.IsName(name))
}

// isAddress reports whether the field holds an address or a list of addresses.
func isAddress(pointer string) bool {
	parent, name := lastTokens(pointer)

	return slices.ContainsFunc(addressFields, func(field string) bool {
		return strings.HasSuffix(strings.ToLower(name), field) || (isIndex(name) && strings.HasSuffix(strings.ToLower(parent), field))
	})
}

func isIndex(token string) bool { return token != "" && strings.Trim(token, "0123456789") == "" }

func lastTokens(pointer string) (parent, name string) {
	last := strings.LastIndexByte(pointer, '/')
	if last < 0 {
		return "", pointer
	}

	return pointer[strings.LastIndexByte(pointer[:last], '/')+1 : last], pointer[last+1:]
}

// holdsSecretManifest reports whether text is a YAML stream that contains a Kubernetes Secret with data.
func holdsSecretManifest(text string) (found bool) {
	if !strings.Contains(text, "Secret") {
		return false
	}

	// Ignore everything after a syntax error.
	_ = eachManifest(text, func(manifest *yaml.Node) bool {
		found = isSecretWithData(manifest, 0)

		return !found
	})

	return found
}

// maxLists limits recursion into manifest lists, because an alias can make a list contain itself.
const maxLists = 3

// isSecretWithData reports whether the manifest is, or lists, a Secret with data. lists is the current nesting depth.
func isSecretWithData(manifest *yaml.Node, lists int) bool {
	holdsSecret := func(items *yaml.Node) bool {
		return items.Kind == yaml.SequenceNode &&
			slices.ContainsFunc(items.Content, func(item *yaml.Node) bool { return isSecretWithData(item, lists+1) })
	}
	if lists < maxLists && slices.ContainsFunc(manifestFields(manifest, "items"), holdsSecret) {
		return true
	}

	isSecret := func(kind *yaml.Node) bool { return kind.Value == "Secret" }
	hasEntries := func(data *yaml.Node) bool { return data.Kind == yaml.MappingNode && len(data.Content) > 0 }

	// Talos uses only the last duplicate, but the patch exposes all of them.
	data := slices.Concat(manifestFields(manifest, "data"), manifestFields(manifest, "stringData"))

	return slices.ContainsFunc(manifestFields(manifest, "kind"), isSecret) && slices.ContainsFunc(data, hasEntries)
}

// environments are the names of fields that hold environment variables, as a map or as a list of NAME=value.
var environments = []string{"env", "environment", "variables"}

// namedSecrets finds environment variables and assignments in files whose names suggest a secret.
func namedSecrets(patch *merge.Patch, secrets []string) []Finding {
	var findings []Finding

	for _, part := range patch.Documents() {
		if part.Document == nil {
			continue
		}

		leaves := merge.LeavesOf(part.Document)
		findings = append(findings, namedPairs(part.ID, leaves, secrets)...)

		for _, leaf := range leaves {
			if HasCredentialLine(leaf) && !merge.WithinAny(leaf.Pointer, secrets) {
				findings = append(findings, findingf(part.ID, leaf.Pointer, "appears to contain a credential, which anyone who can read the patch can see: "+
					"store the file in a Secret and reference its key (contentFrom, contentsFrom: secretKeyRef), or convert it with --secrets-file"))
			}

			if name, ok := variable(leaf); ok && credential.IsName(name) && !merge.WithinAny(leaf.Pointer, secrets) {
				findings = append(findings, findingf(part.ID, leaf.Pointer,
					"the variable %s appears to hold a secret, which can be read in the patch and on the machine: keep the value in a Secret and refer to its key (envFrom, environmentFrom, variablesFrom: secretKeyRef)",
					name))
			}
		}
	}

	return findings
}

// NamedSecrets returns the JSON Pointers of non-empty environment variables whose names suggest a secret.
func NamedSecrets(document config.Document) []string {
	var found []string

	for _, leaf := range merge.LeavesOf(document) {
		name, ok := variable(leaf)
		if ok && credential.IsName(name) && leaf.Value.Reveal() != "" && leaf.Value.Reveal() != name+"=" {
			found = append(found, leaf.Pointer)
		}
	}

	return found
}

// variable returns the name of the environment variable that a leaf sets.
func variable(leaf merge.Leaf) (string, bool) {
	parent, name := lastTokens(leaf.Pointer)
	if !slices.Contains(environments, parent) {
		return "", false
	}

	if !isIndex(name) {
		return name, true
	}

	name, _, named := strings.Cut(leaf.Value.Reveal(), "=")

	return name, named
}
