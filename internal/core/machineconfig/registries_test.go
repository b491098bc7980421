// SPDX-License-Identifier: Apache-2.0

package machineconfig_test

import (
	"encoding/base64"
	"fmt"
	"testing"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
	sigsyaml "sigs.k8s.io/yaml"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// verdict is what validating files reports. Both fields are empty if there is no finding.
type verdict struct{ err, warning string }

// checkVerdict also verifies that an error is only a warning for a node that already runs the config.
func checkVerdict(t *testing.T, in machineconfig.Input, rule string, want verdict) {
	t.Helper()

	g := NewWithT(t)
	files := in
	files.Strict = true
	files.Proposed = true

	switch {
	case want.err != "":
		g.Expect(machineconfig.Render(files)).Error().To(MatchError(And(ContainSubstring(want.err), ofRule(rule))))
		g.Expect(renderWarnings(t, onNode(t, in, in))).To(ofRule(rule))
	case want.warning != "":
		g.Expect(renderWarnings(t, files)).To(And(ContainSubstring(want.warning), ofRule(rule), Not(ContainSubstring(registryPassword))))
	default:
		g.Expect(renderWarnings(t, files)).To(BeEmpty())
	}
}

// withRegistryList sets spec.registries. The list may refer to the Secrets login, garbled, ca and client.
func withRegistryList(t *testing.T, in *machineconfig.Input, list string) {
	t.Helper()

	check.NoError(t, sigsyaml.UnmarshalStrict([]byte("["+list+"]"), &clusterConfig(in).Spec.Registries))

	certs := in.Bundle.Certs

	resolveFrom(t, in, map[string]machineconfig.Object{
		"login":   secretWith(map[string][]byte{"auth": []byte(encoded("puller:" + registryPassword))}),
		"garbled": secretWith(map[string][]byte{"auth": []byte(registryPassword)}),
		"ca":      secretWith(map[string][]byte{"ca.crt": certs.K8s.Crt}),
		"client":  secretWith(map[string][]byte{"tls.crt": certs.K8s.Crt, "tls.key": certs.K8s.Key}),
	})
}

func encoded(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }

const (
	withLogin = "authSecretRef: {name: login}"
	withCA    = "tls: {caSecretRef: {name: ca}}"
)

// The machine is a worker, whose only system image is the kubelet on ghcr.io.
func TestRegistriesAreCheckedAsTalosUsesThem(t *testing.T) {
	t.Parallel()

	mirror := func(host, url, rest string) string {
		return fmt.Sprintf("{host: %q, endpoints: [{url: %q}], %s}, ", host, url, rest)
	}

	for name, tc := range map[string]struct {
		list string
		want verdict
	}{
		"plain cache":                {list: mirror("docker.io", "http://192.0.2.40:5000", "")},
		"mirror with a login and CA": {list: mirror("*", "https://m.example", "skipFallback: true") + "{host: m.example, " + withLogin + ", " + withCA + "}"},
		"login over HTTP":            {list: mirror("ghcr.io", "http://m.example", "") + "{host: m.example, " + withLogin + "}"},
		"private registry":           {list: "{host: r.example, " + withLogin + ", " + withCA + "}"},
		"path before /v2":            {list: mirror("docker.io", "https://m.example/repository/hub", "")},
		"path that ends in /v2":      {list: mirror("docker.io", "https://m.example/v2/", "")},
		"overridden path":            {list: "{host: docker.io, endpoints: [{url: 'https://m.example/v2/hub', overridePath: true}]}"},
		"login for the fallback":     {list: mirror("ghcr.io", "https://m.example", withLogin) + "{host: m.example}"},
		"registry as its own mirror": {list: mirror("r.example", "https://r.example", withCA)},
		"TLS on both Hub names":      {list: "{host: docker.io, " + withCA + "}, {host: registry-1.docker.io, " + withCA + "}"},
		"Hub as its own mirror":      {list: mirror("docker.io", "https://registry-1.docker.io", "") + "{host: registry-1.docker.io, " + withCA + "}"},
		"mirror on both Hub names":   {list: mirror("docker.io", "https://m.example", "") + mirror("registry-1.docker.io", "https://m.example", "")},

		"HTTP and TLS for the kubelet": {
			mirror("ghcr.io", "http://m.example", "") + "{host: m.example, " + withCA + "}", verdict{err: "spec.registries[m.example]: RegistryMirrorConfig/ghcr.io: /endpoints/0/url: uses HTTP"},
		},
		"HTTP and empty TLS for all": {
			mirror("*", "http://m.example:5000", "") + "{host: 'm.example:5000', tls: {insecureSkipVerify: false}}", verdict{err: "use https://"},
		},
		"HTTP and TLS for pods":                 {mirror("quay.io", "http://m.example", "") + "{host: m.example, " + withCA + "}", verdict{warning: "no image of quay.io"}},
		"no endpoint for the kubelet":           {"{host: '*', skipFallback: true}", verdict{err: "leaves Talos no endpoint"}},
		"no endpoint for pods":                  {"{host: quay.io, skipFallback: true}", verdict{warning: "leaves Talos no endpoint"}},
		"second /v2":                            {mirror("docker.io", "https://m.example/v2/hub", ""), verdict{warning: "set overridePath: true"}},
		"overridden path without /v2":           {"{host: docker.io, endpoints: [{url: 'https://m.example/hub', overridePath: true}]}", verdict{warning: "its path lacks /v2"}},
		"TLS for every host":                    {"{host: '*', " + withCA + "}", verdict{warning: "gives containerd no mirrors"}},
		"TLS on the wildcard mirror":            {mirror("*", "https://m.example", withCA), verdict{warning: "those of a wildcard are ignored"}},
		"login for every host":                  {"{host: '*', " + withLogin + "}", verdict{warning: "never sent"}},
		"login for docker.io":                   {"{host: docker.io, " + withLogin + "}", verdict{warning: "move them to host registry-1.docker.io"}},
		"TLS for docker.io":                     {"{host: docker.io, " + withCA + "}", verdict{warning: "also on registry-1.docker.io"}},
		"TLS for Hub's endpoint":                {"{host: registry-1.docker.io, " + withCA + "}", verdict{warning: "whose last endpoint is https://registry-1.docker.io"}},
		"TLS for Hub's index":                   {"{host: index.docker.io, " + withCA + "}", verdict{warning: "also on registry-1.docker.io"}},
		"login for Hub's index":                 {"{host: index.docker.io, " + withLogin + "}", verdict{warning: "no node contacts index.docker.io"}},
		"mirror for Hub's endpoint":             {mirror("registry-1.docker.io", "https://m.example", ""), verdict{warning: "move it to host docker.io"}},
		"mirror for Hub's index":                {mirror("index.docker.io", "https://m.example", ""), verdict{warning: "move it to host docker.io"}},
		"login on the mirrored host":            {mirror("ghcr.io", "https://m.example", withLogin), verdict{warning: "settings of ghcr.io: move them to host m.example"}},
		"CA on another port":                    {mirror("ghcr.io", "https://m.example:5000", "") + "{host: m.example, " + withCA + "}", verdict{warning: "to host m.example:5000"}},
		"CA for the fallback":                   {mirror("r.example", "https://m.example", withCA) + "{host: m.example}", verdict{warning: "add https://r.example as its last endpoint"}},
		"CA beside a wildcard without fallback": {mirror("*", "https://m.example", "skipFallback: true") + "{host: r.example, " + withCA + "}", verdict{warning: "pods pull from r.example itself"}},
		"auth that is not encoded":              {"{host: r.example, authSecretRef: {name: garbled}}", verdict{warning: "is not the base64 encoding"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			in := input(t, "v1.14", false)
			withRegistryList(t, &in, tc.list)
			checkVerdict(t, in, "registry-pull", tc.want)
		})
	}
}

// The machine is of the control plane, and spec.registries has an HTTP mirror for registry.k8s.io, from which it pulls etcd.
func TestRegistriesInPatchesAreCheckedTogetherWithTheClusters(t *testing.T) {
	t.Parallel()

	legacy := func(registries string) string { return legacySpec("machine: {registries: {" + registries + "}}") }

	for name, tc := range map[string]struct {
		contract, spec string
		want           verdict
	}{
		"legacy cache": {contract: "v1.12", spec: legacy("mirrors: {docker.io: {endpoints: ['http://c.example']}}")},
		"only the image cache": {
			contract: "v1.13", spec: legacySpec("machine: {features: {imageCache: {localEnabled: true}}, registries: {mirrors: {'*': {skipFallback: true}}}}"),
		},
		"legacy TLS for the mirror": {"v1.13", legacy("config: {m.example: {tls: {insecureSkipVerify: true}}}"), verdict{err: "TalosConfigPatch harm"}},
		"TLS document for the mirror": {
			"v1.14", "documents: [{kind: RegistryTLSConfig, registryTLSConfig: {name: m.example, insecureSkipVerify: true}}]", verdict{err: "TalosConfigPatch harm"},
		},
		"legacy path": {
			"v1.12", legacy("mirrors: {docker.io: {endpoints: ['https://c.example/v2/hub']}}"), verdict{warning: "/machine/registries/mirrors/docker.io/endpoints/0: has /v2"},
		},
		"legacy TLS for every host": {"v1.13", legacy("config: {'*': {tls: {insecureSkipVerify: true}}}"), verdict{warning: "/machine/registries/config/*/tls: Talos rejects"}},
		"legacy CA that is not PEM": {"v1.13", legacy("config: {r.example: {tls: {ca: " + encoded("text") + "}}}"), verdict{warning: "/tls/ca: has no PEM certificate"}},
		"legacy certificate without a key": {
			"v1.13", legacy("config: {ghcr.io: {tls: {clientIdentity: {crt: " + encoded("text") + "}}}}"), verdict{err: "is not a certificate with its private key"},
		},
		"legacy user without a password": {"v1.12", legacy("config: {r.example: {auth: {username: u}}}"), verdict{warning: "a username, but no password"}},
		"empty credentials":              {"v1.14", "documents: [{kind: RegistryAuthConfig, registryAuthConfig: {name: ghcr.io}}]", verdict{warning: "have no username"}},
		"endpoint in two layers": {
			"v1.14", "documents: [{kind: RegistryMirrorConfig, registryMirrorConfig: {name: registry.k8s.io, endpoints: [{url: 'http://m.example'}]}}]",
			verdict{warning: "TalosConfigPatch harm spec.documents[0]: RegistryMirrorConfig/registry.k8s.io: /endpoints/1/url: repeats an endpoint"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			in := input(t, tc.contract, true)
			withRegistryList(t, &in, "{host: registry.k8s.io, endpoints: [{url: 'http://m.example'}]}")
			checkVerdict(t, withPatch(t, in, "", tc.spec), "registry-pull", tc.want)
		})
	}
}

func TestRegistryTLSIsReportedForTheReleasesThatCannotApplyIt(t *testing.T) {
	t.Parallel()

	const client = "clientCertificateSecretRef: {name: client}"

	for name, tc := range map[string]struct {
		talos, tls string
		want       verdict
	}{
		"only a CA":             {"v1.12.1", "caSecretRef: {name: ca}", verdict{err: "use v1.12.2 or later"}},
		"no verification":       {"v1.12.0", "insecureSkipVerify: true", verdict{err: "Talos v1.12.0 cannot pull"}},
		"only a certificate":    {"v1.12.1", client, verdict{warning: "use v1.12.2 or later"}},
		"both":                  {talos: "v1.12.1", tls: client + ", caSecretRef: {name: ca}"},
		"fixed release":         {talos: "v1.12.2", tls: "caSecretRef: {name: ca}"},
		"release not specified": {tls: "caSecretRef: {name: ca}"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			in := input(t, "v1.12", false)
			clusterConfig(&in).Spec.Talos.Version = tc.talos
			withRegistryList(t, &in, "{host: r.example, tls: {"+tc.tls+"}}")
			checkVerdict(t, in, "registry-pull", tc.want)
		})
	}
}

