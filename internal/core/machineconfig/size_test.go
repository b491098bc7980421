// SPDX-License-Identifier: Apache-2.0

package machineconfig_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/test/framework/check"
)

const filesPatch = `metadata: {name: NAME}
spec:
  layer: Cluster
  clusterName: c1
  documents:
  - kind: Config
    config: {machine: {files: [{path: /var/etc/NAME, op: create, permissions: 420, CONTENT}]}}
`

// A config must fit in a Secret of 1 MiB. If it does not, the error names up to three of its largest sources: patches,
// or objects that patches reference. A patch's size is its file content plus 119 bytes of YAML.
func TestOversizedConfigNamesTheLargestSource(t *testing.T) {
	t.Parallel()

	const most = 1 << 20

	file := func(name, content string) *machineconfig.Patch {
		return patch(t, strings.NewReplacer("NAME", name, "CONTENT", content).Replace(filesPatch))
	}
	plain := func(name string, size int) *machineconfig.Patch {
		return file(name, "content: "+strings.Repeat("x", size))
	}

	for name, tc := range map[string]struct {
		patches []*machineconfig.Patch
		objects map[machineconfig.ObjectKey]machineconfig.Object
		want    string
	}{
		"patches": {
			patches: []*machineconfig.Patch{plain("a", most/4), plain("b", most/2), plain("c", 1), plain("d", most/3)},
			want:    "TalosConfigPatch b (524407 bytes), TalosConfigPatch d (349644 bytes), TalosConfigPatch a (262263 bytes)",
		},
		"a Secret": {
			patches: []*machineconfig.Patch{plain("a", 1000), file("b", "contentFrom: {secretKeyRef: {name: files, key: blob}}")},
			objects: secretOf("files", "blob", strings.Repeat("x", most)),
			want:    `key "blob" of Secret "files", which TalosConfigPatch b refers to (1048576 bytes)`,
		},
		"a ConfigMap of two patches": {
			patches: []*machineconfig.Patch{
				file("a", "contentFrom: {configMapKeyRef: {name: files, key: blob}}"), file("b", "contentFrom: {configMapKeyRef: {name: files, key: blob}}"),
			},
			objects: objectOf(machineconfig.KindConfigMap, "files", "blob", strings.Repeat("x", most/2)),
			want: `key "blob" of ConfigMap "files", which TalosConfigPatch a refers to (524288 bytes), ` +
				`key "blob" of ConfigMap "files", which TalosConfigPatch b refers to (524288 bytes)`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			in := input(t, "v1.14", asWorker)
			in.Patches = tc.patches
			in.References = machineconfig.NewReferences(tc.objects)

			_, err := machineconfig.Render(in)
			if err == nil {
				t.Fatal("rendered")
			}

			check.Equal(t, machineconfig.ReasonValidationFailed, machineconfig.ReasonOf(err))

			size := regexp.MustCompile(`^the machine config has 1[0-9]{6} bytes, and a Secret holds 1048576 at most; make its largest inputs smaller: `)
			if !size.MatchString(err.Error()) {
				t.Errorf("got %q, want %s first", err, size)
			}

			check.Equal(t, tc.want, size.ReplaceAllString(err.Error(), ""))
		})
	}
}

// Six registries each embed the same CA Secret of about 200 KiB, which exceeds the config's limit of 1 MiB. The error
// must name that Secret. Only the first two digits of its size are compared.
func TestTrustRootsCountTowardTheConfigSize(t *testing.T) {
	t.Parallel()

	in := input(t, "v1.14", asWorker)
	spec := &clusterConfig(&in).Spec
	objects := map[string]machineconfig.Object{"ca": secretWith(map[string][]byte{
		"ca.crt": []byte(strings.Repeat(string(in.Bundle.Certs.K8s.Crt), 200<<10/len(in.Bundle.Certs.K8s.Crt))),
	})}

	for _, host := range []string{"a", "b", "c", "d", "e", "f"} {
		spec.Registries = append(spec.Registries, bootstrapv1.Registry{Host: host + ".example.com", TLS: bootstrapv1.RegistryTLS{CASecretRef: ref("ca")}})
	}

	resolveFrom(t, &in, objects)

	_, err := machineconfig.Render(in)
	check.ErrorContains(t, err, `make its largest inputs smaller: Secret "ca", which TalosClusterConfig c1 refers to (20`)
}

// The error is about the patches, and not about a config, which shows that they were never merged.
func TestOversizedPatchesAreRejectedBeforeTheyAreMerged(t *testing.T) {
	t.Parallel()

	in := input(t, "v1.14", asWorker)
	for _, name := range []string{"a", "b", "c", "d", "e"} {
		in.Patches = append(in.Patches, patch(t, strings.NewReplacer("NAME", name, "CONTENT", "content: "+strings.Repeat("x", 900_000)).Replace(filesPatch)))
	}

	_, err := machineconfig.Render(in)
	check.Contains(t, fmt.Sprint(err), "TalosConfigPatch a spec.documents: the patches of the machine config add up to 4500595 bytes, and the limit is 4194304")
}
