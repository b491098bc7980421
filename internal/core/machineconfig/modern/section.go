// SPDX-License-Identifier: Apache-2.0

package modern

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
	"go.yaml.in/yaml/v4"

	"github.com/maesh-dev/ichor/internal/core/lists"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

// Section is a group of legacy settings that move together, because Talos rejects or combines a mix of their two forms.
type Section struct {
	Name string

	// kind is that of its main document, as KIND or KIND/NAME.
	kind string

	// root is a pointer below which nothing may remain.
	root   string
	fields []field

	// hints are further legacy settings that messages refer to. They are never moved.
	hints []field

	// combined is set if Talos accepts both forms in one config, and combines them on the node.
	combined bool

	// implied are the documents for what Talos assumes with the legacy section, and ofControlPlane those for what it
	// assumes on a control-plane node even without it.
	implied, ofControlPlane string
}

// Moved is the new form of legacy settings.
type Moved struct {
	Documents []Document

	// Deletions apply after the documents.
	Deletions []Deletion
}

// Document is a Talos document. Its content has no apiVersion and no kind.
type Document struct {
	ID      merge.ID
	Content *yaml.Node
}

// Deletion removes a field, or a document if the pointer is empty.
type Deletion struct {
	ID      merge.ID
	Pointer string
}

func idOf(document string) merge.ID {
	kind, name, _ := strings.Cut(document, "/")

	return merge.ID{Kind: kind, Name: name}
}

func (m *Moved) find(document string) *yaml.Node {
	return lists.First(m.Documents, func(each Document) bool { return each.ID == idOf(document) }).Content
}

// document returns the content of a document, which it adds if necessary.
func (m *Moved) document(document string) *yaml.Node {
	if content := m.find(document); content != nil {
		return content
	}

	id := idOf(document)
	content := Mapping()
	if id.Name != "" {
		Set(content, "/name", yamlsyntax.Scalar(id.Name))
	}

	m.Documents = append(m.Documents, Document{id, content})

	return content
}

// pointers returns everything in the legacy document that belongs to the section.
func (s Section) pointers() []string {
	pointers := xslices.Map(s.fields, func(each field) string { return each.from })
	if s.root != "" {
		return append([]string{s.root}, pointers...)
	}

	return pointers
}

// In reports whether a legacy document has a part of the section.
func (s Section) In(legacy *yaml.Node) bool {
	return slices.ContainsFunc(s.pointers(), func(pointer string) bool { return yamlsyntax.Find(legacy, pointer) != nil })
}

// Overlaps reports whether a field of the legacy document is a part of the section, or contains one.
func (s Section) Overlaps(field string) bool {
	return slices.ContainsFunc(s.pointers(), func(pointer string) bool { return merge.Within(field, pointer) || merge.Within(pointer, field) })
}

// Take removes the section from a legacy document, and adds its new form to out, along with its YAML comments. It fails
// for a setting without an exact equivalent, and both legacy and out must then be discarded.
func (s Section) Take(legacy *yaml.Node, out *Moved) error {
	for _, each := range s.fields {
		value := yamlsyntax.Find(legacy, each.from)
		comments := Remove(legacy, each.from)

		switch {
		case isEmpty(value):
		case each.move == nil:
			Set(out.document(cmp.Or(each.kind, s.kind)), each.to, value).HeadComment = comments
		case !each.move(value, s.kind, out):
			return fmt.Errorf("Ichor knows no exact equivalent of the value of %s", each.from) //nolint:staticcheck // a proper noun
		case len(out.Documents) > 0:
			last := out.Documents[len(out.Documents)-1].Content
			last.HeadComment = prose.JoinNonEmpty("\n", comments, last.HeadComment)
		}
	}

	if s.root == "" {
		return nil
	}

	if remaining := firstSet(yamlsyntax.Find(legacy, s.root), s.root); remaining != "" {
		return fmt.Errorf("Ichor knows no exact equivalent of %s", remaining) //nolint:staticcheck // a proper noun
	}

	Remove(legacy, s.root)

	return nil
}

// TakeDeletion adds the new form of a deletion in the legacy document to out.
func (s Section) TakeDeletion(deleted string, out *Moved) error {
	for _, each := range s.fields {
		generated := idOf(each.generated)

		switch {
		case each.move == nil && merge.Within(deleted, each.from):
			out.Deletions = append(out.Deletions, Deletion{idOf(cmp.Or(each.kind, s.kind)), each.to + strings.TrimPrefix(deleted, each.from)})
		case each.generated != "" && (deleted == each.from || deleted == each.from+"/"+generated.Name):
			out.Deletions = append(out.Deletions, Deletion{ID: generated})
		default:
			continue
		}

		return nil
	}

	return fmt.Errorf("Ichor knows no exact equivalent of the deletion of %s", deleted) //nolint:staticcheck // a proper noun
}

// Guard adds the section's main document to a patch with deletions, so that Talos rejects a config that still has the
// legacy section. In such a config the deletions would silently miss, and a setting such as Flannel would come back.
func (s Section) Guard(out *Moved) {
	if len(out.Deletions) > 0 {
		out.document(s.kind)
	}
}
