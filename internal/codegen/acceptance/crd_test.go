// SPDX-License-Identifier: Apache-2.0

package acceptance_test

import (
	"context"
	"encoding/json"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/install"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	crdvalidation "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/validation"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/cel"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/pruning"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/validation"
	"k8s.io/apimachinery/pkg/runtime"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apimachinery/pkg/util/validation/field"
	celconfig "k8s.io/apiserver/pkg/apis/cel"
	"sigs.k8s.io/yaml"

	"github.com/maesh-dev/ichor/internal/codegen/compact"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// maxCRDBytes is the size limit for a served CRD: what client-side kubectl apply can store in an annotation.
const maxCRDBytes = 262144

// repository is the root of this module.
var repository = filepath.Join("..", "..", "..")

func moduleDir(t *testing.T, module string) string {
	t.Helper()

	out, err := exec.CommandContext(t.Context(), "go", "list", "-m", "-f", "{{.Dir}}", module).Output()
	check.NoError(t, err, module)

	return strings.TrimSpace(string(out))
}

// makeCRD runs controller-gen on the kind in testdata/patch.
func makeCRD(t *testing.T) *apiextensionsv1.CustomResourceDefinition {
	t.Helper()

	cmd := exec.CommandContext(t.Context(), "go", "tool", "-modfile="+filepath.Join("internal", "tools", "tools.mod"),
		"controller-gen", "crd", "paths=./internal/codegen/acceptance/testdata/patch", "output:stdout")
	cmd.Dir = repository

	var stderr strings.Builder

	cmd.Stderr = &stderr

	out, err := cmd.Output()
	check.NoError(t, err, stderr.String())

	crd := &apiextensionsv1.CustomResourceDefinition{}
	check.NoError(t, yaml.UnmarshalStrict(out, crd))
	compact.Schema(crd.Spec.Versions[0].Schema.OpenAPIV3Schema)

	return crd
}

// internalCRD converts the CRD to the API server's internal type.
var internalCRD = struct {
	sync.Once
	crd  *apiextensions.CustomResourceDefinition
	size int
}{}

func patchCRD(t *testing.T) *apiextensions.CustomResourceDefinition {
	t.Helper()

	internalCRD.Do(func() {
		scheme := runtime.NewScheme()
		install.Install(scheme)

		crd := makeCRD(t)

		raw, err := json.Marshal(crd)
		check.NoError(t, err)

		internalCRD.size = len(raw)

		scheme.Default(crd)

		internal := &apiextensions.CustomResourceDefinition{}
		check.NoError(t, scheme.Convert(crd, internal, nil))

		internal.Status.StoredVersions = []string{internal.Spec.Versions[0].Name}
		internalCRD.crd = internal
	})

	if internalCRD.crd == nil {
		t.Fatal("the CRD could not be made, see the first test that needed it")
	}

	return internalCRD.crd
}

// A CRD with the generated schemas of all Talos documents must pass the API server's validation of CRDs, and stay
// within maxCRDBytes so that it can be stored. patchCRD builds it and records its size in internalCRD.
func TestCRDIsAcceptedByTheAPIServer(t *testing.T) {
	crd := patchCRD(t)

	// The API server runs the same validation: structural schema, rule compilation and cost budget.
	for _, err := range crdvalidation.ValidateCustomResourceDefinition(t.Context(), crd) {
		t.Error(err)
	}

	t.Logf("a CRD of all documents has %d bytes of JSON, at most %d are permitted", internalCRD.size, maxCRDBytes)

	if internalCRD.size > maxCRDBytes {
		t.Errorf("the CRD has %d bytes, want at most %d", internalCRD.size, maxCRDBytes)
	}
}

// apiServer validates objects like an API server that serves the CRD.
type apiServer struct {
	structural *schema.Structural
	schema     validation.SchemaValidator
	rules      *cel.Validator
}

func newAPIServer(t *testing.T) *apiServer {
	t.Helper()

	crd := patchCRD(t)

	props := crd.Spec.Validation
	if props == nil {
		props = crd.Spec.Versions[0].Schema
	}

	structural, err := schema.NewStructural(props.OpenAPIV3Schema)
	check.NoError(t, err)

	validator, _, err := validation.NewSchemaValidator(props.OpenAPIV3Schema)
	check.NoError(t, err)

	return &apiServer{
		structural: structural,
		schema:     validator,
		rules:      cel.NewValidator(structural, true, celconfig.PerCallLimit),
	}
}

// validate validates documents given as JSON.
func (s *apiServer) validate(t *testing.T, documents ...string) field.ErrorList {
	t.Helper()

	object := map[string]any{}

	raw := `{"apiVersion":"acceptance.ichor.test/v1","kind":"Patch","metadata":{"name":"p"},"spec":{"documents":[` +
		strings.Join(documents, ",") + `]}}`
	check.NoError(t, utiljson.Unmarshal([]byte(raw), &object), raw)
	pruning.Prune(object, s.structural, true)

	errs := validation.ValidateCustomResource(nil, object, s.schema)
	if len(errs) > 0 {
		return errs // the API server evaluates rules only if the schema matches
	}

	errs, _ = s.rules.Validate(context.Background(), nil, s.structural, object, nil, celconfig.RuntimeCELCostBudget)

	return errs
}

// rejectsDiscreetly checks that a document is rejected, and that the error shows neither the string nor the number that it holds.
func (s *apiServer) rejectsDiscreetly(t *testing.T, document string) {
	t.Helper()

	if err := s.validate(t, document).ToAggregate(); err == nil || strings.Contains(err.Error(), secret) || strings.Contains(err.Error(), "4711") {
		t.Errorf("got %v, want an error without the value", err)
	}
}

// describe returns the description of a document's field.
func (s *apiServer) describe(path []string) string {
	at := s.structural.Properties["spec"].Properties["documents"].Items

	for _, step := range path {
		switch step {
		case "[]":
			at = at.Items
		case "{}":
			at = at.AdditionalProperties.Structural
		default:
			at = new(at.Properties[step])
		}
	}

	return at.Description
}

func TestCRDSchemaValidatesDocumentKindsFieldsAndReferences(t *testing.T) {
	server := newAPIServer(t)

	for name, tc := range map[string]struct {
		document string
		want     string // part of the one error, empty for none
	}{
		"the field that kind names":    {`{"kind":"KubePrismConfig","kubePrismConfig":{"port":0}}`, ""},
		"an empty document":            {`{"kind":"HostnameConfig","hostnameConfig":{}}`, ""},
		"another field":                {`{"kind":"KubePrismConfig","hostnameConfig":{}}`, "sets the field that its kind names"},
		"no field":                     {`{"kind":"HostnameConfig"}`, "sets the field that its kind names"},
		"two fields":                   {`{"kind":"HostnameConfig","hostnameConfig":{},"kubePrismConfig":{}}`, "documents[0]: Too many: 3: must have at most 2"},
		"string from one source":       {`{"kind":"EtcFileConfig","etcFileConfig":{"name":"a","contentsFrom":{"configMapKeyRef":{"name":"a","key":"b"}}}}`, ""},
		"string from two sources":      {`{"kind":"EtcFileConfig","etcFileConfig":{"name":"a","contents":"","contentsFrom":{"configMapKeyRef":{"name":"a","key":"b"}}}}`, "set one of contents and contentsFrom"},
		"invalid source":               {`{"kind":"EtcFileConfig","etcFileConfig":{"name":"a","contentsFrom":{}}}`, "set exactly one of secretKeyRef and configMapKeyRef"},
		"two sources of a value":       {`{"kind":"EtcFileConfig","etcFileConfig":{"name":"a","contentsFrom":{"secretKeyRef":{"name":"a","key":"b"},"configMapKeyRef":{"name":"a","key":"b"}}}}`, "set exactly one of secretKeyRef and configMapKeyRef"},
		"a reference without a key":    {`{"kind":"HCloudVIPConfig","hcloudVIPConfig":{"name":"a","apiTokenSecretRef":{"name":"a"}}}`, "apiTokenSecretRef.key: Required value"},
		"a key with a slash":           {`{"kind":"HCloudVIPConfig","hcloudVIPConfig":{"name":"a","apiTokenSecretRef":{"name":"a","key":"b/c"}}}`, "apiTokenSecretRef.key"},
		"no kind":                      {`{"hostnameConfig":{}}`, "Required value"},
		"unknown kind":                 {`{"kind":"v1alpha1","config":{}}`, "Unsupported value"},
		"missing required name":        {`{"kind":"UserVolumeConfig","userVolumeConfig":{}}`, "name: Required value"},
		"a port as a number":           {`{"kind":"NetworkRuleConfig","networkRuleConfig":{"name":"a","portSelector":{"ports":[80]}}}`, ""},
		"a port as a string":           {`{"kind":"NetworkRuleConfig","networkRuleConfig":{"name":"a","portSelector":{"ports":["80"]}}}`, "ports[0]"},
		"a boolean for off":            {`{"kind":"HostnameConfig","hostnameConfig":{"auto":false}}`, "auto"},
		"a quantity as a number":       {`{"kind":"Config","config":{"cluster":{"apiServer":{"resources":{"limits":{"cpu":2}}}}}}`, ""},
		"invalid quantity":             {`{"kind":"Config","config":{"cluster":{"apiServer":{"resources":{"limits":{"cpu":"lots"}}}}}}`, "limits.cpu"},
		"an argument as a string":      {`{"kind":"Config","config":{"machine":{"kubelet":{"extraArgs":{"v":"4"}}}}}`, "extraArgs.v"},
		"a size without digits":        {`{"kind":"UserVolumeConfig","userVolumeConfig":{"name":"a","provisioning":{"minSize":"GiB"}}}`, "minSize"},
		"an integer beyond 64 bits":    {`{"kind":"Config","config":{"machine":{"network":{"interfaces":[{"mtu":9223372036854775808}]}}}}`, "mtu"},
		"a port as a boolean":          {`{"kind":"NetworkRuleConfig","networkRuleConfig":{"name":"a","portSelector":{"ports":[true]}}}`, "ports[0]"},
		"a placeholder for an address": {`{"kind":"LinkConfig","linkConfig":{"name":"a","addresses":[{"address":"$(host.address)/24"}]}}`, ""},
		"a port that is out of range":  {`{"kind":"Config","config":{"machine":{"network":{"interfaces":[{"vlans":[{"vlanId":65536}]}]}}}}`, "vlanId"},
	} {
		t.Run(name, func(t *testing.T) {
			check.ErrorContains(t, server.validate(t, tc.document).ToAggregate(), tc.want)
		})
	}
}
