// SPDX-License-Identifier: Apache-2.0

package invariants

import (
	"encoding/base64"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/cluster-api/util/secret"
	"sigs.k8s.io/yaml"

	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// shortest is the minimum length of a secret value to search for. Shorter values would match by chance.
const shortest = 12

// Texts maps each secret value, which must appear only in Secrets, to a description of where the value came from.
type Texts map[string]string

// Add records a secret value to search for. It also records the value's base64 encoding and, because logs escape line
// breaks, each of its lines.
func (t Texts) Add(value, origin string) {
	value = strings.TrimSpace(value)
	if len(value) < shortest {
		return
	}

	t[value] = origin
	// Encode only whole three-byte groups, whose base64 does not depend on what follows.
	t[base64.StdEncoding.EncodeToString([]byte(value[:len(value)/3*3]))] = origin

	if lines := strings.Split(value, "\n"); len(lines) > 1 {
		for _, line := range lines {
			if len(line) >= 2*shortest && !strings.HasPrefix(line, "-----") {
				t[line] = origin
			}
		}
	}
}

// public lists the keys in a secrets bundle whose values are not secret.
var public = []string{
	"crt", "ca", "id", "context", "endpoints", "nodes", "certificate-authority-data", "client-certificate-data",
	"server", "name", "cluster", "current-context", "kind", "apiVersion", "roles",
}

// addLeaves records every string in a decoded document as a secret value, except those under the keys listed in public.
// A key that holds a map is never skipped, because the secrets bundle also has a section named "cluster".
func (t Texts) addLeaves(node any, path string) {
	switch node := node.(type) {
	case map[string]any:
		for key, value := range node {
			if _, nested := value.(map[string]any); !nested && slices.Contains(public, key) {
				continue
			}

			t.addLeaves(value, path+"."+key)
		}
	case []any:
		for i, value := range node {
			t.addLeaves(value, fmt.Sprintf("%s[%d]", path, i))
		}
	case string:
		t.Add(node, path)
	}
}

// certificates lists the Secret keys with public values.
var certificates = []string{corev1.TLSCertKey, corev1.ServiceAccountRootCAKey, "ca.crt"}

// AddSecret adds a Secret's sensitive values. It skips machine configs, whose secrets come from the bundle and other
// Secrets.
func (t Texts) AddSecret(object *corev1.Secret) error {
	for key, value := range object.Data {
		origin := object.Namespace + "/" + object.Name + " " + key

		switch {
		case slices.Contains(certificates, key):
		case key == secrets.BundleKey, key == secrets.TalosconfigKey,
			key == secret.KubeconfigDataName && strings.HasSuffix(object.Name, "-"+string(secret.Kubeconfig)):
			var document any
			if err := yaml.Unmarshal(value, &document); err != nil {
				return fmt.Errorf("%s: %w", origin, err)
			}

			t.addLeaves(document, origin)
		case key == secret.KubeconfigDataName:
		default:
			t.Add(string(value), origin)
		}
	}

	return nil
}

// Origins returns the sorted, distinct sources of the secret values.
func (t Texts) Origins() []string {
	return slices.Compact(slices.Sorted(maps.Values(t)))
}

// Finder returns a function that lists the origins of the secret values in a text, once for each value.
func (t Texts) Finder() func(content string) []string {
	// Index the values by prefix to find all of them in one pass.
	byPrefix := map[string][]string{}
	for text := range t {
		byPrefix[text[:shortest]] = append(byPrefix[text[:shortest]], text)
	}

	return func(content string) []string {
		var found, origins []string

		for i := 0; i+shortest <= len(content); i++ {
			for _, text := range byPrefix[content[i:i+shortest]] {
				if strings.HasPrefix(content[i:], text) && !slices.Contains(found, text) {
					found = append(found, text)
					origins = append(origins, t[text])
				}
			}
		}

		return origins
	}
}
