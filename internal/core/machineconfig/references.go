// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/siderolabs/gen/xslices"

	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
)

// ObjectKey identifies a Secret or ConfigMap that a patch references, in the patch's namespace.
type ObjectKey struct{ Kind, Name string }

// References holds the values of the Secrets and ConfigMaps that a machine's patches reference. The values are kept in
// memory only and are hidden when formatted.
type References struct {
	objects  map[ObjectKey]Object
	resolved bool

	// reserved lists the Secrets that patches must not reference, regardless of content.
	reserved []string
}

// NewReferences wraps the objects listed by ReferencedObjects. Omit missing objects from the map; patches that
// reference them then fail to render.
func NewReferences(objects map[ObjectKey]Object) References {
	return References{objects: objects, resolved: true}
}

// String hides the values from every format verb.
func (References) String() string { return "references(hidden)" }

// GoString hides the values from %#v.
func (References) GoString() string { return "references(hidden)" }

// SecretValues returns the values of all referenced Secrets, so that they can be masked in other text.
func (r References) SecretValues() []string {
	var values []string

	for key, object := range r.objects {
		if key.Kind == machineconfigv1alpha1.SourceSecret {
			for _, value := range object.data {
				values = append(values, string(value))
			}
		}
	}

	return values
}

// ReferencedObjects returns the Secrets and ConfigMaps that a machine's patches reference, sorted by kind and name. It
// does not need Input.References. If patch selection fails, it returns nil and Render reports the error.
func ReferencedObjects(in Input) []ObjectKey {
	if !slices.ContainsFunc(in.Patches, func(patch *Patch) bool { return len(patch.objects) > 0 }) {
		return nil
	}

	patches, err := selectPatches(&in)
	if err != nil {
		return nil
	}

	return sortedObjects(xslices.FlatMap(patches, (*Patch).Objects))
}

func sortedObjects(objects []ObjectKey) []ObjectKey {
	slices.SortFunc(objects, func(a, b ObjectKey) int { return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name)) })

	return slices.Compact(objects)
}

func objectsOf(document *machineconfigv1alpha1.Document) []ObjectKey {
	return sortedObjects(xslices.Map(document.References(), func(reference machineconfigv1alpha1.Reference) ObjectKey {
		return ObjectKey{reference.Source.Kind, reference.Source.Name}
	}))
}

func secretsOf(document *machineconfigv1alpha1.Document) []machineconfigv1alpha1.Source {
	var secrets []machineconfigv1alpha1.Source

	for _, reference := range document.References() {
		if reference.Source.Kind == machineconfigv1alpha1.SourceSecret {
			secrets = append(secrets, reference.Source)
		}
	}

	return secrets
}

func (r References) value(source machineconfigv1alpha1.Source) (string, bool) {
	object := r.objects[ObjectKey{source.Kind, source.Name}]
	if object.refused || r.isReserved(source) {
		return "", false
	}

	value, ok := object.data[source.Key]

	return string(value), ok
}

func (r References) isReserved(source machineconfigv1alpha1.Source) bool {
	return source.Kind == machineconfigv1alpha1.SourceSecret && slices.Contains(r.reserved, source.Name)
}

// missing returns the error for a reference to a reserved Secret, a missing object or a missing key.
func (r References) missing(source machineconfigv1alpha1.Source) error {
	object, ok := r.objects[ObjectKey{source.Kind, source.Name}]
	if object.refused || r.isReserved(source) {
		return reservedSecretError(source.Name)
	}

	if !ok {
		return &AbsentError{source.Kind, source.Name}
	}

	return fmt.Errorf("%s %q has no key %q: add it", kindWord(source.Kind), source.Name, source.Key)
}

// AbsentError reports that a referenced Secret or ConfigMap does not exist.
type AbsentError struct {
	// Kind and Name identify the object in the referrer's namespace.
	Kind, Name string
}

// Error implements error.
func (e *AbsentError) Error() string {
	return fmt.Sprintf("%s %q does not exist in the namespace: create it", kindWord(e.Kind), e.Name)
}

// kindWord formats a kind for the start of an error message, where ordinary words are lowercase.
func kindWord(kind string) string {
	if kind == KindSecret {
		return "secret"
	}

	return kind
}

func referenceErrors(source Source, refused *machineconfigv1alpha1.ReferenceError, references References) []error {
	errs := make([]error, 0, len(refused.Faults))

	for _, each := range refused.Faults {
		fault := &Error{
			Reason: ReasonInvalidReference, Source: source, Document: string(refused.Kind),
			Field: merge.FieldPointer(each.Reference.Path), Err: errors.New(each.Message),
		}

		if each.Missing {
			fault.Err = references.missing(each.Reference.Source)
		}

		errs = append(errs, fault)
	}

	return errs
}

const (
	// Minimum lengths for masking a whole value and a line of one. Shorter strings would match unrelated text by chance.
	shortestHidden = 4
	shortestLine   = 12
)

// hide masks referenced Secret values in a render error, because validation messages may quote them.
func (r References) hide(err error, patches []*Patch) error {
	if err == nil || len(r.objects) == 0 {
		return err
	}

	return masked(err, r.replacer(patches))
}

// masked masks the messages in err and preserves the Errors that it wraps.
func masked(err error, hidden *strings.Replacer) error {
	text := err.Error()
	if hidden.Replace(text) == text {
		return err
	}

	switch each := err.(type) { //nolint:errorlint // a walk over the tree looks at each node itself
	case *Error:
		fault := *each
		fault.Err = errors.New(hidden.Replace(each.Err.Error()))

		return &fault
	case interface{ Unwrap() []error }:
		return errors.Join(xslices.Map(each.Unwrap(), func(part error) error { return masked(part, hidden) })...)
	}

	if inner := errors.Unwrap(err); inner != nil {
		if before, found := strings.CutSuffix(text, inner.Error()); found {
			return fmt.Errorf("%s%w", hidden.Replace(before), masked(inner, hidden))
		}
	}

	return errors.New(hidden.Replace(text))
}

// replacer masks referenced Secret values in their raw, quoted and base64 forms.
func (r References) replacer(patches []*Patch) *strings.Replacer {
	var texts []string

	add := func(text string, minLength int) {
		if len(text) < minLength {
			return
		}

		quoted := strconv.Quote(text)
		texts = append(texts, text, quoted[1:len(quoted)-1], base64.StdEncoding.EncodeToString([]byte(text)))
	}

	for _, patch := range patches {
		for _, source := range patch.secrets {
			value, _ := r.value(source)
			add(value, shortestHidden)
			add(strings.TrimSpace(value), shortestHidden)

			for line := range strings.Lines(value) {
				add(strings.TrimSpace(line), shortestLine)
			}
		}
	}

	return merge.Masker(texts)
}
