// SPDX-License-Identifier: Apache-2.0

package model

import (
	"errors"
	"fmt"
	"slices"
)

// Owner identifies what controls a kind or field that patches must not set.
type Owner string

// Owner values.
const (
	// Bundle owns the cluster's secrets and trust roots.
	Bundle Owner = "SecretsBundle"
	// Cluster owns a machine's cluster identity and role, which derive from Cluster API objects.
	Cluster Owner = "Cluster"
	// Another owns the settings that hand a machine over to another management system.
	Another Owner = "AnotherManager"
)

// Owned is a document field that only its owner may set. The renderer compares it with the owner's value.
type Owned struct {
	// Kind is the union's discriminator and Pointer a JSON Pointer into the document.
	Kind, Pointer string
	Owner         Owner
}

// checkOwners validates the owners, which are required for denied kinds and optional for rejected fields.
func checkOwners(tables Tables) error {
	var errs []error

	owners := []Owner{Bundle, Cluster, Another}

	for _, row := range tables.Denied {
		if !slices.Contains(owners, row.Owner) {
			errs = append(errs, fmt.Errorf("%s%s: the owner %q is not one of %q", inDenied, row.Kind, row.Owner, owners))
		}
	}

	for _, row := range tables.Refusals {
		if row.Owner != "" && !slices.Contains(owners, row.Owner) {
			errs = append(errs, fmt.Errorf("%s%s: the owner %q is not one of %q", inRefusals, row.Go, row.Owner, owners))
		}
	}

	return errors.Join(errs...)
}

// ownedFields records a document's owned fields. One inside a list or map is an error, because it cannot be compared.
func (b *builder) ownedFields(kind string, s *Struct, pointer string, outsideCollection bool) {
	for _, f := range s.Fields {
		at := pointer + "/" + f.JSON

		if row, refused := lookup[Refusal](b.rows, inRefusals, f.source); refused && row.Owner != "" {
			if !outsideCollection {
				b.fail("kind %s: %s: field %s has an owner and is within a list or map; such a value cannot be compared with the owner's", kind, at, f.source)
			}

			b.owned = append(b.owned, Owned{Kind: kind, Pointer: at, Owner: row.Owner})
		}

		t := f.Type
		stillOutside := outsideCollection
		for t.Elem != nil {
			t = *t.Elem
			stillOutside = false
		}

		if t.Shape == StructRef {
			b.ownedFields(kind, t.Struct, at, stillOutside)
		}
	}
}
