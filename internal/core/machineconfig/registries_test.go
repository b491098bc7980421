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

// An entry of spec.registries that Talos would not use as intended is reported. It is an error if the node could not
// pull a system image, and a warning otherwise. The machine is a worker, whose only system image is the kubelet on
// ghcr.io. mirror takes the host, the mirror's URL and further fields. A case without want must render silently.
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
			list: mirror("ghcr.io", "http://m.example", "") + "{host: m.example, " + withCA + "}", want: verdict{err: "spec.registries[m.example]: RegistryMirrorConfig/ghcr.io: /endpoints/0/url: uses HTTP"},
		},
		"HTTP and empty TLS for all": {
			list: mirror("*", "http://m.example:5000", "") + "{host: 'm.example:5000', tls: {insecureSkipVerify: false}}", want: verdict{err: "use https://"},
		},
		"HTTP and TLS for pods":                 {list: mirror("quay.io", "http://m.example", "") + "{host: m.example, " + withCA + "}", want: verdict{warning: "no image of quay.io"}},
		"no endpoint for the kubelet":           {list: "{host: '*', skipFallback: true}", want: verdict{err: "leaves Talos no endpoint"}},
		"no endpoint for pods":                  {list: "{host: quay.io, skipFallback: true}", want: verdict{warning: "leaves Talos no endpoint"}},
		"second /v2":                            {mirror("docker.io", "https://m.example/v2/hub", ""), verdict{warning: "set overridePath: true"}},
		"overridden path without /v2":           {list: "{host: docker.io, endpoints: [{url: 'https://m.example/hub', overridePath: true}]}", want: verdict{warning: "its path lacks /v2"}},
		"TLS for every host":                    {"{host: '*', " + withCA + "}", verdict{warning: "gives containerd no mirrors"}},
		"TLS on the wildcard mirror":            {list: mirror("*", "https://m.example", withCA), want: verdict{warning: "those of a wildcard are ignored"}},
		"login for every host":                  {list: "{host: '*', " + withLogin + "}", want: verdict{warning: "never sent"}},
		"login for docker.io":                   {list: "{host: docker.io, " + withLogin + "}", want: verdict{warning: "move them to host registry-1.docker.io"}},
		"TLS for docker.io":                     {"{host: docker.io, " + withCA + "}", verdict{warning: "also on registry-1.docker.io"}},
		"TLS for Hub's endpoint":                {list: "{host: registry-1.docker.io, " + withCA + "}", want: verdict{warning: "whose last endpoint is https://registry-1.docker.io"}},
		"TLS for Hub's index":                   {list: "{host: index.docker.io, " + withCA + "}", want: verdict{warning: "also on registry-1.docker.io"}},
		"login for Hub's index":                 {list: "{host: index.docker.io, " + withLogin + "}", want: verdict{warning: "no node contacts index.docker.io"}},
		"mirror for Hub's endpoint":             {list: mirror("registry-1.docker.io", "https://m.example", ""), want: verdict{warning: "move it to host docker.io"}},
		"mirror for Hub's index":                {list: mirror("index.docker.io", "https://m.example", ""), want: verdict{warning: "move it to host docker.io"}},
		"login on the mirrored host":            {list: mirror("ghcr.io", "https://m.example", withLogin), want: verdict{warning: "settings of ghcr.io: move them to host m.example"}},
		"CA on another port":                    {mirror("ghcr.io", "https://m.example:5000", "") + "{host: m.example, " + withCA + "}", verdict{warning: "to host m.example:5000"}},
		"CA for the fallback":                   {list: mirror("r.example", "https://m.example", withCA) + "{host: m.example}", want: verdict{warning: "add https://r.example as its last endpoint"}},
		"CA beside a wildcard without fallback": {list: mirror("*", "https://m.example", "skipFallback: true") + "{host: r.example, " + withCA + "}", want: verdict{warning: "pods pull from r.example itself"}},
		"auth that is not encoded":              {list: "{host: r.example, authSecretRef: {name: garbled}}", want: verdict{warning: "is not the base64 encoding"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			in := input(t, "v1.14", asWorker)
			withRegistryList(t, &in, tc.list)
			checkVerdict(t, in, "registry-pull", tc.want)
		})
	}
}

