// SPDX-License-Identifier: Apache-2.0

package modernize

import (
	"slices"

	"github.com/siderolabs/gen/xslices"
	"go.yaml.in/yaml/v4"

	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/modern"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

const (
	documentsField = "/spec/documents"
	deletionsField = "/spec/deletions"
)

// moveSection returns an editor that rewrites one section of a TalosConfigPatch.
func moveSection(section modern.Section) editor {
	return func(patch *yaml.Node) (changed bool, _ error) {
		var (
			moved                modern.Moved
			documents, deletions []*yaml.Node
		)

		for _, document := range yamlsyntax.Items(patch, documentsField) {
			legacy := yamlsyntax.Find(document, "/config")
			if !section.In(legacy) {
				documents = append(documents, document)

				continue
			}

			if err := section.Take(legacy, &moved); err != nil {
				return false, err
			}

			changed = true

			if len(legacy.Content) > 0 {
				documents = append(documents, document)
			}
		}

		for _, deletion := range yamlsyntax.Items(patch, deletionsField) {
			path := yamlsyntax.Text(deletion, "/path")

			if yamlsyntax.Text(deletion, "/kind") != merge.LegacyKind || !section.Overlaps(path) {
				deletions = append(deletions, deletion)

				continue
			}

			if err := section.TakeDeletion(path, &moved); err != nil {
				return false, err
			}

			changed = true
		}

		section.Guard(&moved)

		setItems(patch, documentsField, append(documents, xslices.Map(moved.Documents, documentItem)...))
		setItems(patch, deletionsField, append(deletions, xslices.Map(moved.Deletions, deletionItem)...))

		return changed, nil
	}
}

func setItems(patch *yaml.Node, field string, content []*yaml.Node) {
	if len(content) == 0 {
		modern.Remove(patch, field)
	} else {
		modern.Set(patch, field, &yaml.Node{Kind: yaml.SequenceNode, Content: content})
	}
}

func documentItem(document modern.Document) *yaml.Node {
	item := modern.Mapping("kind", document.ID.Kind)
	item.HeadComment = document.Content.HeadComment
	document.Content.HeadComment = ""
	modern.Set(item, "/"+machineconfigv1alpha1.DocumentKind(document.ID.Kind).FieldName(), document.Content)

	return item
}

func deletionItem(deletion modern.Deletion) *yaml.Node {
	item := modern.Mapping()

	for pair := range slices.Chunk([]string{"/kind", deletion.ID.Kind, "/name", deletion.ID.Name, "/path", deletion.Pointer}, 2) {
		if pair[1] != "" {
			modern.Set(item, pair[0], yamlsyntax.Scalar(pair[1]))
		}
	}

	return item
}
