// SPDX-License-Identifier: Apache-2.0

package documents_test

import (
	"errors"
	"strings"
	"testing"

	. "github.com/onsi/gomega"

	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
)

const wireguard = `{"kind":"WireguardConfig","wireguardConfig":{"name":"wg0",
	"peers":[{"publicKey":"a"},{"presharedKeySecretRef":{"name":"wg","key":"psk"}}],"privateKeySecretRef":{"name":"wg","key":"private"}}}`

// inSecret returns a reference resolver that serves the keys of one Secret.
func inSecret(name string, data map[string]string) machineconfigv1alpha1.Values {
	return func(source machineconfigv1alpha1.Source) (string, bool) {
		value, ok := data[source.Key]

		return value, ok && source.Kind == machineconfigv1alpha1.SourceSecret && source.Name == name
	}
}

// errorWithoutValue matches an error that has exactly the given text and shows no value of a Secret.
func errorWithoutValue(want string) OmegaMatcher {
	return And(MatchError(want), Not(MatchError(ContainSubstring("hunter"))))
}

// The wireguard document refers to two keys of Secret wg: "private" for its private key, and "psk" for its second
// peer's preshared key. TalosJSON inserts the values without their final line breaks, and the document lists the JSON
// pointers of the fields that received them.
func TestSecretReferencesAreResolvedToTheirValues(t *testing.T) {
	g := NewWithT(t)
	doc := decode(t, wireguard)
	values := inSecret("wg", map[string]string{"private": "hunter2\n", "psk": "hunter3\r\n"})

	want := `{"apiVersion":"v1alpha1","kind":"WireguardConfig","name":"wg0","peers":[{"publicKey":"a"},{"presharedKey":"hunter3"}],"privateKey":"hunter2"}`
	g.Expect(doc.TalosJSON(values)).To(BeEquivalentTo(want))

	references := []machineconfigv1alpha1.Reference{
		{Path: "privateKeySecretRef", Field: "/privateKey", Source: machineconfigv1alpha1.Source{Kind: "Secret", Name: "wg", Key: "private"}, Credential: true},
		{Path: "peers[1].presharedKeySecretRef", Field: "/peers/1/presharedKey", Source: machineconfigv1alpha1.Source{Kind: "Secret", Name: "wg", Key: "psk"}, Credential: true},
	}
	g.Expect(doc.References()).To(Equal(references))
	g.Expect(doc.ResolvedSecrets()).To(Equal([]string{"/privateKey", "/peers/1/presharedKey"}))
}

// The wireguard document refers to the keys "private" and "psk" of Secret wg, whose content is data. Each missing,
// empty or binary credential is reported by its field, and the error quotes no value.
func TestUnresolvableReferencesAreErrors(t *testing.T) {
	for name, tc := range map[string]struct {
		document string
		data     map[string]string
		want     string
	}{
		"no value at all": {
			document: wireguard,
			want: `WireguardConfig: privateKeySecretRef: there is no key "private" of Secret "wg"; ` +
				`peers[1].presharedKeySecretRef: there is no key "psk" of Secret "wg"`,
		},
		"one value is missing": {
			document: wireguard, data: map[string]string{"private": "hunter2"},
			want: `WireguardConfig: peers[1].presharedKeySecretRef: there is no key "psk" of Secret "wg"`,
		},
		"an empty credential": {
			document: wireguard, data: map[string]string{"private": "\n", "psk": "hunter2"},
			want: `WireguardConfig: privateKeySecretRef: key "private" of Secret "wg" is empty`,
		},
		"binary credential": {
			document: wireguard, data: map[string]string{"private": "hunter2\xff", "psk": "hunter2"},
			want: `WireguardConfig: privateKeySecretRef: key "private" of Secret "wg" is not valid UTF-8, which Talos requires here`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := decode(t, tc.document).TalosJSON(inSecret("wg", tc.data))
			NewWithT(t).Expect(err).To(errorWithoutValue(tc.want))

			if _, ok := errors.AsType[*machineconfigv1alpha1.ReferenceError](err); !ok {
				t.Errorf("got a %T, want a ReferenceError", err)
			}
		})
	}
}

