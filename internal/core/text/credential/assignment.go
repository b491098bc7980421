// SPDX-License-Identifier: Apache-2.0

package credential

import (
	"regexp"
	"slices"
	"strings"
)

const (
	stemChoice   = "key|token|secret|pass|credential|auth|bearer|psk|community"
	suspectName  = `([\w.-]*(?i:` + stemChoice + `)[\w.-]*)`
	suspectValue = `["']?([^\s"',]+)`
)

var stems = strings.Split(stemChoice, "|")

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

	// loginName matches credential names that IsName leaves out, because they are often harmless.
	loginName = regexp.MustCompile(`(?i:(^|[._-])(auth|authorization|bearer|psk|r[ow]community)$)|[a-z]Key$`)

	// keyName matches a name with the word "key", and credentialKey those among them that specify a credential.
	keyName       = regexp.MustCompile(`(?i)[\w.-]*keys?\b`)
	credentialKey = regexp.MustCompile(`(?i).*(api|access|account|auth|client|encryption|license|master|private|secret|shared|signing).*`)

	// commentLine and valueFirst match what keeps the name of a container's variable from being followed by its value.
	commentLine = regexp.MustCompile(`(?m)^\s*#.*$`)
	valueFirst  = regexp.MustCompile(`- (value:.*)\s+(name:.*)`)
)

// IsHarmless reports whether a value is no credential, whatever its name.
func IsHarmless(value string) bool { return harmlessValue.MatchString(value) }

// IsAssigned reports whether text assigns a value to the name of a credential. Unlike MayBeAssigned, it ignores generic
// names with "key", of which Helm charts are full.
func IsAssigned(text string) bool {
	return hasNameAndValue(text) && MayBeAssigned(keyName.ReplaceAllStringFunc(text, credentialKey.FindString))
}

// hasNameAndValue rules out most values of a config without a regular expression.
func hasNameAndValue(text string) bool {
	if !strings.ContainsAny(text, "=: \t\n") {
		return false
	}

	lower := strings.ToLower(text)

	return slices.ContainsFunc(stems, func(stem string) bool { return strings.Contains(lower, stem) })
}

// MayBeAssigned reports whether text assigns to a secret-like name, even with "value:" before "name:".
func MayBeAssigned(text string) bool {
	reordered := valueFirst.ReplaceAllString(commentLine.ReplaceAllString(text, ""), "$2\n$1")

	return slices.ContainsFunc(assignments, func(form *regexp.Regexp) bool { return assigns(form, text+"\n"+reordered) })
}

// MayFollowName reports whether a secret-like name in text is followed by a value, with only a space between them.
func MayFollowName(text string) bool { return assigns(directive, text) }

func assigns(form *regexp.Regexp, text string) bool {
	return slices.ContainsFunc(form.FindAllStringSubmatch(text, -1), func(match []string) bool {
		name, value := match[1], match[2]

		isSchedulingField := name == "key" || name == "topologyKey"

		return !isSchedulingField && (IsName(name) || loginName.MatchString(name)) && !IsHarmless(value)
	})
}
