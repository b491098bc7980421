// SPDX-License-Identifier: Apache-2.0

package model

import "go/types"

// API describes all types to emit.
type API struct {
	// Module and Version identify the machinery release.
	Module, Version string
	// Documents are the members of the union, sorted by discriminator.
	Documents []*Document
	// Structs are all structs, including the document types, sorted by name.
	Structs []*Struct
	// Scalars are the named scalars in use, sorted by name.
	Scalars []*Scalar
	// Secrets records how each secret or secret-like field is handled, ordered by kind.
	Secrets []Secret
	// Denied lists the forbidden kinds, and Owned the fields of supported kinds that have an Owner.
	Denied []DecidedKind
	Owned  []Owned
}

// Document is one member of the union.
type Document struct {
	// Kind is the discriminator's value and the name of the member's field and type.
	Kind string
	// TalosKind is machinery's name of the kind.
	TalosKind string
	// JSON is the member's JSON name.
	JSON string
	// Named reports whether Talos keys documents of this kind by name.
	Named bool
	// Doc is the user-facing summary and the URL of the Talos documentation.
	Doc string
	// Struct is the document's type.
	Struct *Struct
}

// Struct is a mirror of one of machinery's structs.
type Struct struct {
	// Name is the Go name.
	Name string
	// Package is the last element of the machinery import path. It selects the output file.
	Package string
	// Source is the short path and name of machinery's type.
	Source string
	// Doc is text for users. Nested structs have none: it would be repeated at every use.
	Doc string
	// Fields are in machinery's order.
	Fields []*Field
}

// Field is a field of a mirror struct.
type Field struct {
	// Name is the Go name and JSON the name on the wire.
	Name, JSON string
	// Type is the field's type.
	Type Type
	// Required is set for the name by which Talos keys a document; every other field is optional.
	Required bool
	// Demanded marks a field that an upstream object needs. It is required in the schema but optional in the Go type.
	Demanded bool
	// Enum lists the permitted values of a plain string field.
	Enum []string
	// Part is the type that a field of a merged struct comes from.
	Part string
	// Choice is set if the field's content depends on a discriminator field.
	Choice *Choice
	// Note is the field's description in the schema.
	Note string
	// Refusal is the error message if the field is always rejected.
	Refusal string
	// Resolves is, for a reference, the wire name of the field whose value it supplies.
	Resolves string
	// Form is the type of the referenced value if it is not a string: "bytes", "pod" or "object".
	Form string
	// MaxLength bounds a string or the strings of a list, MaxItems a list or map, Minimum and Maximum an integer.
	MaxLength, MaxItems int
	Minimum, Maximum    *int64

	source string     // "path.Type.Field", by machinery's names
	goType types.Type // nil for synthesized fields
}

// Shape is the kind of a Type.
type Shape int

// Shape values.
const (
	Bool Shape = iota + 1
	Int32
	Int64
	Text
	Base64
	ScalarRef
	StructRef
	List
	Map
	RefusedValue
	RefusedObject
	SecretKey
	ValueSource
	RefusedFlag
	RefusedNumber
)

// Type is the form of a field or element.
type Type struct {
	Shape Shape
	// Elem is the element of a List or Map.
	Elem *Type
	// Scalar is set for ScalarRef, Struct for StructRef.
	Scalar *Scalar
	Struct *Struct
}

// Scalar is a named scalar type.
type Scalar struct {
	Name   string
	Source string
	ScalarRow
}
