// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"errors"
	"fmt"

	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
)

// Patch is an ordered list of documents and deletions, with a record of the explicitly set fields. It is immutable and
// safe for concurrent use.
type Patch struct {
	documents []*patchDocument
}

// patchDocument is one document of a patch: deletions first, then the merge.
type patchDocument struct {
	index     int
	id        ID
	plan      *plan
	deletions []Deletion
	doc       config.Document // nil when there are only deletions
	presence  *presence
	marks     marks
}

// PatchDocument describes one document of a patch.
type PatchDocument struct {
	// Index is its position in the source, from 0; empty YAML documents count.
	Index int
	ID    ID
	// Document is the content to merge, or nil if there are only deletions. Callers must not modify it.
	Document config.Document
	// Deletions are JSON pointers, or "" for the whole document. A list element selected by key is /path/key=value.
	Deletions []string
}

// Documents returns the patch's documents in order.
func (p *Patch) Documents() []PatchDocument {
	return xslices.Map(p.documents, func(d *patchDocument) PatchDocument {
		return PatchDocument{Index: d.index, ID: d.id, Document: d.doc, Deletions: xslices.Map(d.deletions, Deletion.String)}
	})
}

// IDs returns the IDs of the patch's documents in order.
func (p *Patch) IDs() []ID {
	return xslices.Map(p.documents, func(d *patchDocument) ID { return d.id })
}

func (d *patchDocument) checkDeletion(del Deletion, empty config.Document) error {
	_, named := empty.(config.NamedDocument)

	switch {
	case len(del.Tokens) > 0:
		return checkPath(d.plan, del.Tokens, isIdentity(d.id, named))
	case d.id.Kind == LegacyKind:
		return errors.New("the legacy document cannot be deleted as a whole; delete fields of it")
	case named && d.id.Name == "":
		return fmt.Errorf("name is missing: specify which %s to delete", d.id.Kind)
	}

	return nil
}

// isIdentity returns a predicate for the top-level fields that identify a document.
func isIdentity(id ID, named bool) func(string) bool {
	if id.Kind == LegacyKind {
		return func(name string) bool { return name == "version" }
	}

	return func(name string) bool {
		return name == "kind" || name == "apiVersion" || (named && name == "name")
	}
}
