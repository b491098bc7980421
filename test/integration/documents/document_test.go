// SPDX-License-Identifier: Apache-2.0

package documents_test

import (
	"encoding/json"
	"errors"
	"testing"

	. "github.com/onsi/gomega"

	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
)

// decode parses a Talos config document in the form that users write in a TalosConfigPatch.
func decode(t *testing.T, source string) *machineconfigv1alpha1.Document {
	t.Helper()

	doc := &machineconfigv1alpha1.Document{}
	NewWithT(t).Expect(json.Unmarshal([]byte(source), doc)).To(Succeed())

	return doc
}

// In a custom resource, a document's content is nested under a field named after its kind. TalosJSON must flatten it to
// Talos' format and keep every explicit value, even a zero. Each case gives the custom resource's JSON, then Talos'
// JSON.
func TestDocumentsEncodeAsTalosJSON(t *testing.T) {
	for name, tc := range map[string]struct{ document, want string }{
		"kind and version are added": {
			`{"kind":"HostnameConfig","hostnameConfig":{"auto":"off"}}`,
			`{"apiVersion":"v1alpha1","auto":"off","kind":"HostnameConfig"}`,
		},
		"the legacy document has a version and no kind": {
			`{"kind":"Config","config":{"debug":true}}`,
			`{"debug":true,"version":"v1alpha1"}`,
		},
		"a zero that was written is kept": {
			`{"kind":"KubePrismConfig","kubePrismConfig":{"port":0,"tlsServerName":""}}`,
			`{"apiVersion":"v1alpha1","kind":"KubePrismConfig","port":0,"tlsServerName":""}`,
		},
		"false is kept": {
			`{"kind":"UserVolumeConfig","userVolumeConfig":{"name":"a","provisioning":{"grow":false}}}`,
			`{"apiVersion":"v1alpha1","kind":"UserVolumeConfig","name":"a","provisioning":{"grow":false}}`,
		},
		"an empty object is kept": {
			`{"kind":"UserVolumeConfig","userVolumeConfig":{"name":"a","encryption":{"keys":[{"slot":0,"tpm":{}}]}}}`,
			`{"apiVersion":"v1alpha1","encryption":{"keys":[{"slot":0,"tpm":{}}]},"kind":"UserVolumeConfig","name":"a"}`,
		},
		"an empty list and an empty map are kept": {
			`{"kind":"KubeNodeConfig","kubeNodeConfig":{"labels":{},"nodeIP":{"validSubnets":[]}}}`,
			`{"apiVersion":"v1alpha1","kind":"KubeNodeConfig","labels":{},"nodeIP":{"validSubnets":[]}}`,
		},
		"nothing is added to an empty document": {
			`{"kind":"OOMConfig","oomConfig":{}}`,
			`{"apiVersion":"v1alpha1","kind":"OOMConfig"}`,
		},
		"one argument becomes a scalar, several stay a list": {
			`{"kind":"Config","config":{"machine":{"kubelet":{"extraArgs":{"a":["1"],"b":["1","2"],"c":[]}}}}}`,
			`{"machine":{"kubelet":{"extraArgs":{"a":"1","b":["1","2"],"c":[]}}},"version":"v1alpha1"}`,
		},
		"a number or a string stays what it is": {
			`{"kind":"NetworkRuleConfig","networkRuleConfig":{"name":"a","portSelector":{"ports":[80,"1-2"]}}}`,
			`{"apiVersion":"v1alpha1","kind":"NetworkRuleConfig","name":"a","portSelector":{"ports":[80,"1-2"]}}`,
		},
		"bytes are base64": {
			`{"kind":"Config","config":{"machine":{"registries":{"config":{"a":{"tls":{"ca":"AQID"}}}}}}}`,
			`{"machine":{"registries":{"config":{"a":{"tls":{"ca":"AQID"}}}}},"version":"v1alpha1"}`,
		},
		"a quantity stays as it was written": {
			`{"kind":"Config","config":{"cluster":{"apiServer":{"resources":{"limits":{"cpu":2,"memory":"1024Mi"}}}}}}`,
			`{"cluster":{"apiServer":{"resources":{"limits":{"cpu":2,"memory":"1024Mi"}}}},"version":"v1alpha1"}`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			doc := decode(t, tc.document)

			g.Expect(json.Marshal(doc)).To(MatchJSON(tc.document), "what the API server gets")
			g.Expect(doc.TalosJSON(nil)).To(BeEquivalentTo(tc.want))
		})
	}
}

