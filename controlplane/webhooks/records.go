// SPDX-License-Identifier: Apache-2.0

package webhooks

import (
	"context"
	"errors"
	"net/http"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/maesh-dev/ichor/internal/core/records"
)

// keepRecordsPath must match config/controlplane/webhook/mutating.yaml, which selects the replacements among the updates.
const keepRecordsPath = "/keep-records"

// keepRecords copies the state that Ichor stored on an object into its replacement, as sent by kubectl replace.
func keepRecords(_ context.Context, request admission.Request) admission.Response {
	stored := &unstructured.Unstructured{}
	replacement := &unstructured.Unstructured{}

	// The error of a decoder may quote a Secret.
	if stored.UnmarshalJSON(request.OldObject.Raw) != nil || replacement.UnmarshalJSON(request.Object.Raw) != nil {
		return admission.Errored(http.StatusBadRequest, errors.New("the request is not the update of an object"))
	}

	records.Keep(stored, replacement)

	return patchTo(&request, replacement)
}
