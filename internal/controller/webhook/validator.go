// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/go-logr/logr"
	"github.com/siderolabs/gen/xslices"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/klog/v2"
	"sigs.k8s.io/cluster-api/util/topology"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/maesh-dev/ichor/internal/core/text/prose"
	"github.com/maesh-dev/ichor/internal/core/validation"
)

// Validator is the webhook of one kind.
type Validator[T client.Object] struct {
	// RequestLimiter is the request budget shared by the manager's webhooks.
	RequestLimiter *RequestLimiter

	// Validate validates an object in isolation.
	Validate func(T) validation.Report

	// Spec returns the object's spec. Updates that leave it unchanged are not validated.
	Spec func(T) any

	// Change validates a spec change. If nil, every change is allowed.
	Change func(request admission.Request, before, after T) (field.ErrorList, []string)

	// Warnings, if set, returns warnings that depend on other objects. before is nil on create. It must be fast and return
	// nothing if it cannot read them.
	Warnings func(ctx context.Context, before, after T) []string

	// Dependent finds errors that depend on other objects. It may be nil, and must return nothing if it cannot read them.
	Dependent func(ctx context.Context, object T) []validation.Fault

	kind schema.GroupKind
}

// Register adds the validator for object's kind to the manager's webhook server.
func Register[T client.Object](mgr ctrl.Manager, object T, validator Validator[T]) error {
	gvk, err := apiutil.GVKForObject(object, mgr.GetScheme())
	if err != nil {
		return fmt.Errorf("webhook of %T: %w", object, err)
	}

	validator.kind = gvk.GroupKind()

	webhook := admission.WithValidator(mgr.GetScheme(), &validator)
	webhook.LogConstructor = func(base logr.Logger, request *admission.Request) logr.Logger {
		base = base.WithValues("webhookGroup", gvk.Group, "webhookKind", gvk.Kind)
		if request == nil {
			return base
		}

		return base.WithValues(gvk.Kind, klog.KRef(request.Namespace, request.Name), "user", request.UserInfo.Username, "requestID", request.UID)
	}

	mgr.GetWebhookServer().Register(pathOf(gvk), validator.RequestLimiter.limit(webhook))

	return nil
}

// pathOf returns the webhook path, which must match the markers on SetupWithManager.
func pathOf(kind schema.GroupVersionKind) string {
	return "/validate-" + strings.ReplaceAll(kind.Group, ".", "-") + "-" + kind.Version + "-" + strings.ToLower(kind.Kind)
}

// ValidateCreate rejects an invalid object.
func (v *Validator[T]) ValidateCreate(ctx context.Context, object T) (admission.Warnings, error) {
	request, err := admission.RequestFromContext(ctx)
	if err != nil {
		return nil, err
	}

	if tooLarge := checkSize(request); tooLarge != nil {
		return nil, v.invalid(object, field.ErrorList{tooLarge})
	}

	report := v.check(ctx, object)

	var nothing T

	return append(capWarnings(report.Sentences()), v.crossObjectWarnings(ctx, nothing, object)...), v.invalid(object, errorsOf(report.Faults))
}

func (v *Validator[T]) check(ctx context.Context, object T) validation.Report {
	report := v.Validate(object)

	if v.Dependent != nil {
		ctx, cancel := context.WithTimeout(ctx, listTimeout)
		defer cancel()

		report.Faults = append(report.Faults, v.Dependent(ctx, object)...)
	}

	return report
}

func (v *Validator[T]) crossObjectWarnings(ctx context.Context, before, after T) admission.Warnings {
	if v.Warnings == nil {
		return nil
	}

	return capWarnings(v.Warnings(ctx, before, after))
}

// ValidateUpdate rejects forbidden changes and new errors. Like Kubernetes validation ratcheting, it tolerates existing
// errors in unchanged fields, so that a newer rule blocks neither unrelated fixes nor finalizer removal.
func (v *Validator[T]) ValidateUpdate(ctx context.Context, before, after T) (admission.Warnings, error) {
	if !after.GetDeletionTimestamp().IsZero() || equality.Semantic.DeepEqual(v.Spec(before), v.Spec(after)) {
		return nil, nil
	}

	request, err := admission.RequestFromContext(ctx)
	if err != nil {
		return nil, err
	}

	if tooLarge := checkSize(request); tooLarge != nil {
		return nil, v.invalid(after, field.ErrorList{tooLarge})
	}

	report := v.check(ctx, after)
	warnings := capWarnings(report.Sentences())
	faults := report.Faults

	if len(faults) > 0 {
		if faults, err = introducedBy(before, after, v.check(ctx, before).Faults, faults); err != nil {
			return nil, err
		}
	}

	errs := errorsOf(faults)

	if v.Change != nil {
		refused, suspicious := v.Change(request, before, after)
		errs = append(errs, refused...)
		warnings = append(warnings, capWarnings(suspicious)...)
	}

	warnings = append(warnings, v.crossObjectWarnings(ctx, before, after)...)

	return warnings, v.invalid(after, errs)
}

// ValidateDelete allows every deletion. The webhooks are registered only for create and update.
func (*Validator[T]) ValidateDelete(context.Context, T) (admission.Warnings, error) { return nil, nil }

func (v *Validator[T]) invalid(object T, errs field.ErrorList) error {
	if len(errs) == 0 {
		return nil
	}

	for _, err := range errs {
		err.Field = prose.ShortenTo(err.Field, maxWarning)
		err.Detail = prose.ShortenTo(err.Detail, maxDetail)
	}

	return apierrors.NewInvalid(v.kind, cmp.Or(object.GetName(), object.GetGenerateName()), errs)
}

// Size limits for one response.
const (
	maxErrors  = 64
	maxDetail  = 1024
	maxWarning = 512
)

func errorsOf(faults []validation.Fault) field.ErrorList {
	errs := xslices.Map(faults[:min(len(faults), maxErrors)], validation.Fault.Error)

	if more := len(faults) - maxErrors; more > 0 {
		errs = append(errs, field.Invalid(field.NewPath("spec"), field.OmitValueType{}, fmt.Sprintf("%d more errors are not shown: fix these first", more)))
	}

	return errs
}

// maxWarnings keeps the warnings within the 4096 characters that the API server forwards without truncation.
const maxWarnings = 8

func capWarnings(warnings []string) admission.Warnings {
	all := xslices.Map(warnings[:min(len(warnings), maxWarnings)], func(warning string) string { return prose.ShortenTo(warning, maxWarning) })

	if more := len(warnings) - maxWarnings; more > 0 {
		all = append(all, fmt.Sprintf("%d more warnings are not shown", more))
	}

	return all
}

// ChangeOfTemplate is a Validator.Change that makes templates immutable. It allows the topology controller's dry runs,
// which decide whether to create a new template.
func ChangeOfTemplate[T client.Object](request admission.Request, _, after T) (field.ErrorList, []string) {
	if topology.IsDryRunRequest(request, after) {
		return nil, nil
	}

	return validation.ChangeOfTemplate(), nil
}
