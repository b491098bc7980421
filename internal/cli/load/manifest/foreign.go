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

// ownGroup matches the apiVersion of an object of Cluster API or Ichor.
var ownGroup = regexp.MustCompile(`(cluster\.x-k8s\.io|ichor\.maesh\.dev)/v\d`)

// isForeign reports whether a file that does not parse belongs to another tool, such as Helm values. One that the user
// has named never does.
func (f Files) isForeign(input file) bool {
	return f.SkipForeign && !slices.Contains(f.Names, input.name) && !slices.ContainsFunc(Split(input.name, input.data), Document.resemblesManifest)
}

// resemblesManifest is also true for a manifest with a mistake, and false for a template that defines no part of a cluster.
func (d Document) resemblesManifest() bool {
	var content any

	invalid := yamlsyntax.CheckAliases(d.Data) != nil || sigsyaml.Unmarshal(d.Data, &content) != nil
	if isTemplate := bytes.Contains(d.Data, []byte("{{")); invalid {
		return ownGroup.Match(d.Data) || (!isTemplate && bytes.Contains(d.Data, []byte("apiVersion")))
	}

	if items, isList := content.([]any); isList {
		return slices.ContainsFunc(items, resemblesObject)
	}

	return resemblesObject(content)
}

// resemblesObject needs two signs, because a chart has an apiVersion, its values may have a kind, and a Talos document has both.
func resemblesObject(content any) bool {
	fields, _ := content.(map[string]any)
	has := func(names ...string) bool {
		return slices.ContainsFunc(names, func(name string) bool { return fields[name] != nil })
	}

	return (has("apiVersion", "kind") && has("metadata", "spec", "items")) || (has("metadata") && has("spec", "data", "stringData")) ||
		ownGroup.MatchString(fmt.Sprint(fields["apiVersion"]))
}
