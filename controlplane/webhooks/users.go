// SPDX-License-Identifier: Apache-2.0

package webhooks

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"

	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops/delivery"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// The paths must match config/controlplane/webhook/mutating.yaml, which selects the requests.
const (
	requestedByPath = "/requested-by"
	acceptedByPath  = "/accepted-by"
)

// maxUser is the length that the CRDs allow for the name of a user.
const maxUser = 512

// stampRequestedBy records who has changed each request in the update of a TalosNode.
func stampRequestedBy(_ context.Context, request admission.Request) admission.Response {
	var before, after controlplanev1.TalosNode

	if err := errors.Join(json.Unmarshal(request.OldObject.Raw, &before), json.Unmarshal(request.Object.Raw, &after)); err != nil {
		return admission.Errored(http.StatusBadRequest, err)
	}

	after.Spec.RequestedBy = delivery.Requesters(&before.Spec, &after.Spec, prose.ShortenTo(request.UserInfo.Username, maxUser))

	return patchTo(&request, &after)
}

// stampAcceptedBy records who creates a TalosConsent.
func stampAcceptedBy(_ context.Context, request admission.Request) admission.Response {
	var consent controlplanev1.TalosConsent

	if err := json.Unmarshal(request.Object.Raw, &consent); err != nil {
		return admission.Errored(http.StatusBadRequest, err)
	}

	consent.Spec.AcceptedBy = prose.ShortenTo(request.UserInfo.Username, maxUser)

	return patchTo(&request, &consent)
}

// patchTo returns the response that turns the object of a request into changed.
func patchTo(request *admission.Request, changed any) admission.Response {
	encoded, err := json.Marshal(changed)
	if err != nil {
		return admission.Errored(http.StatusInternalServerError, err)
	}

	return admission.PatchResponseFromRaw(request.Object.Raw, encoded)
}