// A registry's authSecretRef may name an image pull Secret, of which Ichor uses only the entry for that registry's
// host. auths is the Secret's content, and want the resulting auth string or token. No error may quote the password.
func TestImagePullSecretSuppliesTheEntryOfItsHost(t *testing.T) {
	t.Parallel()

	login := `{"username": "u", "password": "` + registryPassword + `"}`
	auth := encoded("u:" + registryPassword)

	for name, tc := range map[string]struct{ host, username, auths, want, err string }{
		"user and password":     {host: "r.example", auths: `"r.example": ` + login + `, "other.example": {"auth": "YTpi"}`, want: auth},
		"auth under a URL":      {host: "r.example:5000", auths: `"https://r.example:5000/v2/": {"auth": "` + auth + `"}`, want: auth},
		"Docker Hub":            {host: "registry-1.docker.io", auths: `"https://index.docker.io/v1/": ` + login, want: auth},
		"token before auth":     {host: "r.example", auths: `"r.example": {"auth": "YTo=", "identitytoken": "token"}`, want: "token"},
		"host before a path":    {host: "r.example", auths: `"r.example/team": {"auth": "YTpi"}, "r.example": ` + login, want: auth},
		"another port":          {host: "r.example", auths: `"r.example:5000": ` + login, err: "has no entry for r.example"},
		"two paths":             {host: "r.example", auths: `"r.example/a": {"auth": "YTpi"}, "r.example/b": ` + login, err: "has different entries"},
		"credential store":      {host: "r.example", auths: `"r.example": {}`, err: "has no credentials"},
		"not JSON":              {host: "r.example", auths: registryPassword, err: "has no Docker config"},
		"a username next to it": {host: "r.example", username: "u", auths: `"r.example": ` + login, err: "username is set"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			g := NewWithT(t)
			in := input(t, "v1.14", false)
			clusterConfig(&in).Spec.Registries = []bootstrapv1.Registry{{Host: tc.host, Username: tc.username, AuthSecretRef: ref("pull")}}
			secrets := map[string]machineconfig.Object{"pull": secretWith(map[string][]byte{".dockerconfigjson": []byte(`{"auths": {` + tc.auths + `}}`)})}

			if tc.err != "" {
				_, err := machineconfig.ResolveCredentials(in.ClusterConfig, secrets)
				g.Expect(err).To(MatchError(And(ContainSubstring(tc.err), Not(ContainSubstring(registryPassword)))))

				return
			}

			resolveFrom(t, &in, secrets)

			loaded, err := configloader.NewFromBytes(mustRender(t, in).Bytes)
			check.NoError(t, err)

			got := loaded.RegistryAuthConfigs()[tc.host]
			check.Equal(t, tc.want, got.Auth()+got.IdentityToken())
		})
	}
}
