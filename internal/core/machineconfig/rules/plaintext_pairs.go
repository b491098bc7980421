// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"regexp"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/text/credential"
)

// namedPairs finds secret-like variables in the name/value lists of credential providers and containers. Neither list
// supports references in its entries.
func namedPairs(id merge.ID, leaves []merge.Leaf, secrets []string) []Finding {
	texts := textsByPointer(leaves)

	var findings []Finding

	for _, leaf := range leaves {
		item, found := strings.CutSuffix(leaf.Pointer, "/value")
		if parent, index := lastTokens(item); !found || !isIndex(index) || !slices.Contains(environments, parent) {
			continue
		}

		name := texts[item+"/name"]
		if !credential.IsName(name) || texts[leaf.Pointer] == "" || merge.WithinAny(leaf.Pointer, secrets) {
			continue
		}

		remedy := "have the program read it from a file, whose content comes from a Secret (contentFrom, contentsFrom: secretKeyRef)"
		if strings.Contains(leaf.Pointer, "/spec/") {
			remedy = "keep the whole pod in a Secret and refer to its key (podFrom, podsFrom: secretKeyRef)"
		}

		findings = append(findings, findingf(id, leaf.Pointer,
			"the variable %s appears to hold a secret, which can be read by anyone with access to the patch or the object it references: %s",
			name, remedy))
	}

	return findings
}

func textsByPointer(leaves []merge.Leaf) map[string]string {
	return xslices.ToMap(leaves, func(leaf merge.Leaf) (string, string) { return leaf.Pointer, leaf.Value.Reveal() })
}

// secretPairs returns the JSON Pointers of the values that namedPairs reports.
func secretPairs(leaves []merge.Leaf) []string {
	return xslices.Map(namedPairs(merge.ID{}, leaves, nil), func(finding Finding) string { return finding.Field })
}

// assignmentLine matches "NAME=value" and "name: value" for names that may denote a secret, unless the value is empty,
// a path or a variable.
var assignmentLine = regexp.MustCompile(`(?m)^[ \t]*(?:export +)?"?([\w.-]*(?i:key|token|secret|pass|credential)[\w.-]*)"?[ \t]*[=:][ \t]*["']?[^\s"'$/{\[]`)

// IsFileContent reports whether a leaf is the content of a file.
func IsFileContent(leaf merge.Leaf) bool {
	_, field := lastTokens(leaf.Pointer)

	return field == "content" || leaf.Pointer == "/contents"
}

// HasCredentialLine reports whether a leaf is a file's content that assigns a value to a name that suggests a secret.
func HasCredentialLine(leaf merge.Leaf) bool {
	if !IsFileContent(leaf) {
		return false
	}

	for line := range strings.Lines(leaf.Value.Reveal()) {
		if !strings.ContainsAny(line, "=:") { // The expression is slow on long lines, such as encoded data.
			continue
		}

		// A name that is only "key" is too generic to count.
		if match := assignmentLine.FindStringSubmatch(line); match != nil && match[1] != "key" && credential.IsName(match[1]) {
			return true
		}
	}

	return false
}
