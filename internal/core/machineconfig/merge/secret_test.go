// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/go-openapi/jsonpointer"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"
	"go.yaml.in/yaml/v4"

	"github.com/maesh-dev/ichor/test/framework/check"
)

// redacted lists the fields that Talos redacts. The test finds them by running Redact; the list documents them and
// detects additions in a newer machinery.
var redacted = map[string][]string{
	LegacyKind: {
		"cluster/aescbcEncryptionSecret",
		"cluster/aggregatorCA/key",
		"cluster/ca/key",
		"cluster/etcd/ca/key",
		"cluster/secret",
		"cluster/secretboxEncryptionSecret",
		"cluster/serviceAccount/key",
		"cluster/token",
		"machine/ca/key",
		"machine/network/interfaces/*/vip/equinixMetal/apiToken",
		"machine/network/interfaces/*/vip/hcloud/apiToken",
		"machine/network/interfaces/*/vlans/*/vip/equinixMetal/apiToken",
		"machine/network/interfaces/*/vlans/*/vip/hcloud/apiToken",
		"machine/network/interfaces/*/wireguard/privateKey",
		"machine/registries/config/*/auth/auth",
		"machine/registries/config/*/auth/identityToken",
		"machine/registries/config/*/auth/password",
		"machine/registries/config/*/tls/clientIdentity/key",
		"machine/systemDiskEncryption/ephemeral/keys/*/static/passphrase",
		"machine/systemDiskEncryption/state/keys/*/static/passphrase",
		"machine/token",
	},
	"DiscoveryIdentityConfig":  {"clusterSecret"},
	"HCloudVIPConfig":          {"apiToken"},
	"KubeAPIServerCAConfig":    {"issuingCA/key"},
	"KubeAggregatorCAConfig":   {"issuingCA/key"},
	"KubeServiceAccountConfig": {"issuer/privateKey"},
	"RawVolumeConfig":          {"encryption/keys/*/static/passphrase"},
	"RegistryAuthConfig":       {"auth", "identityToken", "password"},
	"RegistryTLSConfig":        {"clientIdentity/key"},
	"SideroLinkConfig":         {"apiUrl", "uniqueToken"},
	"SwapVolumeConfig":         {"encryption/keys/*/static/passphrase"},
	"UserVolumeConfig":         {"encryption/keys/*/static/passphrase"},
	"VolumeConfig":             {"encryption/keys/*/static/passphrase"},
	"WireguardConfig":          {"peers/*/presharedKey", "privateKey"},
}

func (n *secretNode) list(path string, out *[]string) {
	if n == nil {
		return
	}

	if n.secret {
		*out = append(*out, path)
	}

	for _, name := range slices.Sorted(maps.Keys(n.names)) {
		n.names[name].list(strings.TrimPrefix(path+"/"+name, "/"), out)
	}

	n.any.list(path+"/*", out)
}

// Ichor detects secret fields from what Talos' Redact method changes. The result for each kind must match the redacted
// table, so that a change in Talos machinery is noticed.
func TestSecretFieldsMatchTalosRedaction(t *testing.T) {
	got := map[string][]string{}

	eachKind(t, func(t *testing.T, kind string, empty config.Document) {
		n := &secretNode{}
		if !n.addRedacted(reflect.TypeOf(empty)) {
			t.Fatal("failed to detect the secret fields")
		}

		var places []string

		n.list("", &places)

		if len(places) > 0 {
			got[kind] = places
		}
	})

	check.Equal(t, redacted, got)
}

// Each field that Ichor masks in addition to those that Talos redacts must exist and be treated as secret.
func TestFieldsMaskedBeyondTalosRedactionExistInMachinery(t *testing.T) {
	kinds := allKinds(t)

	for kind, patterns := range contentSecrets {
		empty, ok := kinds[kind]
		if !ok {
			t.Errorf("kind %s does not exist", kind)

			continue
		}

		p, err := planFor(reflect.TypeOf(empty).Elem())
		check.NoError(t, err)

		for _, pattern := range patterns {
			tokens, err := splitPointer(pattern)
			check.NoError(t, err)

			check.NoError(t, checkTokens(p, tokens), kind, pattern)
		}
	}
}

const secretText = "hunter2-do-not-show"

// For every document kind, the test puts a known value in all secret fields, and checks that no printable output
// contains that value.
func TestNoOutputFormShowsASecret(t *testing.T) {
	eachKind(t, func(t *testing.T, kind string, empty config.Document) {
		doc := full(t, empty, 0)

		if etcd, ok := doc.(*k8s.KubeEtcdEncryptionConfigV1Alpha1); ok {
			etcd.Config.Object = etcdEncryption(t)
		}

		secretDoc, ok := doc.(config.SecretDocument)
		if !ok {
			return
		}

		secretDoc.Redact(secretText)

		c := configOf(t, doc)

		var changes []Change

		mustApply(t, c, mustBuild(t, doc), func(change Change) { changes = append(changes, change) })

		encoded := encodeAll(t, c)
		masked := encodeMasked(t, c)

		var printed strings.Builder

		for _, leaf := range c.Leaves() {
			asJSON, err := json.Marshal(leaf)
			check.NoError(t, err)

			asYAML, err := yaml.Marshal(leaf)
			check.NoError(t, err)

			fmt.Fprintf(&printed, "%v %+v %#v %s %q %x %d %s %s\n", leaf, leaf, leaf, leaf.Value, leaf.Value, leaf.Value, leaf.Value, asJSON, asYAML)
		}

		for _, change := range changes {
			fmt.Fprintf(&printed, "%v %+v %#v %v %v\n", change, change, change, change.Old, change.New)
		}

		for what, text := range map[string]string{"masked config": masked, "printed leaf or change": printed.String()} {
			if strings.Contains(text, secretText) || strings.Contains(text, fmt.Sprintf("%x", secretText)) {
				t.Errorf("a %s shows a secret:\n%s", what, text)
			}
		}

		// Verify that the secret was present before masking. Some kinds store it as base64.
		if !strings.Contains(masked, Mask) {
			t.Errorf("nothing is masked in\n%s", encoded)
		}
	})
}