// TalosJSON rejects a document whose kind and content do not match, or that sets a secret inline. The error names the
// field but not its value, "hunter2". Each case gives the document, then the error.
func TestTalosJSONEncodingReportsErrors(t *testing.T) {
	for name, tc := range map[string]struct{ document, want string }{
		"no kind":       {`{"hostnameConfig":{}}`, "kind is not set"},
		"unknown kind":  {`{"kind":"Hostname","hostnameConfig":{}}`, `kind "Hostname" is not known`},
		"no content":    {`{"kind":"HostnameConfig"}`, "HostnameConfig: the field hostnameConfig is not set"},
		"other content": {`{"kind":"HostnameConfig","oomConfig":{}}`, "HostnameConfig: sets oomConfig; only hostnameConfig may be set"},
		"two contents": {
			`{"kind":"HostnameConfig","hostnameConfig":{},"oomConfig":{}}`,
			"HostnameConfig: sets hostnameConfig and oomConfig; only hostnameConfig may be set",
		},
		"forbidden value": {
			`{"kind":"Config","config":{"machine":{"token":"hunter2"}}}`,
			"Config: machine.token: cluster secret; it comes from the secrets bundle",
		},
		"forbidden object in a map and forbidden list": {
			`{"kind":"Config","config":{"machine":{"acceptedCAs":[{"crt":"hunter2"}],"registries":{"config":{"ghcr.io":{"auth":{"password":"hunter2"}}}}}}}`,
			"Config: machine.acceptedCAs: trust root; use TalosClusterConfig.spec.acceptedCAsSecretRef; " +
				"machine.registries.config[ghcr.io].auth.password: a credential; use passwordSecretRef, or TalosClusterConfig.spec.registries[].authSecretRef",
		},
		"forbidden object in a list": {
			`{"kind":"VolumeConfig","volumeConfig":{"name":"STATE","encryption":{"keys":[{},{"static":{"passphrase":"hunter2"}}]}}}`,
			"VolumeConfig: encryption.keys[1].static.passphrase: a credential; use passphraseSecretRef",
		},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := decode(t, tc.document).TalosJSON(nil)
			NewWithT(t).Expect(err).To(MatchError(tc.want))
		})
	}
}

// A Document is a union with one field for each kind. Body and Name read the field that Kind selects, and return
// nothing if that field is not set.
func TestConfigDocumentExposesItsContentAndName(t *testing.T) {
	g := NewWithT(t)
	doc := decode(t, `{"kind":"UserVolumeConfig","userVolumeConfig":{"name":"data"}}`)

	kind, body, ok := doc.Body()
	if kind != "UserVolumeConfig" || body != any(doc.UserVolumeConfig) || !ok {
		t.Errorf("Body() = %q, %v, %v; want the kind, the member and true", kind, body, ok)
	}

	g.Expect(doc.Name()).To(Equal("data"))

	doc.Kind = machineconfigv1alpha1.KindOOMConfig

	if kind, body, ok := doc.Body(); kind != "OOMConfig" || body != nil || ok {
		t.Errorf("Body() of the wrong kind = %q, %v, %v; want OOMConfig, nil, false", kind, body, ok)
	}

	g.Expect(doc.Name()).To(BeEmpty(), "the wrong kind has no name")
}

func TestForbiddenFieldIsEmptiedOnDecodeAndBlocksConversionToTalosConfig(t *testing.T) {
	g := NewWithT(t)
	doc := decode(t, `{"kind":"Config","config":{"machine":{"token":"hunter2","ca":{"key":"hunter2"},"acceptedCAs":[{"crt":"hunter2"}]}}}`)

	// Re-encoding keeps the forbidden fields with empty values, so that the API server rejects them instead of the client
	// dropping them silently.
	want := `{"kind":"Config","config":{"machine":{"token":"","ca":{},"acceptedCAs":[{}]}}}`
	g.Expect(json.Marshal(doc)).To(BeEquivalentTo(want))

	_, err := doc.TalosJSON(nil)

	refused, ok := errors.AsType[*machineconfigv1alpha1.RefusedError](err)
	g.Expect(ok).To(BeTrue(), "got %v, want a RefusedError", err)
	g.Expect(refused.Fields).To(HaveExactElements(HaveField("Path", "machine.token"), HaveField("Path", "machine.ca"), HaveField("Path", "machine.acceptedCAs")))
}
