// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"errors"

	"github.com/siderolabs/gen/xslices"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Reason classifies an error in the inputs of a config. It is the reason of the ConfigRendered condition.
type Reason string

// The reasons, in the order in which they can occur during a render.
const (
	// ReasonContractUnknown means that no object specifies the machine's config contract.
	ReasonContractUnknown Reason = bootstrapv1.TalosConfigContractUnknownReason

	// ReasonAmbiguousClusterConfig means that more than one TalosClusterConfig targets the Cluster.
	ReasonAmbiguousClusterConfig Reason = bootstrapv1.TalosConfigAmbiguousClusterConfigReason

	// ReasonMissingClusterConfig means that the Cluster has lost its TalosClusterConfig.
	ReasonMissingClusterConfig Reason = bootstrapv1.TalosConfigMissingClusterConfigReason

	// ReasonInvalidReference means that a referenced Secret, key, patch or value is missing.
	ReasonInvalidReference Reason = bootstrapv1.TalosConfigReferenceInvalidReason

	// ReasonRenderFailed means that a layer cannot be applied.
	ReasonRenderFailed Reason = bootstrapv1.TalosConfigRenderFailedReason

	// ReasonValidationFailed means that Talos cannot run the merged config.
	ReasonValidationFailed Reason = bootstrapv1.TalosConfigValidationFailedReason
)

// Error is a problem in the inputs of a config that only the user can fix. It names the layer, object, Talos document
// and field where known, and never contains a secret value.
type Error struct {
	// Reason classifies the error.
	Reason Reason

	// Source is the object that caused the error, and its layer. It is zero if no single object is responsible.
	Source Source

	// Document is the Talos document, if any, for example "UserVolumeConfig/longhorn".
	Document string

	// Field is a JSON Pointer within Document, or a field of Source if Document is empty. It is optional.
	Field string

	// Rule is the validation rule that found the error, if any.
	Rule rules.ID

	// Err describes the problem and the remedy.
	Err error
}

// Error returns a message such as "Pool layer: TalosConfigPatch gpu spec.documents[0]: UserVolumeConfig/longhorn:
// /provisioning: min size or max size is required".
func (e *Error) Error() string {
	source := ""
	if e.Source != (Source{}) {
		source = e.Source.String()
	}

	// The separator stays even before an empty message, because convert builds the prefix of a warning that way.
	place := prose.JoinNonEmpty(": ", source, prose.InLine(e.Document), prose.InLine(e.Field))
	if place != "" {
		place += ": "
	}

	return place + prose.Printable(e.Err.Error())
}

// Unwrap returns the underlying error.
func (e *Error) Unwrap() error { return e.Err }

// Errors returns the Errors in err, which may be joined or wrapped, in order.
func Errors(err error) []*Error {
	if direct, ok := err.(*Error); ok { //nolint:errorlint // a walk over the tree looks at each node itself
		return []*Error{direct}
	}

	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		return xslices.FlatMap(joined.Unwrap(), Errors)
	}

	if fault, ok := errors.AsType[*Error](err); ok {
		return []*Error{fault}
	}

	return nil
}

// ReasonOf returns the reason of the first Error in err, and "" when there is none.
func ReasonOf(err error) Reason {
	if errs := Errors(err); len(errs) > 0 {
		return errs[0].Reason
	}

	return ""
}

// renderError reports that a field of the source, which may be empty, cannot be applied.
func renderError(source Source, field string, err error) *Error {
	return &Error{Reason: ReasonRenderFailed, Source: source, Field: field, Err: err}
}

func newError(reason Reason, source Source, found rules.Finding) *Error {
	err := &Error{Reason: reason, Source: source, Field: found.Field, Rule: found.Rule, Err: found.Detail()}
	if found.Document != (merge.ID{}) {
		err.Document = found.Document.String()
	}

	return err
}