func etcdEncryption(t *testing.T) map[string]any {
	t.Helper()

	object, ok := decode(t, `
resources:
  - resources: [secrets]
    providers:
      - secretbox: {keys: [{name: key2, secret: abc}]}
      - aescbc: {keys: [{name: key1, secret: def}]}
      - identity: {}
`).(map[string]any)
	if !ok {
		t.Fatal("not a map")
	}

	return object
}

// For a random document of every kind, the masked and the plain encoding must have the same values once the secret ones
// are left out, which plainLeaves does.
func TestMaskingChangesOnlySecretValues(t *testing.T) {
	eachKind(t, func(t *testing.T, kind string, empty config.Document) {
		c := configOf(t, seeded(t, 3, true).document(empty))

		encoded := encodeAll(t, c)
		masked := encodeMasked(t, c)

		secrets := map[string]bool{}
		for _, leaf := range c.Leaves() {
			secrets[leaf.Pointer] = leaf.Value.Secret()
		}

		want := map[string]any{}
		got := map[string]any{}
		plainLeaves(decode(t, encoded), "", secrets, want)
		plainLeaves(decode(t, masked), "", secrets, got)

		check.Equal(t, want, got)
	})
}

func plainLeaves(value any, pointer string, secrets map[string]bool, out map[string]any) {
	switch value := value.(type) {
	case map[string]any:
		for key, v := range value {
			plainLeaves(v, pointer+"/"+jsonpointer.Escape(key), secrets, out)
		}
	case []any:
		for i, v := range value {
			plainLeaves(v, pointer+"/"+strconv.Itoa(i), secrets, out)
		}
	default:
		if secrets[pointer] {
			value = Mask
		}

		out[pointer] = value
	}
}

// HasUserInfo is true for text that contains a URL with a user or password, or user:password@host without a scheme. An
// @ in a path, a mail address or an image digest does not count.
func TestUserInfoInAURLIsSecret(t *testing.T) {
	tests := map[string]bool{
		"https://user:pass@host/x":                  true,
		"https://user@host":                         true,
		"https://host/a@b":                          false,
		"https://host:8443/a@b":                     false,
		"https://host:/a@b":                         false,
		"https://[fd00::1]/a@b":                     false,
		"https://host":                              false,
		"see https://u:p@h and more":                true,
		"https://a and https://u:p@h":               true,
		"https://a and mail to a@b":                 false,
		"https://u:p/w@host":                        true,
		"https://u:p?w@host":                        true,
		"https://u:p#w@host":                        true,
		`{"url":"https://h","mail":"a@b"}`:          false,
		"u:S3CRET@m.example":                        true,
		"u:S3CRET@m.example:8080":                   true,
		"u:S3/CRET@m.example":                       true,
		"user@host":                                 false,
		"mailto:a@b":                                false,
		"host:8080":                                 false,
		"host:5000/name@tag":                        false,
		"name: u, mail: a@b":                        false,
		`{"a":"b@c"}`:                               false,
		"img:v1@sha256:" + strings.Repeat("0a", 32): false,
		"": false,
	}

	for text, want := range tests {
		t.Run(text, func(t *testing.T) {
			check.Equal(t, want, HasUserInfo(text))
		})
	}
}

// A user name and password in an endpoint are masked even if Talos treats the field as a plain string rather than a URL.
func TestUserInfoOfAnEndpointIsMasked(t *testing.T) {
	c := configFrom(t, doc("EventSinkConfig", "", "endpoint: 'u:"+secretText+"@m.example:9000'"))

	if text := encodeMasked(t, c); strings.Contains(text, secretText) || !strings.Contains(text, Mask) {
		t.Errorf("shown:\n%s", text)
	}
}

// In free-form config, a string is secret (true) if its own name or its parent's suggests a secret. A boolean is not,
// and neither are the kind and apiVersion of such a parent.
func TestFieldsThatOnlySoundSecretAreNotMasked(t *testing.T) {
	t.Parallel()

	patch := mustLoad(t, "{apiVersion: v1alpha1, kind: KubeletConfig, config: {featureGates: {TokenRequestAudience: true}, "+
		"tokenSource: {kind: Secret, apiVersion: v1, value: hunter2}, secretWord: hunter2}}")

	got := map[string]bool{}
	for _, leaf := range LeavesOf(patch.Documents()[0].Document) {
		if strings.HasPrefix(leaf.Pointer, "/config/") {
			got[leaf.Pointer] = leaf.Value.Secret()
		}
	}

	want := map[string]bool{
		"/config/featureGates/TokenRequestAudience": false,
		"/config/tokenSource/kind":                  false,
		"/config/tokenSource/apiVersion":            false,
		"/config/tokenSource/value":                 true,
		"/config/secretWord":                        true,
	}
	check.Equal(t, want, got)
}
