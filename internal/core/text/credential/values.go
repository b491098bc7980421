// SPDX-License-Identifier: Apache-2.0

package credential

import (
	"regexp"
	"slices"
	"strings"
)

// referenceName matches a name that tells where a credential is, such as secretName or tokenFile.
var referenceName = regexp.MustCompile(`(?i)(name|namespace|ref|file|path)$`)

// NamesValue reports whether a field with that name holds a credential itself. References and generic keys do not.
func NamesValue(name string) bool {
	generic := keyName.ReplaceAllStringFunc(name, credentialKey.FindString)

	return (IsName(generic) || loginName.MatchString(generic)) && !referenceName.MatchString(name)
}

// Values returns the first word of each value that text assigns to the name of a credential.
func Values(text string) (values []string) {
	if !hasNameAndValue(text) {
		return nil
	}

	for _, form := range assignments {
		for _, match := range form.FindAllStringSubmatch(text, -1) {
			name, value := match[1], match[2]

			// Controllers log the object that they work on as Secret="NAMESPACE/NAME".
			isObject := name == "Secret" && strings.Count(value, "/") == 1

			if NamesValue(name) && !IsHarmless(value) && !isObject && !slices.Contains(values, value) {
				values = append(values, value)
			}
		}
	}

	return values
}
