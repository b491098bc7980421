// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"strconv"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

// removal is one `$patch: delete`.
type removal struct {
	merge.Deletion

	id    merge.ID
	place Place

	converted bootstrapv1.PatchDeletion
	order     int
}

func (r removal) pointer() string { return merge.JoinPointer(r.Tokens) }

func (r removal) at() Place {
	return Place{File: r.place.File, Index: r.place.Index, Line: r.Line, Document: r.id.String(), Pointer: r.pointer()}
}

func (r removal) deletion() (bootstrapv1.PatchDeletion, error) {
	deletion := bootstrapv1.PatchDeletion{Kind: r.id.Kind, Name: r.id.Name, Path: r.pointer()}
	if r.Key == "" {
		return deletion, merge.CheckDeletion(r.id, deletion.Path)
	}

	path, err := merge.ElementPointer(r.id, r.pointer(), r.Key, r.Value)
	deletion.Path = path

	return deletion, err
}

// setAgain returns the pointer at which s sets the value that r deletes, or false if it does not.
func (r removal) setAgain(s *source) (string, bool) {
	node := yamlsyntax.Find(s.root, r.pointer())

	switch {
	case s.document == nil || node == nil:
		return "", false
	case r.Key == "":
		return r.pointer(), true
	}

	for i, item := range node.Content {
		if _, value := yamlsyntax.Child(item, r.Key); value != nil && value.Value == r.Value {
			return r.pointer() + "/" + strconv.Itoa(i), true
		}
	}

	return "", false
}
