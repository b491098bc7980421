// SPDX-License-Identifier: Apache-2.0

package convert_test

import (
	"os"
	"reflect"
	"strings"
	"testing"

	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/convert"
	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/framework/golden"
)

// Credentials, whole pods and content with a recognizable secret move into the Secret. Everything else stays in the
// patch. planted is the secret value that the input file uses.
func TestConvertMovesSecretContentToASecretThatThePatchReferences(t *testing.T) {
	t.Parallel()

	data, err := os.ReadFile("testdata/references.yaml")
	check.NoError(t, err)

	result := mustConvert(t, string(data))

	if patch := encode(t, result.Patch); strings.Contains(string(patch), planted) {
		t.Errorf("the patch shows a secret:\n%s", patch)
	}

	got := string(encode(t, result.Patch)) + "---\n" + string(encode(t, result.Secret))

	golden.Compare(t, "testdata/references-converted.yaml", got)
}

// This test fails for each document kind that a newer Talos machinery adds, until the kind is supported or rejected
// with a reason.
func TestEveryTalosDocumentKindIsSupportedOrRejectedWithAReason(t *testing.T) {
	t.Parallel()

	for _, kind := range version.Kinds() {
		if kind == "v1alpha1" {
			continue // the legacy document, which is called Config here
		}

		_, err := convert.Convert(documents("apiVersion: v1alpha1\nkind: "+kind+"\n"), options())
		refused := err != nil && strings.Contains(err.Error(), "remove the document")

		if _, offered := reflect.TypeFor[machineconfigv1alpha1.Document]().FieldByName(kind); offered == refused {
			t.Errorf("%s: offered %v, refused with what to do %v: either offer it, or say in the table of denied kinds why not", kind, offered, refused)
		}
	}
}

// Convert moves environment variables whose names suggest a secret, such as TS_AUTHKEY, into the Secret. The others,
// and those without a value, stay in the patch. planted is "hunter2".
func TestVariablesWithSecretNamesMoveToTheSecret(t *testing.T) {
	t.Parallel()

	document := head("ExtensionServiceConfig", "name: tailscale\nenvironment: [TS_ROUTES=10.0.0.0/8, TS_AUTHKEY=hunter2, KEYBOARD=us, TUNNEL_TOKEN=hunter2, API_KEY=, PGPASSWORD=hunter2]\n")

	result := mustConvert(t, document)

	converted := result.Patch.Spec.Documents[0].ExtensionServiceConfig

	check.Equal(t, []string{"TS_ROUTES=10.0.0.0/8", "KEYBOARD=us", "API_KEY="}, converted.Environment)

	moved := map[string]string{}
	for name, source := range converted.EnvironmentFrom {
		moved[name] = result.Secret.StringData[source.SecretKeyRef.Key]
	}

	check.Equal(t, map[string]string{"PGPASSWORD": planted, "TS_AUTHKEY": planted, "TUNNEL_TOKEN": planted}, moved)
}
