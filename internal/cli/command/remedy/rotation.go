// SPDX-License-Identifier: Apache-2.0

package remedy

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/upstate/consent"
	"github.com/maesh-dev/ichor/internal/core/records"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// allSecrets is the argument of rotate for the whole bundle.
const allSecrets = "all"

// SecretNames returns the arguments of the rotate command.
func SecretNames() []string {
	return append(xslices.Map(secrets.All(), secrets.Subject.Argument), allSecrets)
}

func subjectsNamed(name string) ([]secrets.Subject, error) {
	subjects := xslices.Filter(secrets.All(), func(s secrets.Subject) bool { return name == allSecrets || name == s.Argument() })
	if len(subjects) == 0 {
		return nil, rejectf("%q is not a secret in the bundle: name one of %s", name, strings.Join(SecretNames(), ", "))
	}

	return subjects, nil
}

func wordsFor(subjects []secrets.Subject) string {
	return "the " + strings.Join(xslices.Map(subjects, secrets.Subject.String), ", ")
}

// Rotation holds the flags of the rotate-ca command.
type Rotation struct {
	Kubernetes, ListPods bool
}

func (r *Rotation) ca() string {
	if r.Kubernetes {
		return secrets.KubernetesCA.Argument()
	}

	return secrets.TalosCA.Argument()
}

// Requests returns the Request that starts the rotation or lists the pods, and the one that cancels the rotation.
func (r *Rotation) Requests() (run, cancel Request) {
	run = func(c *Cluster, ctx context.Context, _ string) (string, error) {
		if r.ListPods {
			return c.listStalePods(ctx)
		}

		return c.Rotate(ctx, r.ca())
	}

	return run, func(c *Cluster, ctx context.Context, _ string) (string, error) { return c.CancelRotation(ctx, r.ca()) }
}

// Rotate requests the rotation of one secret, or of all.
func (c *Cluster) Rotate(ctx context.Context, name string) (string, error) {
	subjects, err := subjectsNamed(name)
	if err != nil {
		return "", err
	}

	disruptions := consent.Set{}
	for _, subject := range subjects {
		disruptions.Add(consent.RotationOf(subject), c.Cluster.Name)
	}

	if err := c.Confirm(ctx, disruptions); err != nil {
		return "", err
	}

	return "Requested a rotation of " + wordsFor(subjects), c.setRotation(ctx, subjects, *newRequestID())
}

// CancelRotation withdraws the requests that have not started.
func (c *Cluster) CancelRotation(ctx context.Context, name string) (string, error) {
	subjects, err := subjectsNamed(name)
	if err != nil {
		return "", err
	}

	_, state, err := analysis.ReadBundle(ctx, c.Client, c.Cluster)
	waiting := xslices.Filter(subjects, func(s secrets.Subject) bool { return !state.Rotates(s) && state.Awaits(s, c.ControlPlane) })

	switch {
	case err != nil:
		return "", err
	case len(waiting) > 0:
		return "Canceled the request to rotate " + wordsFor(waiting), c.setRotation(ctx, waiting, "")
	case slices.ContainsFunc(subjects, state.Rotates):
		return "", rejectf("the rotation of %s of Cluster %s has started, and must finish", wordsFor(state.Subjects()), c.Cluster.Name)
	default:
		return "No rotation of " + wordsFor(subjects) + " is requested", nil
	}
}

// setRotation sets the requests, or removes them if value is empty. It also removes the retired annotations.
func (c *Cluster) setRotation(ctx context.Context, subjects []secrets.Subject, value string) error {
	changed := c.ControlPlane.DeepCopy()

	for _, subject := range subjects {
		request := subject.RequestOn(changed)

		if manager := RotationApplier(c.ControlPlane, subject); manager != "" {
			return rejectf("the request to rotate the %s comes from a manifest that %s applies: change spec.rotate.%s of TalosControlPlane %s there",
				subject, manager, request.Field, changed.Name)
		}

		*request.Value = value

		delete(changed.Annotations, request.Retired)
	}

	// Without strict validation, the CRD of an earlier release would drop the field, and accept the rest.
	err := retry.OnError(WebhookRetry, apierrors.IsInternalError, func() error {
		return c.Client.Patch(ctx, changed, client.MergeFrom(c.ControlPlane), client.FieldValidation(metav1.FieldValidationStrict))
	})

	switch {
	case err == nil:
		return nil
	case strings.Contains(err.Error(), `unknown field "spec.rotate`):
		return rejectf("TalosControlPlane %s lacks a field of spec.rotate: upgrade the control-plane provider first", changed.Name)
	default:
		return fmt.Errorf("set spec.rotate of TalosControlPlane %s: %w", changed.Name, err)
	}
}

// RotationApplier returns the field manager whose manifest has the request for a secret, or "". No command can change such
// a request, because the next apply would undo or repeat it.
func RotationApplier(tcp *controlplanev1.TalosControlPlane, subject secrets.Subject) string {
	request := subject.RequestOn(tcp)
	if request.Retired == "" {
		return records.ApplierOf(tcp, request.Field)
	}

	return cmp.Or(records.ApplierOf(tcp, request.Field), records.ApplierOf(tcp, request.Retired))
}

func (c *Cluster) listStalePods(ctx context.Context) (string, error) {
	_, state, err := analysis.ReadBundle(ctx, c.Client, c.Cluster)
	if err != nil {
		return "", err
	}

	if state.Switched.IsZero() {
		return "", rejectf("the API servers of Cluster %s have not switched to a new Kubernetes CA: list the pods after phase 2 of a rotation", c.Cluster.Name)
	}

	pods, err := workload.StalePods(ctx, c.Client, client.ObjectKeyFromObject(c.Cluster), state.Switched)

	return cmp.Or(strings.Join(pods, "\n"), "No running pod started with the old Kubernetes CA"), err
}
