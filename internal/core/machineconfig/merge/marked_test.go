// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"strings"
	"testing"

	"github.com/maesh-dev/ichor/test/framework/check"
)

// A value from a Secret stays masked in fields that are not secret themselves, wherever a merge moves it. LoadSecret
// marks the given pointers of a patch as secret. The pod "hidden" is appended to a list, from index 0 to index 1, and
// the pod "c" replaces the plain pod "b". Their images must be masked in the config, its clone and the reported
// changes, while the others stay readable.
func TestValuesFromSecretsStayMasked(t *testing.T) {
	t.Parallel()

	pod := func(name, image string) string {
		return "{apiVersion: v1, kind: Pod, metadata: {name: " + name + "}, spec: {containers: [{name: main, image: " + image + "}]}}"
	}

	config := configFrom(t, "machine: {pods: ["+pod("plain", "registry.example.com/plain")+"]}")

	secret, err := LoadSecret([]byte("machine: {pods: ["+pod("hidden", "registry.example.com/hidden")+"]}"), []string{"/machine/pods/0"})
	check.NoError(t, err)

	plain := mustLoad(t, "machine: {pods: ["+pod("last", "registry.example.com/last")+"]}")
	static := mustLoad(t, "{apiVersion: v1alpha1, kind: KubeStaticPodConfig, name: a, pod: "+pod("b", "registry.example.com/b")+"}")

	var shown []string

	observe := func(change Change) {
		if change.New != nil {
			shown = append(shown, change.New.String())
		}
	}

	for _, patch := range []*Patch{secret, plain, static} {
		check.NoError(t, config.Apply(patch, observe))
	}

	whole, err := LoadSecret([]byte("{apiVersion: v1alpha1, kind: KubeStaticPodConfig, name: a, pod: "+pod("c", "registry.example.com/c")+"}"), []string{"/pod"})
	check.NoError(t, err)

	check.NoError(t, config.Apply(whole, observe))

	clone, err := config.Clone()
	check.NoError(t, err)

	for name, each := range map[string]*Config{"config": config, "clone": clone} {
		t.Run(name, func(t *testing.T) {
			var masked []string

			for _, leaf := range each.Leaves() {
				if leaf.Value.Secret() && strings.HasSuffix(leaf.Pointer, "image") {
					masked = append(masked, leaf.Pointer+" "+leaf.Value.Reveal())
				}
			}

			want := []string{"/machine/pods/1/spec/containers/0/image registry.example.com/hidden", "/pod/spec/containers/0/image registry.example.com/c"}
			check.EqualIn(t, name, want, masked)

			text := encodeMasked(t, each)

			for value, want := range map[string]bool{"hidden": false, "/c": false, "plain": true, "last": true} {
				if got := strings.Contains(text, "registry.example.com/"+strings.TrimPrefix(value, "/")); got != want {
					t.Errorf("%s: %s is shown: %t, want %t\n%s", name, value, got, want, text)
				}
			}
		})
	}

	if text := strings.Join(shown, "\n"); strings.Contains(text, "hidden") || strings.Contains(text, "example.com/c") {
		t.Errorf("the observer sees a secret:\n%s", text)
	}
}
