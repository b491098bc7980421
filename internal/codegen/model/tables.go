// SPDX-License-Identifier: Apache-2.0

package model

// Tables holds the generator's configuration. Every row must match something.
type Tables struct {
	// Prefix is trimmed from import paths to form the short paths used in rows.
	Prefix string
	// Offered kinds become members of the union.
	Offered []OfferedKind
	// Denied kinds are never offered, each for a reason.
	Denied []DecidedKind
	// Later kinds are not offered yet. Reason explains what blocks them.
	Later []DecidedKind
	// Identity lists the embedded types and fields that hold a document's apiVersion, kind or version. They are omitted
	// because the union determines them.
	Identity []IdentityRow
	// Scalars substitute Go types with a custom string or numeric encoding.
	Scalars []ScalarRow
	// Lists substitute named slice types that are plain lists on the wire.
	Lists []ListRow
	// Objects substitute structs with a custom encoding.
	Objects []ObjectRow
	// Maps substitute named map types that are plain maps on the wire.
	Maps []MapRow
	// Refusals are fields kept in the schema only to be rejected with a message.
	Refusals []Refusal
	// References are fields whose value comes, or can come, from Secrets and ConfigMaps.
	References []ReferenceRow
	// Secrets are secret fields whose names do not suggest it.
	Secrets []SecretRow
	// Harmless are non-secret fields with secret-like names.
	Harmless []HarmlessRow
	// Overrides replace the type of individual fields.
	Overrides []Override
	// Notes describe fields whose format, first version or merge behavior is not obvious.
	Notes []Note
	// Since maps each machinery field that is newer than its parent to the Talos minor that introduced it. It is derived,
	// so unused entries are not errors.
	Since map[string]int
	// Limits raise or lower a bound for one field.
	Limits []Limit
	// Upstream lists the third-party packages whose types are mirrored. TypeMetas gives their apiVersions and kinds, and
	// Merged lists the structs that combine several of those types.
	Upstream  []UpstreamPackage
	TypeMetas []TypeMetaRow
	Merged    []MergedRow
	// Bounds are the defaults for fields without a Limit.
	Bounds Bounds
}

// OfferedKind is a kind that users may write.
type OfferedKind struct {
	// Kind is machinery's name of the kind.
	Kind string
	// As overrides Kind as the discriminator.
	As string
	// Member overrides the union member's JSON name, which defaults to the kind in lower camel case.
	Member string
	// Doc is a one-sentence summary of the document.
	Doc string
}

// DecidedKind is a kind that is not offered. A denied one has an owner, and Instead tells users what to do.
type DecidedKind struct {
	Kind, Reason, Instead string
	Owner                 Owner
}

// IdentityRow names a type ("path.Type") or a field ("path.Type.Field").
type IdentityRow struct{ Go, Reason string }

// Base is the JSON form of a scalar.
type Base int

// The JSON forms.
const (
	// String is a JSON string.
	String Base = iota
	// Integer is a JSON integer.
	Integer
	// IntOrString is either.
	IntOrString
	// Bytes is base64 in a JSON string.
	Bytes
	// Arguments is a list of strings that Talos writes as a scalar if it has one element.
	Arguments
	// Number is a number of any size and precision: an integer or a string for users, a JSON number for Talos.
	Number
)

// ScalarRow substitutes a Go type by a scalar with rules.
type ScalarRow struct {
	// Go is the type, "path.Type".
	Go string
	// Base is the JSON form.
	Base Base
	// Enum lists the permitted values in their canonical spelling. Refused lists values that machinery parses but Talos
	// rejects in every document that uses the type.
	Enum, Refused []string
	// Pattern is a regular expression for the strings.
	Pattern string
	// Rule is a CEL rule for sensitive values, which a pattern error would reveal. It reports the required Message.
	Rule, Message string
	// MinLength and MaxLength bound strings. Zero means no minimum and the default maximum.
	MinLength, MaxLength int
	// MaxItems bounds the values of Arguments. Zero means the default.
	MaxItems int
	// Maximum bounds integers, whose minimum is then 0.
	Maximum int64
	// Doc is shown at every field of this type, so it is short.
	Doc string
	// Examples are values that Talos accepts; tests use them.
	Examples []string
	// Reason explains why the type needs a row.
	Reason string
}

// ListRow declares that a named slice type is encoded as a plain list.
type ListRow struct{ Go, Reason string }

// MapRow declares that a named map type is encoded as a plain map.
type MapRow struct{ Go, Reason string }

// Refusal keeps a field in the schema in order to reject it with a message.
type Refusal struct {
	// Go is the machinery field, "path.Type.Field".
	Go string
	// Message tells the user why and what to use instead. It names the field as users write it.
	Message string
	// Owner is set if the base config takes the value from that owner and no later layer may change it.
	Owner Owner
}

// Override replaces a field's type.
type Override struct {
	// Go is the machinery field, "path.Type.Field".
	Go string
	// As is the form.
	As Form
	// Reason justifies the override.
	Reason string
}

// Form is a replacement type: a scalar, a map of scalars, or a struct from another module.
type Form struct {
	// Type is an upstream type, "import/path.Type", or the name of a MergedRow. If set, the other fields are ignored.
	Type string
	Map  bool
	// Name is the Go name of the scalar.
	Name string
	// Scalar has the rules; its Go type and reason are not used.
	Scalar ScalarRow
}

// Note is a field's description.
type Note struct {
	Go, Text string
}

// Limit sets a field's bound.
type Limit struct {
	// Go is the machinery field, "path.Type.Field".
	Go string
	// MaxLength bounds a string, or the strings of a list. MaxItems bounds a list or a map.
	MaxLength, MaxItems int
	// Reason justifies the limit.
	Reason string
}

// Bounds are the defaults that keep every value, and so the cost of every rule, bounded.
type Bounds struct {
	MaxLength, MaxItems, MaxProperties int
	// MaxSources limits the map entries supplied by reference. Zero means MaxProperties.
	MaxSources int
	// MaxNote limits the schema description of a field or scalar, in bytes.
	MaxNote int
}