// The wireguard document has two Secret references. With a nil resolver, both must be reported instead of being
// dropped.
func TestTalosJSONWithoutAResolverReportsReferencesAsMissing(t *testing.T) {
	_, err := decode(t, wireguard).TalosJSON(nil)

	unusable, ok := errors.AsType[*machineconfigv1alpha1.ReferenceError](err)
	if !ok || len(unusable.Faults) != 2 || !unusable.Faults[0].Missing || !unusable.Faults[1].Missing {
		t.Errorf("got %v, want two missing values", err)
	}
}

const pod = `# a comment
---
apiVersion: v1
kind: Pod
metadata: {name: a}
spec:
  containers: [{name: a, image: a, resources: {limits: {cpu: 2}}}]
`

const smallPod = `{"apiVersion":"v1","kind":"Pod","metadata":{"name":"b"},"spec":{"containers":[{"image":"b","name":"b"}]}}`

// A field that ends in From or SecretRef is replaced by the Talos field that it stands for, filled from a Secret or
// ConfigMap. The field secrets lists the JSON pointers of the values that came from a Secret. pod and smallPod are Pod
// manifests.
func TestReferencedContentIsResolved(t *testing.T) {
	values := func(source machineconfigv1alpha1.Source) (string, bool) {
		byKey := map[string]string{"text": "text of " + source.Name + "\n", "pem": "a\nb\n", "pod": pod, "small": smallPod}
		value, ok := byKey[source.Key]

		return value, ok
	}

	for name, tc := range map[string]struct {
		document, want string
		secrets        []string
	}{
		"string is used verbatim": {
			document: `{"kind":"EtcFileConfig","etcFileConfig":{"name":"a","contentsFrom":{"configMapKeyRef":{"name":"c","key":"text"}}}}`,
			want:     `{"apiVersion":"v1alpha1","contents":"text of c\n","kind":"EtcFileConfig","name":"a"}`,
		},
		"map is merged with inline entries": {
			document: `{"kind":"EnvironmentConfig","environmentConfig":{"variables":{"B":"b"},
				"variablesFrom":{"a/~":{"secretKeyRef":{"name":"s","key":"text"}},"C":{"configMapKeyRef":{"name":"c","key":"text"}}}}}`,
			want:    `{"apiVersion":"v1alpha1","kind":"EnvironmentConfig","variables":{"B":"b","C":"text of c\n","a/~":"text of s\n"}}`,
			secrets: []string{"/variables/a~1~0"},
		},
		"a map alone": {
			document: `{"kind":"Config","config":{"machine":{"envFrom":{"A":{"secretKeyRef":{"name":"s","key":"text"}}}}}}`,
			want:     `{"machine":{"env":{"A":"text of s\n"}},"version":"v1alpha1"}`,
			secrets:  []string{"/machine/env/A"},
		},
		"variables are appended to inline ones": {
			document: `{"kind":"ExtensionServiceConfig","extensionServiceConfig":{"name":"a","environment":["Z=z","Y"],
				"environmentFrom":{"B":{"secretKeyRef":{"name":"s","key":"text"}},"A":{"configMapKeyRef":{"name":"c","key":"text"}}}}}`,
			want:    `{"apiVersion":"v1alpha1","environment":["Z=z","Y","A=text of c\n","B=text of s\n"],"kind":"ExtensionServiceConfig","name":"a"}`,
			secrets: []string{"/environment/3"},
		},
		"empty map adds nothing": {
			document: `{"kind":"EnvironmentConfig","environmentConfig":{"variablesFrom":{}}}`,
			want:     `{"apiVersion":"v1alpha1","kind":"EnvironmentConfig"}`,
		},
		"a key as bytes": {
			document: `{"kind":"Config","config":{"machine":{"registries":{"config":{"a.b":{"tls":{"clientIdentity":{"crt":"AQID","keySecretRef":{"name":"s","key":"pem"}}}}}}}}}`,
			want:     `{"machine":{"registries":{"config":{"a.b":{"tls":{"clientIdentity":{"crt":"AQID","key":"YQpiCg=="}}}}}},"version":"v1alpha1"}`,
			secrets:  []string{"/machine/registries/config/a.b/tls/clientIdentity/key"},
		},
		"a pod": {
			document: `{"kind":"KubeStaticPodConfig","kubeStaticPodConfig":{"name":"a","podFrom":{"secretKeyRef":{"name":"s","key":"pod"}}}}`,
			want: `{"apiVersion":"v1alpha1","kind":"KubeStaticPodConfig","name":"a","pod":{"apiVersion":"v1","kind":"Pod","metadata":{"name":"a"},` +
				`"spec":{"containers":[{"image":"a","name":"a","resources":{"limits":{"cpu":2}}}]}}}`,
			secrets: []string{"/pod"},
		},
		"pods": {
			document: `{"kind":"Config","config":{"machine":{"podsFrom":[{"configMapKeyRef":{"name":"c","key":"small"}},{"secretKeyRef":{"name":"s","key":"small"}}]}}}`,
			want:     `{"machine":{"pods":[` + smallPod + `,` + smallPod + `]},"version":"v1alpha1"}`,
			secrets:  []string{"/machine/pods/1"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			doc := decode(t, tc.document)

			g.Expect(doc.TalosJSON(values)).To(BeEquivalentTo(tc.want))
			g.Expect(doc.ResolvedSecrets()).To(Equal(tc.secrets))
		})
	}
}

