// SPDX-License-Identifier: Apache-2.0

package support

import (
	"encoding/base64"
	"net/url"
	"strconv"
	"testing"

	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
)

func inBase64(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }

func TestKnownSecretIsMaskedInEveryForm(t *testing.T) {
	const password = `open "sesame" <now>`

	for name, test := range map[string]struct{ known, logged, gone string }{
		"plain":               {known: password, logged: password},
		"quoted twice":        {known: password, logged: strconv.Quote(strconv.Quote(password)), gone: "sesame"},
		"JSON":                {known: password, logged: `open \"sesame\" \u003cnow\u003e`, gone: "sesame"},
		"URL":                 {known: password, logged: url.QueryEscape(password), gone: "sesame"},
		"base64":              {known: password, logged: inBase64(password)},
		"base64 at offset 1":  {known: password, logged: inBase64("bob:" + password + "!"), gone: inBase64("bob:" + password)[8:24]},
		"base64 at offset 2":  {known: password, logged: inBase64("anna:" + password + "!"), gone: inBase64("anna:" + password)[8:24]},
		"decoded login":       {known: `{"auth":"` + inBase64("bob:swordfish") + `"}`, logged: "swordfish"},
		"environment":         {known: "A=1\nDB=swordfish\n", logged: "swordfish"},
		"proxy":               {known: "http://bob:swordfish@proxy:3128", logged: "swordfish"},
		"assignment":          {known: "[db]\npassword = swordfish\n", logged: "swordfish"},
		"Secret in manifests": {known: "kind: Namespace\n---\nkind: Secret\ndata: {x: " + inBase64("swordfish") + "}", logged: "swordfish"},
		"line of a file":      {known: "first\n  the second line\n", logged: "the second line"},
		"bootstrap token":     {known: "abcdef.ghijklmnopqrstuv", logged: "ghijklmnopqrstuv"},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			secrets := secretSet{}
			secrets.add(test.known)

			masked := secrets.masker().log("saw " + test.logged + " here\n")
			g.Expect(masked).To(And(HavePrefix("saw "), ContainSubstring(merge.Mask), HaveSuffix(" here\n"), Not(ContainSubstring(test.logged))))

			if test.gone != "" {
				g.Expect(masked).NotTo(ContainSubstring(test.gone))
			}
		})
	}
}

func TestCredentialThatOnlyALogShowsIsMasked(t *testing.T) {
	const harmless = `"Reconciling" Secret="team/c-ca" secretName=tls key=ca.crt url=https://example.com/a?b=c` + "\n"

	for name, test := range map[string]struct{ log, want string }{
		"value with spaces": {log: "login password=\"open sesame\" failed\nnext\n", want: "login password=\"********\nnext\n"},
		"escaped JSON":      {log: `body="{\"token\":\"sesame\"}"`, want: `body="{"token":"********` + "\n"},
		"header":            {log: "Authorization: Bearer sesame\n", want: "Authorization: ********\n"},
		"login in a URL":    {log: "GET https://bob:sesame@example.com\n", want: "GET https://********\n"},
		"query":             {log: "GET https://example.com/?sig=sesame\n", want: "GET https://********\n"},
		"key without end":   {log: "got -----BEGIN EC PRIVATE KEY-----\nsesame\n", want: "got ********"},
		"no credential":     {log: harmless, want: harmless},
	} {
		t.Run(name, func(t *testing.T) {
			NewWithT(t).Expect(secretSet{}.masker().log(test.log)).To(Equal(test.want))
		})
	}
}

func TestSpecsLoseTheirCredentialsAndKeepTheRest(t *testing.T) {
	for name, test := range map[string]struct{ spec, want string }{
		"content":   {spec: `{path: /etc/x, contents: sesame}`, want: `{path: /etc/x, contents: "********"}`},
		"variable":  {spec: `{env: [{name: DB, value: sesame}]}`, want: `{env: [{name: DB, value: "********"}]}`},
		"argument":  {spec: `{extraArgs: {client-secret: [sesame], v: ["4"]}}`, want: `{extraArgs: {client-secret: ["********"], v: ["4"]}}`},
		"two words": {spec: `{args: [--password, sesame, run]}`, want: `{args: [--password, "********", run]}`},
		"URL":       {spec: `{url: "https://bob:sesame@example.com"}`, want: `{url: "********"}`},
		"topology": {
			spec: `{variables: [{name: apiToken, value: sesame}, {name: zone, value: east}]}`,
			want: `{variables: [{name: apiToken, value: "********"}, {name: zone, value: east}]}`,
		},
		"reference": {
			spec: `{dataSecretName: data, environmentConfig: {variables: {A: sesame}, variablesFrom: {PASSWORD: {secretKeyRef: {name: login, key: word}}}}}`,
			want: `{dataSecretName: data, environmentConfig: {variables: {A: "********"}, variablesFrom: {PASSWORD: {secretKeyRef: {name: login, key: word}}}}}`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			object := &unstructured.Unstructured{}
			g.Expect(yaml.Unmarshal([]byte("{spec: "+test.spec+"}"), &object.Object)).To(Succeed())

			secrets := secretSet{}
			secrets.removeFrom(object)

			g.Expect(yaml.Marshal(object.Object["spec"])).To(MatchYAML(test.want))
			g.Expect(secrets).To(HaveKey("sesame"), "so that logs lose it too")
		})
	}
}
