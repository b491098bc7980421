// SPDX-License-Identifier: Apache-2.0

package model

import (
	"cmp"
	"go/types"
	"reflect"
	"slices"
	"strings"

	"github.com/maesh-dev/ichor/internal/codegen/load"
)

// Decision specifies how a secret field, or a field with a secret-like name, is handled.
type Decision string

// Decision values.
const (
	// Refused fields cannot be set.
	Refused Decision = "refused"
	// Referenced fields come from a Secret and cannot be set inline.
	Referenced Decision = "reference"
	// EitherWay is for free-form content that can be inline or come from a Secret.
	EitherWay Decision = "either way"
	// DeniedKind is for fields of kinds that are not offered.
	DeniedKind Decision = "denied kind"
	// Harmless fields have secret-like names but are not secret.
	Harmless Decision = "harmless"
)

// Secret is a line of the secret report.
type Secret struct {
	// Kind is the union's discriminator, or Talos' own name of a kind that is not offered.
	Kind string
	// Path leads to the field: [] stands for an item of a list, {} for a value of a map.
	Path     string
	Decision Decision
	// Why is the decision's message or reason.
	Why string
}

// HarmlessRow explains why a field with a secret-like name is not secret.
type HarmlessRow struct {
	// Go is the machinery field, "path.Type.Field".
	Go, Reason string
}

// SecretRow marks a field as secret when its name does not suggest it.
type SecretRow struct {
	// Go is the machinery field, "path.Type.Field".
	Go, Reason string
}

// secretParts are the substrings that Talos' audit uses to detect secret fields. secretWords match only whole words.
var (
	secretParts = []string{"password", "passphrase", "token", "secret", "privatekey", "presharedkey", "apikey"}
	secretWords = []string{"key", "auth"}
)

func isSecretName(wire string) bool {
	if lower := strings.ToLower(wire); slices.ContainsFunc(secretParts, func(part string) bool { return strings.Contains(lower, part) }) {
		return true
	}

	return slices.ContainsFunc(words(wire), func(word string) bool { return slices.Contains(secretWords, strings.ToLower(word)) })
}

// secretFields adds the secret fields of an offered document to the report, and fails for any that no table classifies.
func (b *builder) secretFields(kind string, s *Struct, path string) {
	for _, f := range s.Fields {
		if f.Resolves != "" {
			continue // reported with the field that it supplies
		}

		at := strings.TrimPrefix(path+"."+f.JSON, ".")

		if decision, why := b.decide(f); decision != "" {
			b.secrets = append(b.secrets, Secret{Kind: kind, Path: at, Decision: decision, Why: why})
		} else if isSecretName(f.JSON) || b.rows.has(inSecrets, f.source) {
			b.fail("kind %s: %s: field %s has a secret-like name; add it to Refusals, References or Harmless", kind, at, f.source)
		}

		t := f.Type
		for t.Elem != nil {
			at += map[Shape]string{List: "[]", Map: "{}"}[t.Shape]
			t = *t.Elem
		}

		if t.Shape == StructRef {
			b.secretFields(kind, t.Struct, at)
		}
	}
}

// decide classifies a field. It returns an empty Decision if the field is not secret and has no secret-like name.
func (b *builder) decide(f *Field) (Decision, string) {
	row, referenced := lookup[ReferenceRow](b.rows, inReferences, f.source)
	suspect := b.rows.has(inSecrets, f.source) || isSecretName(f.JSON)

	switch {
	case referenced && (row.As == Content || row.As == Configuration):
		return EitherWay, row.Reason
	case referenced:
		return Referenced, row.Reason
	case f.Refusal != "" && (suspect || (f.goType != nil && hasSecret(f.goType, nil))):
		return Refused, f.Refusal
	case suspect:
		if harmless, ok := lookup[HarmlessRow](b.rows, inHarmless, f.source); ok {
			return Harmless, harmless.Reason
		}
	}

	return "", ""
}

// hasSecret reports whether a type has a field at any depth whose wire name, or else Go name, looks like a secret's.
func hasSecret(t types.Type, seen []types.Type) bool {
	t = elementType(t)

	st, ok := t.Underlying().(*types.Struct)
	if !ok || slices.Contains(seen, t) {
		return false
	}

	for i := range st.NumFields() {
		v := st.Field(i)
		name, options, _ := strings.Cut(reflect.StructTag(st.Tag(i)).Get("yaml"), ",")
		namedLikeSecret := v.Exported() && !strings.Contains(options, "inline") && isSecretName(cmp.Or(name, strings.ToLower(v.Name())))

		if name != "-" && (namedLikeSecret || hasSecret(v.Type(), append(slices.Clip(seen), t))) {
			return true
		}
	}

	return false
}

// deniedSecrets adds the secret fields of a kind that is not offered to the report.
func (b *builder) deniedSecrets(kind load.Kind) {
	row, denied := lookup[DecidedKind](b.rows, inDenied, kind.Name)
	if !denied {
		row, _ = lookup[DecidedKind](b.rows, inLater, kind.Name)
	}

	b.deniedFields(Secret{Kind: kind.Name, Decision: DeniedKind, Why: row.Reason}, kind.Type, nil)
}

// deniedFields adds a report line for each secret below within.Path.
func (b *builder) deniedFields(within Secret, named *types.Named, seen []*types.Named) {
	st, ok := named.Underlying().(*types.Struct)
	if !ok || slices.Contains(seen, named) {
		return
	}

	seen = append(slices.Clip(seen), named)

	for i := range st.NumFields() {
		v := st.Field(i)
		name, options, _ := strings.Cut(reflect.StructTag(st.Tag(i)).Get("yaml"), ",")
		inner, _ := types.Unalias(elementType(v.Type())).(*types.Named)

		if name == "-" || !v.Exported() {
			continue
		}

		at := within

		if !strings.Contains(options, "inline") {
			wire := cmp.Or(name, strings.ToLower(v.Name()))
			at.Path = strings.TrimPrefix(at.Path+"."+wire, ".")

			if isSecretName(wire) || b.rows.has(inSecrets, b.rows.shortType(named)+"."+v.Name()) {
				b.secrets = append(b.secrets, at)
			}

			at.Path += brackets(v.Type())
		}

		if inner != nil {
			b.deniedFields(at, inner, seen)
		}
	}
}

// brackets returns the path suffix that marks a list or map.
func brackets(t types.Type) string {
	switch u := t.Underlying().(type) {
	case *types.Pointer:
		return brackets(u.Elem())
	case *types.Slice:
		return "[]" + brackets(u.Elem())
	case *types.Map:
		return "{}" + brackets(u.Elem())
	default:
		return ""
	}
}
