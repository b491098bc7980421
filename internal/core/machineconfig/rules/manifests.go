// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"
	"go.yaml.in/yaml/v4"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

var (
	errNoYAML     = errors.New("is not valid YAML, so Talos would not apply any manifest")
	errNoManifest = errors.New("has a YAML document that is not a manifest: each must have apiVersion and kind")
)

// inlineManifests visits the inline manifests of a patch, in both layouts.
func inlineManifests(patch *merge.Patch, visit func(document merge.ID, pointer, content string)) {
	for _, part := range patch.Documents() {
		switch typed := part.Document.(type) {
		case *k8s.KubeInlineManifestConfigV1Alpha1:
			visit(part.ID, "/manifest", typed.ManifestSpec)
		case *v1alpha1.Config:
			for i, manifest := range orEmpty(typed.ClusterConfig).ClusterInlineManifests {
				visit(part.ID, fmt.Sprintf("/cluster/inlineManifests/%d/contents", i), manifest.InlineManifestContents)
			}
		}
	}
}

// badManifests finds invalid inline manifests, which make Talos retry forever without applying any of the cluster's
// manifests. It also finds duplicate names, where merging would keep only the last. Errors never contain manifest content.
func badManifests(patch *merge.Patch) []Finding {
	var findings []Finding

	inlineManifests(patch, func(document merge.ID, pointer, content string) {
		if err := checkManifests(content); err != nil {
			findings = append(findings, Finding{Document: document, Field: pointer, Err: err})
		}
	})

	for _, part := range patch.Documents() {
		_, cluster := merge.Legacy([]config.Document{part.Document})
		names := map[string]bool{}

		for i, manifest := range cluster.ClusterInlineManifests {
			if names[manifest.InlineManifestName] {
				findings = append(findings, findingf(part.ID, fmt.Sprintf("/cluster/inlineManifests/%d/name", i),
					"is the name of another manifest in this list too, which would be lost: choose another"))
			}

			names[manifest.InlineManifestName] = true
		}
	}

	return findings
}

// duplicateManifestKeys finds duplicate keys in inline manifests. Talos uses the last value, which may be unintended.
func duplicateManifestKeys(patch *merge.Patch) []Finding {
	var findings []Finding

	inlineManifests(patch, func(document merge.ID, pointer, content string) {
		// badManifests reports invalid YAML.
		_ = eachManifest(content, func(manifest *yaml.Node) bool {
			key := merge.DoubledKey(manifest)
			if key != nil {
				findings = append(findings, findingf(document, pointer, "has a duplicate key on line %d, and Talos uses the last one: remove the other", key.Line))
			}

			return key == nil
		})
	})

	return findings
}

func checkManifests(content string) error {
	var fault error

	err := eachManifest(content, func(manifest *yaml.Node) bool {
		if !hasText(manifest, "apiVersion") || !hasText(manifest, "kind") {
			fault = errNoManifest
		}

		return fault == nil
	})
	if err != nil {
		return errNoYAML
	}

	return cmp.Or(fault, yamlsyntax.CheckAliases([]byte(content)))
}

// eachManifest visits the non-empty YAML documents in text until visit returns false or parsing fails.
func eachManifest(text string, visit func(*yaml.Node) bool) (err error) {
	// The parser has been known to panic on malformed input.
	defer func() {
		if recover() != nil {
			err = errNoYAML
		}
	}()

	decoder := yaml.NewDecoder(strings.NewReader(text))

	for {
		var node yaml.Node

		switch err := decoder.Decode(&node); {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		case node.Kind != yaml.DocumentNode || len(node.Content) != 1 || isEmpty(node.Content[0]):
			continue
		case !visit(node.Content[0]):
			return nil
		}
	}
}

// isEmpty reports whether a document is null or an empty map, which Talos skips.
func isEmpty(document *yaml.Node) bool {
	return document.ShortTag() == "!!null" || (document.Kind == yaml.MappingNode && len(document.Content) == 0)
}

// hasText reports whether a field is a non-empty string. As in Talos, the last duplicate wins.
func hasText(manifest *yaml.Node, name string) bool {
	fields := manifestFields(manifest, name)
	if len(fields) == 0 {
		return false
	}

	last := fields[len(fields)-1]

	return last.ShortTag() == "!!str" && last.Value != ""
}

// manifestFields returns every value of a field, including duplicates.
func manifestFields(manifest *yaml.Node, name string) []*yaml.Node {
	// Only an alias has a node in Alias.
	if manifest = cmp.Or(manifest.Alias, manifest); manifest.Kind != yaml.MappingNode {
		return nil
	}

	var fields []*yaml.Node

	for i := 0; i+1 < len(manifest.Content); i += 2 {
		if key, value := manifest.Content[i], manifest.Content[i+1]; key.Value == name {
			fields = append(fields, cmp.Or(value.Alias, value))
		}
	}

	return fields
}

// manifestsInBothForms finds inline manifests with the same name in both layouts. Talos would apply only one.
func manifestsInBothForms(documents []config.Document) []Finding {
	_, cluster := merge.Legacy(documents)

	legacy := map[string]int{}
	for i, manifest := range cluster.ClusterInlineManifests {
		legacy[manifest.InlineManifestName] = i
	}

	var findings []Finding

	for _, manifest := range merge.FindAll[*k8s.KubeInlineManifestConfigV1Alpha1](documents) {
		if i, double := legacy[manifest.MetaName]; double {
			findings = append(findings, findingf(legacyID, fmt.Sprintf("/cluster/inlineManifests/%d/name", i),
				"is the name of %s too, and Talos would apply one of the two: choose another", merge.IDOf(manifest)))
		}
	}

	return findings
}