// Registry settings in a patch (named harm) are checked together with spec.registries, which here has the HTTP mirror
// m.example for registry.k8s.io. A setting is an error if this control-plane machine could not pull etcd or the kubelet
// (from ghcr.io), and a warning otherwise. A case without want must render silently.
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
		"legacy TLS for the mirror": {contract: "v1.13", spec: legacy("config: {m.example: {tls: {insecureSkipVerify: true}}}"), want: verdict{err: "TalosConfigPatch harm"}},
		"TLS document for the mirror": {
			contract: "v1.14", spec: "documents: [{kind: RegistryTLSConfig, registryTLSConfig: {name: m.example, insecureSkipVerify: true}}]", want: verdict{err: "TalosConfigPatch harm"},
		},
		"legacy path": {
			contract: "v1.12", spec: legacy("mirrors: {docker.io: {endpoints: ['https://c.example/v2/hub']}}"), want: verdict{warning: "/machine/registries/mirrors/docker.io/endpoints/0: has /v2"},
		},
		"legacy TLS for every host": {contract: "v1.13", spec: legacy("config: {'*': {tls: {insecureSkipVerify: true}}}"), want: verdict{warning: "/machine/registries/config/*/tls: Talos rejects"}},
		"legacy CA that is not PEM": {contract: "v1.13", spec: legacy("config: {r.example: {tls: {ca: " + encoded("text") + "}}}"), want: verdict{warning: "/tls/ca: has no PEM certificate"}},
		"legacy certificate without a key": {
			contract: "v1.13", spec: legacy("config: {ghcr.io: {tls: {clientIdentity: {crt: " + encoded("text") + "}}}}"), want: verdict{err: "is not a certificate with its private key"},
		},
		"legacy user without a password": {contract: "v1.12", spec: legacy("config: {r.example: {auth: {username: u}}}"), want: verdict{warning: "a username, but no password"}},
		"empty credentials":              {contract: "v1.14", spec: "documents: [{kind: RegistryAuthConfig, registryAuthConfig: {name: ghcr.io}}]", want: verdict{warning: "have no username"}},
		"endpoint in two layers": {
			contract: "v1.14", spec: "documents: [{kind: RegistryMirrorConfig, registryMirrorConfig: {name: registry.k8s.io, endpoints: [{url: 'http://m.example'}]}}]",
			want: verdict{warning: "TalosConfigPatch harm spec.documents[0]: RegistryMirrorConfig/registry.k8s.io: /endpoints/1/url: repeats an endpoint"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			in := input(t, tc.contract, asControlPlane)
			withRegistryList(t, &in, "{host: registry.k8s.io, endpoints: [{url: 'http://m.example'}]}")
			checkVerdict(t, withPatch(t, in, allowNoRule, tc.spec), "registry-pull", tc.want)
		})
	}
}

// Talos before v1.12.2 cannot apply a registry's TLS settings unless they have both a CA and a client certificate. The
// render reports that only if the cluster specifies such a release. A case without want must render silently.
func TestRegistryTLSIsReportedForTheReleasesThatCannotApplyIt(t *testing.T) {
	t.Parallel()

	const client = "clientCertificateSecretRef: {name: client}"

	for name, tc := range map[string]struct {
		talos, tls string
		want       verdict
	}{
		"only a CA":             {talos: "v1.12.1", tls: "caSecretRef: {name: ca}", want: verdict{err: "use v1.12.2 or later"}},
		"no verification":       {talos: "v1.12.0", tls: "insecureSkipVerify: true", want: verdict{err: "Talos v1.12.0 cannot pull"}},
		"only a certificate":    {talos: "v1.12.1", tls: client, want: verdict{warning: "use v1.12.2 or later"}},
		"both":                  {talos: "v1.12.1", tls: client + ", caSecretRef: {name: ca}"},
		"fixed release":         {talos: "v1.12.2", tls: "caSecretRef: {name: ca}"},
		"release not specified": {tls: "caSecretRef: {name: ca}"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			in := input(t, "v1.12", asWorker)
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
			in := input(t, "v1.14", asWorker)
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
