// SPDX-License-Identifier: Apache-2.0

package model

import (
	"cmp"
	"go/types"
)

// ReferenceForm specifies how a field's value is supplied by reference.
type ReferenceForm int

// ReferenceForm values.
const (
	// Credential is always secret. The field is rejected, and its sibling <field>SecretRef selects a Secret key.
	Credential ReferenceForm = iota + 1
	// Content may be secret. The field is allowed, and its sibling <field>From selects a Secret or ConfigMap key. Maps and
	// NAME=value lists have one source per name.
	Content
	// Pod is a pod or list of pods, which is too large for the schema. The field is rejected, and its sibling podFrom or
	// podsFrom selects the keys.
	Pod
	// Configuration is an object whose schema covers only some uses. It stays, and <field>From can supply any object.
	Configuration
)

// ReferenceRow declares that a field's value must or may come from a Secret or ConfigMap.
type ReferenceRow struct {
	// Go is the machinery field, "path.Type.Field".
	Go string
	// As is the form.
	As ReferenceForm
	// Instead is an alternative to suggest when rejecting an inline credential.
	Instead string
	// Reason explains what makes the field a credential or free-form.
	Reason string
}

// refusalOf returns the rejection message of a field that has a Refusal row or is reference-only.
func (b *builder) refusalOf(key, wire string) (string, bool) {
	if row, refused := lookup[Refusal](b.rows, inRefusals, key); refused {
		return row.Message, true
	}

	switch row, _ := lookup[ReferenceRow](b.rows, inReferences, key); row.As {
	case Credential:
		message := wire + ": a credential; use " + wire + secretSuffix
		if row.Instead != "" {
			message += ", or " + row.Instead
		}

		return message, true
	case Pod:
		return wire + ": whole pods are too large for the schema; use " + wire + fromSuffix, true
	default:
		return "", false
	}
}

const (
	secretSuffix = "SecretRef"
	fromSuffix   = "From"
)

func (b *builder) fieldWithReference(v *types.Var, key, wire, at string) []*Field {
	f := b.field(v, key, wire, at)
	if f == nil {
		return nil
	}

	if sibling := b.sibling(f, v, key, at); sibling != nil {
		return []*Field{f, sibling}
	}

	return []*Field{f}
}

// sibling returns the field that supplies f's value by reference, or nil.
func (b *builder) sibling(f *Field, v *types.Var, key, at string) *Field {
	row, ok := lookup[ReferenceRow](b.rows, inReferences, key)
	if !ok {
		return nil
	}

	if b.rows.has(inRefusals, key) {
		b.fail("%s: field %s has both a Refusal and a ReferenceRow; remove one", at, key)

		return nil
	}

	out := &Field{Resolves: f.JSON}
	from := Type{Shape: ValueSource}

	switch row.As {
	case Credential:
		out.JSON = f.JSON + secretSuffix
		out.Type = Type{Shape: SecretKey}
		out.Note = "Secret key in this namespace."

		if basic, ok := v.Type().Underlying().(*types.Basic); isBytes(v.Type()) {
			out.Form = "bytes"
		} else if !ok || basic.Kind() != types.String {
			b.fail("%s: field %s is neither a string nor bytes, so it cannot come from a Secret", at, key)
		}
	case Content:
		out.JSON = f.JSON + fromSuffix
		out.Note = "Instead of " + f.JSON + "."

		switch {
		case f.Type.Shape == Text:
			out.Type = from
		case (f.Type.Shape == List || f.Type.Shape == Map) && f.Type.Elem.Shape == Text:
			out.Type = Type{Shape: Map, Elem: &from}
			out.MaxItems = cmp.Or(b.rows.tables.Bounds.MaxSources, b.rows.tables.Bounds.MaxProperties)
			out.Note = "Adds to " + f.JSON + ", by name."
		default:
			b.fail("%s: field %s is not a string, or a list or map of strings, so it cannot have a reference", at, key)
		}
	case Configuration:
		out.JSON = f.JSON + fromSuffix
		out.Type = from
		out.Form = "object"
		out.Note = "Any YAML or JSON object, instead of " + f.JSON + "."
	case Pod:
		out.JSON = f.JSON + fromSuffix
		out.Type = from
		out.Form = "pod"
		out.Note = "A Pod in YAML or JSON, in a key of a Secret or ConfigMap of this namespace."

		if f.Type.Shape == List {
			out.Type = Type{Shape: List, Elem: &from}
			out.MaxItems = b.rows.tables.Bounds.MaxItems
			out.Note = "Pods in YAML or JSON, in keys of Secrets or ConfigMaps of this namespace."
		}
	default:
		b.fail("%s%s: the row must set As", inReferences, key)
	}

	out.Name = goName(out.JSON)

	return out
}

func isBytes(t types.Type) bool {
	slice, ok := t.Underlying().(*types.Slice)
	if !ok {
		return false
	}

	elem, ok := slice.Elem().Underlying().(*types.Basic)

	return ok && elem.Kind() == types.Byte
}
