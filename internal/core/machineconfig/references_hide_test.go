// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"errors"
	"fmt"
	"testing"

	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/yaml"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/check"
)

func parsed(t *testing.T, documents string) *Patch {
	t.Helper()

	object := &bootstrapv1.TalosConfigPatch{}
	check.NoError(t, yaml.UnmarshalStrict([]byte("metadata: {name: p}\nspec: {layer: Cluster, clusterName: c1, documents: ["+documents+"]}"), object))

	return ParsePatch(object)
}

// In an error message, only the Secret values that the patch references are masked. Values of other keys and the rest
// of the message stay readable.
func TestOnlyReferencedValuesAreMaskedInErrors(t *testing.T) {
	t.Parallel()

	patch := parsed(t, "{kind: WireguardConfig, wireguardConfig: {name: wg0, privateKeySecretRef: {name: wg, key: private}}}, "+
		"{kind: EnvironmentConfig, environmentConfig: {variablesFrom: {A: {configMapKeyRef: {name: wg, key: private}}}}}")
	references := NewReferences(map[ObjectKey]Object{
		{KindSecret, "wg"}:    {data: map[string][]byte{"private": []byte("hunter2"), "user": []byte("admin"), "on": []byte("true")}},
		{KindConfigMap, "wg"}: {data: map[string][]byte{"private": []byte("public")}},
	})

	fault := &Error{Reason: ReasonRenderFailed, Document: "D", Field: "/f", Err: errors.New("hunter2 of admin is true and public")}

	for name, tc := range map[string]struct {
		err    error
		want   string
		faults int
	}{
		"one error":            {err: fault, want: "D: /f: ******** of admin is true and public", faults: 1},
		"two errors":           {err: errors.Join(fault, errors.New("no hunter2")), want: "D: /f: ******** of admin is true and public\nno ********", faults: 1},
		"lists in a list":      {err: errors.Join(errors.New("a"), errors.Join(fault, fault)), want: "a\nD: /f: ******** of admin is true and public\nD: /f: ******** of admin is true and public", faults: 2},
		"wrapped":              {err: fmt.Errorf("render hunter2: %w", fault), want: "render ********: D: /f: ******** of admin is true and public", faults: 1},
		"nothing of the value": {err: errors.New("admin"), want: "admin", faults: 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			got := references.hide(tc.err, []*Patch{patch})
			check.Equal(t, tc.want, got.Error())
			check.Equal(t, tc.faults, len(Errors(got)))
		})
	}
}

// withPlaceholders reports exactly the fields in which it replaced a reference with a placeholder, even if user-chosen
// map keys end in "From" or "SecretRef" like reference fields do.
func TestReferencePlaceholdersAreLocatedByField(t *testing.T) {
	t.Parallel()

	const from = ": {secretKeyRef: {name: s, key: k}}"

	_, filled := parsed(t,
		"{kind: Config, config: {machine: {registries: {config: {hostFrom: {auth: {username: u, passwordSecretRef: {name: s, key: k}}}}}, "+
			"podsFrom: [{configMapKeyRef: {name: c, key: pod}}], files: [{path: /var/x, op: create, contentFrom"+from+"}], "+
			"env: {BFrom: x}, envFrom: {ASecretRef"+from+"}}}}, "+
			"{kind: SysctlConfig, sysctlConfig: {params: {aFrom: b}}}, "+
			"{kind: ExtensionServiceConfig, extensionServiceConfig: {name: e, environment: [A=b], environmentFrom: {B"+from+", C"+from+"}}}",
	).withPlaceholders()

	want := filledFields{
		"spec.documents[0]": {"/machine/pods", "/machine/files/0/content", "/machine/env", "/machine/registries/config/hostFrom/auth/password"},
		"spec.documents[2]": {"/environment", "/environment"},
	}
	for path := range want {
		check.EqualIn(t, path, sets.New(want[path]...), sets.New(filled[path]...))
	}

	check.EqualIn(t, "documents", len(want), len(filled))
}
