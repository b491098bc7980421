// SPDX-License-Identifier: Apache-2.0

package acceptance_test

import (
	"context"
	"strings"
	"testing"

	crdvalidation "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/validation"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	celconfig "k8s.io/apiserver/pkg/apis/cel"

	"github.com/maesh-dev/ichor/test/framework/check"
)

// maxDocuments is how many documents a patch may hold.
const maxDocuments = 128

// The CRD's CEL validation rules must fit both of the API server's budgets: the cost that it estimates for the CRD, and
// the actual cost of validating an object.
func TestCELRulesStayWithinTheCostBudget(t *testing.T) {
	crd := patchCRD(t).DeepCopy()

	props := crd.Spec.Validation
	if props == nil {
		props = crd.Spec.Versions[0].Schema
	}

	documents := props.OpenAPIV3Schema.Properties["spec"].Properties["documents"]
	if documents.MaxItems == nil || *documents.MaxItems != maxDocuments {
		t.Fatalf("got at most %v documents, want %d", documents.MaxItems, maxDocuments)
	}

	// Double maxItems to check for headroom: the API server's estimate of the CEL cost grows with the number of documents allowed.
	*documents.MaxItems = 2 * maxDocuments

	for _, err := range crdvalidation.ValidateCustomResourceDefinition(t.Context(), crd) {
		t.Errorf("with %d documents: %v", *documents.MaxItems, err)
	}

	server := newAPIServer(t)
	all := strings.Repeat(`{"kind":"HostnameConfig","hostnameConfig":{"hostname":"a"}},`, maxDocuments-1) +
		`{"kind":"ZswapConfig","zswapConfig":{"maxPoolPercent":20}}`
	object := map[string]any{}

	check.NoError(t, utiljson.Unmarshal([]byte(`{"apiVersion":"acceptance.ichor.test/v1","kind":"Patch","spec":{"documents":[`+all+`]}}`), &object))

	errs, left := server.rules.Validate(context.Background(), nil, server.structural, object, nil, celconfig.RuntimeCELCostBudget)
	check.NoError(t, errs.ToAggregate())

	used := celconfig.RuntimeCELCostBudget - left
	t.Logf("%d documents cost %d of %d units", maxDocuments, used, int64(celconfig.RuntimeCELCostBudget))

	// The cost is about 35 per document. A rule that checked every union member would cost ten times as much and take seconds.
	if used > 50*maxDocuments {
		t.Errorf("%d documents cost %d units, want at most %d", maxDocuments, used, 50*maxDocuments)
	}
}
