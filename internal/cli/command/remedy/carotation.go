// SPDX-License-Identifier: Apache-2.0

package remedy

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/upstate/consent"
	"github.com/maesh-dev/ichor/internal/core/nodeops/carotation"
	"github.com/maesh-dev/ichor/internal/core/records"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// Rotation holds the flags of the rotate-ca command.
type Rotation struct {
	Kubernetes, ListPods bool
}

func (r *Rotation) ca() secrets.CA {
	if r.Kubernetes {
		return secrets.KubernetesCA
	}

	return secrets.TalosCA
}

// Requests returns the Request that starts the rotation or lists the pods, and the one that cancels the rotation.
func (r *Rotation) Requests() (run, cancel Request) {
	run = func(c *Cluster, ctx context.Context, _ string) (string, error) {
		if r.ListPods {
			return c.listStalePods(ctx)
		}

		return c.rotateCA(ctx, r.ca())
	}

	return run, func(c *Cluster, ctx context.Context, _ string) (string, error) { return c.cancelRotation(ctx, r.ca()) }
}

func (c *Cluster) rotateCA(ctx context.Context, ca secrets.CA) (string, error) {
	if err := c.Confirm(ctx, consent.Set{{Kind: consent.RotationOf(ca), Subject: c.Cluster.Name}: true}); err != nil {
		return "", err
	}

	return "Requested a rotation of the " + ca.String(), c.setRotation(ctx, ca, *newRequestID())
}

func (c *Cluster) cancelRotation(ctx context.Context, ca secrets.CA) (string, error) {
	_, state, err := analysis.ReadBundle(ctx, c.Client, c.Cluster)
	rotation := carotation.Rotation{State: state, CA: ca, Request: ca.RequestedBy(c.ControlPlane)}

	switch {
	case err != nil:
		return "", err
	case state.Rotates(ca):
		return "", rejectf("the rotation of the %s of Cluster %s has started, and must finish", ca, c.Cluster.Name)
	case !rotation.Pending():
		return "No rotation of the " + ca.String() + " is requested", nil
	default:
		return "Canceled the request to rotate the " + ca.String(), c.setRotation(ctx, ca, "")
	}
}

// setRotation sets the request for a CA, or removes it if value is empty. It also removes the retired annotation.
func (c *Cluster) setRotation(ctx context.Context, ca secrets.CA, value string) error {
	changed := c.ControlPlane.DeepCopy()
	request := ca.RequestOn(changed)

	if manager := RotationApplier(c.ControlPlane, ca); manager != "" {
		return rejectf("the request to rotate the %s comes from a manifest that %s applies: change spec.rotate.%s of TalosControlPlane %s there",
			ca, manager, request.Field, changed.Name)
	}

	*request.Value = value
	delete(changed.Annotations, request.Retired)

	// Without strict validation, the CRD of an earlier release would drop the field, and accept the rest.
	err := retry.OnError(WebhookRetry, apierrors.IsInternalError, func() error {
		return c.Client.Patch(ctx, changed, client.MergeFrom(c.ControlPlane), client.FieldValidation(metav1.FieldValidationStrict))
	})

	switch {
	case err == nil:
		return nil
	case strings.Contains(err.Error(), `unknown field "spec.rotate"`):
		return rejectf("TalosControlPlane %s has no field spec.rotate: upgrade the control-plane provider first", changed.Name)
	default:
		return fmt.Errorf("set spec.rotate.%s of TalosControlPlane %s: %w", request.Field, changed.Name, err)
	}
}

// RotationApplier returns the field manager whose manifest has the request for a CA, or "". No command can change such
// a request, because the next apply would undo or repeat it.
func RotationApplier(tcp *controlplanev1.TalosControlPlane, ca secrets.CA) string {
	request := ca.RequestOn(tcp)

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
