// SPDX-License-Identifier: Apache-2.0

package validation

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/go-openapi/jsonpointer"
	"github.com/siderolabs/gen/xslices"
	"k8s.io/apimachinery/pkg/util/validation/field"

	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
)

// Report is the result of validating an object.
type Report struct {
	// Faults are the errors that cause the object to be rejected.
	Faults []Fault

	// Warnings describe settings that are allowed but probably unintended. They contain no secrets.
	Warnings []Warning

	// Rendered lists the warnings that rendering with the object also reports.
	Rendered []string
}

// Warning describes a setting that is allowed but probably unintended.
type Warning struct {
	// Field of the object.
	Field string

	// Message describes the problem and the remedy.
	Message string
}

// String formats the warning as "field: message".
func (w Warning) String() string { return w.Field + ": " + w.Message }

// Fault is a validation error. It never contains a secret, and quotes a value only if the field has few valid values.
type Fault struct {
	// Field is the path in the object, such as "spec.documents[0]", or for a keyed list "spec.registries[ghcr.io]".
	Field string

	// Kind is the kind of the Talos document in Field, if any, and Pointer is an RFC 6901 pointer within it.
	Kind, Pointer string

	// Document is the Talos document by kind and name, for example "UserVolumeConfig/data".
	Document string

	// Message describes the problem and what is allowed.
	Message string
}

// Path joins Field and Pointer, for example "spec.documents[0].kubeNodeConfig.labels[example.com/rack]".
func (f Fault) Path() string {
	document := machineconfigv1alpha1.DocumentKind(f.Kind).FieldName()
	if f.Pointer == "" || document == "" || !strings.HasPrefix(f.Field, "spec.documents[") {
		return f.Field
	}

	var path strings.Builder

	path.WriteString(f.Field + "." + document)

	for token := range strings.SplitSeq(strings.TrimPrefix(f.Pointer, "/"), "/") {
		token = jsonpointer.Unescape(token)
		if identifier.MatchString(token) {
			path.WriteString("." + token)
		} else {
			path.WriteString("[" + token + "]")
		}
	}

	return path.String()
}

// identifier matches a token that can follow a dot in a field path.
var identifier = regexp.MustCompile(`^[A-Za-z_]\w*$`)

// Error converts the fault to an API field error. It omits the value, which may be a misplaced password.
func (f Fault) Error() *field.Error {
	detail := f.Message
	if f.Pointer != "" && f.Path() == f.Field {
		detail = f.Pointer + ": " + detail
	}

	if f.Document != "" && f.Document != f.Kind {
		detail = f.Document + ": " + detail
	}

	return &field.Error{Type: field.ErrorTypeInvalid, Field: f.Path(), BadValue: field.OmitValueType{}, Detail: detail}
}

// Sentences returns all warnings formatted for an admission response.
func (r *Report) Sentences() []string {
	sentences := make([]string, 0, len(r.Warnings)+len(r.Rendered))
	for _, warning := range r.Warnings {
		sentences = append(sentences, warning.String())
	}

	return append(sentences, r.Rendered...)
}

func (r *Report) fail(path *field.Path, message string) {
	r.Faults = append(r.Faults, Fault{Field: path.String(), Message: message})
}

func (r *Report) warn(path *field.Path, message string) {
	r.Warnings = append(r.Warnings, Warning{path.String(), message})
}

func (r *Report) addErrors(errs field.ErrorList) {
	for _, err := range errs {
		r.Faults = append(r.Faults, Fault{Field: err.Field, Message: cmp.Or(err.Detail, strings.ToLower(err.Type.String()))})
	}
}

// addConfigErrors adds renderer errors. If err contains no machineconfig.Error, it is attributed to spec.
func (r *Report) addConfigErrors(err error) {
	faults := machineconfig.Errors(err)
	if len(faults) == 0 && err != nil {
		r.Faults = append(r.Faults, Fault{Field: "spec", Message: err.Error()})
	}

	for _, each := range faults {
		fault := Fault{Field: each.Source.Path, Document: each.Document, Message: each.Err.Error()}
		if each.Document == "" {
			fault.Field = strings.Trim(each.Source.Path+"."+each.Field, ".")
		} else {
			fault.Kind, _, _ = strings.Cut(each.Document, "/")
			fault.Pointer = each.Field
		}

		r.Faults = append(r.Faults, fault)
	}
}

// done sorts and deduplicates the errors.
func (r *Report) done() Report {
	type placed struct {
		path string
		Fault
	}

	// Compute each path once instead of on every comparison.
	faults := xslices.Map(r.Faults, func(fault Fault) placed { return placed{fault.Path(), fault} })

	slices.SortStableFunc(faults, func(a, b placed) int { return strings.Compare(a.path, b.path) })

	for i := range faults {
		r.Faults[i] = faults[i].Fault
	}

	r.Faults = slices.Compact(r.Faults)

	return *r
}
