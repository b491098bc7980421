// SPDX-License-Identifier: Apache-2.0

package convert_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"go.yaml.in/yaml/v4"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/maesh-dev/ichor/config/bootstrap/crd"
	"github.com/maesh-dev/ichor/internal/cli/load/admission"
	"github.com/maesh-dev/ichor/internal/core/convert"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// planted is the value that replaces the secrets in the fuzzer's seed documents, so that the test can search the output for it.
const planted = "hunter2"

var rules = sync.OnceValues(func() (*admission.Rules, error) { return admission.Load(crd.Bases()) })

// FuzzConvert checks that no input causes a panic or reveals a secret, that an admitted patch survives a round trip
// through Talos' format, and that admission errors point to the input.
func FuzzConvert(f *testing.F) {
	for _, text := range faulty {
		f.Add(text)
	}

	for _, tc := range plainPatches {
		f.Add(tc.patch)
	}

	// The invalid corpus files are slow as seeds, and faulty already covers their mistakes.
	for _, file := range glob(f, "good") {
		data, err := os.ReadFile(file)
		check.NoError(f, err)

		f.Add(string(data))
	}

	f.Fuzz(func(t *testing.T, text string) {
		result, err := convert.Convert(documents(text), options())
		if err != nil {
			checkFaults(t, text, err)

			return
		}

		if onlySecret(text) && strings.Contains(string(encode(t, result.Patch)), planted) {
			t.Errorf("the patch shows a secret:\n%s", encode(t, result.Patch))
		}

		if admitted(t, result) {
			again, err := convert.Convert(documents(talosForm(t, result)), options())
			check.NoError(t, err, encode(t, result.Patch))

			check.Equal(t, string(encode(t, []any{result.Patch, result.Secret})), string(encode(t, []any{again.Patch, again.Secret})))
		}
	})
}

func glob(t testing.TB, sort string) []string {
	t.Helper()

	files, err := filepath.Glob(filepath.Join("testdata", "patches", sort, "*.yaml"))
	check.NoError(t, err)

	return files
}

func checkFaults(t *testing.T, text string, err error) {
	t.Helper()

	if len(faultsOf(t, err)) == 0 {
		t.Fatalf("got %v, want an Error with faults", err)
	}

	if onlySecret(text) && strings.Contains(err.Error(), planted) {
		t.Errorf("the error shows a secret: %v", err)
	}
}

// secretFields are the fields whose values must not appear in any message.
var secretFields = []string{"privateKey", "presharedKey", "token", "secret", "passphrase", "apiToken", "password", "key"}

// onlySecret reports whether the planted value occurs only as the whole value of secret fields.
func onlySecret(text string) bool {
	var secret int

	for _, document := range documents(text) {
		var node yaml.Node
		if yaml.Unmarshal(document.Data, &node) != nil {
			return false
		}

		secret += countSecrets(&node)
	}

	return secret > 0 && secret == strings.Count(text, planted)
}

func countSecrets(node *yaml.Node) int {
	n := 0

	for i, item := range node.Content {
		if node.Kind == yaml.MappingNode && i%2 == 1 && item.Value == planted && slices.Contains(secretFields, node.Content[i-1].Value) {
			n++
		}

		n += countSecrets(item)
	}

	return n
}

// admitted reports whether the API server accepts the patch. A rejection must point to a position in the input.
func admitted(t *testing.T, result *convert.Result) bool {
	t.Helper()

	loaded, err := rules()
	check.NoError(t, err)

	patch := result.Patch.DeepCopy()
	patch.Namespace = metav1.NamespaceDefault

	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(patch)
	check.NoError(t, err)

	findings, err := loaded.Check(content)
	check.NoError(t, err)

	for _, finding := range findings {
		if _, ok := result.Find(finding.Field); !ok && finding.Field != "spec.documents" && finding.Field != "spec.deletions" {
			t.Errorf("%s: %s: has no place in the input", finding.Field, finding.Message)
		}
	}

	return len(findings) == 0
}

// talosForm writes a patch's documents and deletions in Talos' format.
func talosForm(t *testing.T, result *convert.Result) string {
	t.Helper()

	var b strings.Builder

	for i := range result.Patch.Spec.Documents {
		data, err := result.Patch.Spec.Documents[i].TalosJSON(valuesOf(result))
		check.NoError(t, err)

		b.WriteString("---\n" + string(data) + "\n")
	}

	for _, deletion := range result.Patch.Spec.Deletions {
		b.WriteString("---\n" + deletionForm(t, deletion.Kind, deletion.Name, deletion.Path))
	}

	return b.String()
}

// deletionForm returns a Talos patch document that deletes the given document, or the field at path in it.
func deletionForm(t *testing.T, kind, name, path string) string {
	t.Helper()

	root := map[string]any{}
	if kind != "Config" {
		root["apiVersion"] = "v1alpha1"
		root["kind"] = kind
	}

	if name != "" {
		root["name"] = name
	}

	inner := root

	tokens := strings.Split(path, "/")
	for i, token := range tokens {
		token = strings.NewReplacer("~1", "/", "~0", "~").Replace(token)

		switch {
		case i == 0:
		case i == len(tokens)-1 && keyOf[strings.Join(tokens[:i], "/")] != "":
			inner[""] = []any{map[string]any{"$patch": "delete", keyOf[strings.Join(tokens[:i], "/")]: token}}
		case i == len(tokens)-1 && strings.Contains(token, "="):
			key, value, _ := strings.Cut(token, "=")
			inner[""] = []any{map[string]any{"$patch": "delete", key: value}}
		default:
			next := map[string]any{}
			inner[token] = next
			inner = next
		}
	}

	if _, list := inner[""]; !list {
		inner["$patch"] = "delete"
	}

	return string(encode(t, lifted(root)))
}

// keyOf returns the field by which Talos identifies the elements of a list.
var keyOf = map[string]string{"/machine/network/interfaces": "interface", "/cluster/apiServer/admissionControl": "name", "/cluster/inlineManifests": "name", "/configFiles": "mountPath", "/rules": "image"}

// lifted recursively replaces each map of the form {"": [...]} in value with the list that it holds.
func lifted(value any) any {
	object, ok := value.(map[string]any)
	if !ok {
		return value
	}

	if list, ok := object[""].([]any); ok {
		return list
	}

	for key, inner := range object {
		object[key] = lifted(inner)
	}

	return object
}

func encode(t *testing.T, object any) []byte {
	t.Helper()

	data, err := yamlsyntax.Marshal(object)
	check.NoError(t, err)

	return data
}