// Each case gives a document, the value that its references resolve to, and the exact error. No error may quote a
// Secret's value, "hunter2". The document static takes a static pod from a Secret, and public takes it from a
// ConfigMap.
func TestInvalidReferencedContentIsAnError(t *testing.T) {
	const static = `{"kind":"KubeStaticPodConfig","kubeStaticPodConfig":{"name":"a","podFrom":{"secretKeyRef":{"name":"s","key":"a"}}}}`

	public := strings.Replace(static, "secretKeyRef", "configMapKeyRef", 1)

	for name, tc := range map[string]struct{ document, value, want string }{
		"string set twice": {
			document: `{"kind":"EtcFileConfig","etcFileConfig":{"name":"a","contents":"","contentsFrom":{"secretKeyRef":{"name":"s","key":"a"}}}}`,
			want:     "EtcFileConfig: contentsFrom: contents is set as well; set one of the two",
		},
		"a variable twice": {
			document: `{"kind":"EnvironmentConfig","environmentConfig":{"variables":{"A":""},"variablesFrom":{"A":{"secretKeyRef":{"name":"s","key":"a"}}}}}`,
			want:     "EnvironmentConfig: variablesFrom[A]: variables sets A as well; set it in one of the two",
		},
		"a variable of a list twice": {
			document: `{"kind":"ContainerConfig","containerConfig":{"name":"a","environment":["A"],"environmentFrom":{"A":{"secretKeyRef":{"name":"s","key":"a"}}}}}`,
			want:     "ContainerConfig: environmentFrom[A]: environment sets A as well; set it in one of the two",
		},
		"a variable of a list with another in it": {
			document: `{"kind":"ContainerConfig","containerConfig":{"name":"a","environmentFrom":{"A=b":{"secretKeyRef":{"name":"s","key":"a"}}}}}`,
			want:     "ContainerConfig: environmentFrom[A=b]: a variable name must not be empty or contain =",
		},
		"no source": {
			document: `{"kind":"Config","config":{"machine":{"files":[{"contentFrom":{}}]}}}`,
			want:     "Config: machine.files[0].contentFrom: set exactly one of secretKeyRef and configMapKeyRef",
		},
		"two sources": {
			document: `{"kind":"Config","config":{"machine":{"podsFrom":[{"secretKeyRef":{"name":"s","key":"a"},"configMapKeyRef":{"name":"s","key":"a"}}]}}}`,
			want:     "Config: machine.podsFrom[0]: set exactly one of secretKeyRef and configMapKeyRef",
		},
		"pod that is also inline": {
			document: `{"kind":"KubeStaticPodConfig","kubeStaticPodConfig":{"name":"a","pod":{"kind":"hunter2"}}}`,
			want:     "KubeStaticPodConfig: pod: whole pods are too large for the schema; use podFrom",
		},
		"binary content": {
			document: `{"kind":"EtcFileConfig","etcFileConfig":{"name":"a","contentsFrom":{"secretKeyRef":{"name":"s","key":"a"}}}}`,
			value:    "hunter2\xff",
			want:     `EtcFileConfig: contentsFrom: key "a" of Secret "s" is not valid UTF-8, which Talos requires here`,
		},
		"not a pod":      {static, "hunter2", `KubeStaticPodConfig: podFrom: key "a" of Secret "s" is not a Pod: want apiVersion v1 and kind Pod`},
		"another object": {static, "{apiVersion: v1, kind: hunter2}", `KubeStaticPodConfig: podFrom: key "a" of Secret "s" is not a Pod: want apiVersion v1 and kind Pod`},
		"an empty pod":   {static, "# hunter2\n---\n", `KubeStaticPodConfig: podFrom: key "a" of Secret "s" is empty; want a Pod`},
		"invalid YAML":   {static, "a: 'hunter2", `KubeStaticPodConfig: podFrom: key "a" of Secret "s" is not valid YAML or JSON, or sets a field twice`},
		"duplicate field in a ConfigMap": {
			public, "a: 1\na: 2", `KubeStaticPodConfig: podFrom: key "a" of ConfigMap "s" is not valid: yaml: unmarshal errors:` + "\n" +
				`  line 2: key "a" already set in map`,
		},
		"two pods": {static, pod + "---\n" + pod, `KubeStaticPodConfig: podFrom: key "a" of Secret "s" holds several documents; want one Pod`},
		"a pod's wrong field": {
			static, "{apiVersion: v1, kind: Pod, spec: {container: [hunter2]}}",
			`KubeStaticPodConfig: podFrom: key "a" of Secret "s" is not a Pod: unknown field "spec.container"`,
		},
		"a pod's wrong value": {
			static, "{apiVersion: v1, kind: Pod, spec: {terminationGracePeriodSeconds: hunter2}}",
			`KubeStaticPodConfig: podFrom: key "a" of Secret "s" is not a Pod: spec.terminationGracePeriodSeconds: want a whole number`,
		},
		"a pod's image that is a number": {
			public, "{apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {containers: [{name: a, image: 1.25}]}}",
			`KubeStaticPodConfig: podFrom: key "a" of ConfigMap "s" is not a Pod: spec.containers[0].image: want text`,
		},
		"pod with an invalid boolean": {
			static, "{apiVersion: v1, kind: Pod, spec: {hostNetwork: hunter2}}",
			`KubeStaticPodConfig: podFrom: key "a" of Secret "s" is not a Pod: spec.hostNetwork: want true or false`,
		},
		"pod with an invalid object": {
			static, "{apiVersion: v1, kind: Pod, metadata: hunter2}",
			`KubeStaticPodConfig: podFrom: key "a" of Secret "s" is not a Pod: metadata: want an object`,
		},
		"pod with an invalid list": {
			static, "{apiVersion: v1, kind: Pod, spec: {containers: {name: hunter2}}}",
			`KubeStaticPodConfig: podFrom: key "a" of Secret "s" is not a Pod: spec.containers: want a list`,
		},
		"pod with an invalid quantity": {
			static, "{apiVersion: v1, kind: Pod, spec: {containers: [{}, {resources: {limits: {cpu: hunter2}}}]}}",
			`KubeStaticPodConfig: podFrom: key "a" of Secret "s" is not a Pod: spec.containers[1].resources.limits[cpu]: want a quantity`,
		},
		"a field of an embedded type": {
			static, "{apiVersion: v1, kind: Pod, spec: {volumes: [{name: a, hostPath: {path: [hunter2]}}]}}",
			`KubeStaticPodConfig: podFrom: key "a" of Secret "s" is not a Pod: spec.volumes[0].hostPath.path: want text`,
		},
		"pod without content": {
			static, "{apiVersion: v1, kind: Pod}",
			`KubeStaticPodConfig: podFrom: key "a" of Secret "s" is not a whole Pod: metadata.name: want a name` + "\n" + "spec.containers: want at least one container",
		},
		"containers without content": {
			public, "{apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {containers: [{name: hunter2}], initContainers: [{image: hunter2}]}}",
			`KubeStaticPodConfig: podFrom: key "a" of ConfigMap "s" is not a whole Pod: spec.containers[0].image: want an image` + "\n" +
				"spec.initContainers[0].name: want a name",
		},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := decode(t, tc.document).TalosJSON(func(machineconfigv1alpha1.Source) (string, bool) { return tc.value, true })
			NewWithT(t).Expect(err).To(errorWithoutValue(tc.want))
		})
	}
}
