// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"

	sigsyaml "sigs.k8s.io/yaml"

	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

// clusterAPIOrIchorGroup matches the apiVersion of an object of Cluster API or Ichor.
var clusterAPIOrIchorGroup = regexp.MustCompile(`(cluster\.x-k8s\.io|ichor\.maesh\.dev)/v\d`)

// isForeign reports whether an unparsable file that the user has not named is another tool's, such as Helm values.
func (f Files) isForeign(input file) bool {
	return f.SkipForeign && !slices.Contains(f.Names, input.name) && !slices.ContainsFunc(Split(input.name, input.data), Document.resemblesManifest)
}

// resemblesManifest reports whether a document looks like a Kubernetes object, even an invalid one. An unparsable
// template counts only if it mentions an API group of Cluster API or Ichor.
func (d Document) resemblesManifest() bool {
	var content any

	isTemplate := bytes.Contains(d.Data, []byte("{{"))
	if yamlsyntax.CheckAliases(d.Data) != nil || sigsyaml.Unmarshal(d.Data, &content) != nil {
		return clusterAPIOrIchorGroup.Match(d.Data) || (!isTemplate && bytes.Contains(d.Data, []byte("apiVersion")))
	}

	if items, isList := content.([]any); isList {
		return slices.ContainsFunc(items, resemblesObject)
	}

	return resemblesObject(content)
}

// resemblesObject reports whether content looks like a Kubernetes object. A type alone is not enough: a Helm chart has
// an apiVersion, its values may have a kind, and a Talos document has both.
func resemblesObject(content any) bool {
	fields, _ := content.(map[string]any)
	has := func(names ...string) bool {
		return slices.ContainsFunc(names, func(name string) bool { return fields[name] != nil })
	}

	isObject := has("apiVersion", "kind") && has("metadata", "spec", "items")
	lacksType := has("metadata") && has("spec", "data", "stringData")

	return isObject || lacksType || clusterAPIOrIchorGroup.MatchString(fmt.Sprint(fields["apiVersion"]))
}
