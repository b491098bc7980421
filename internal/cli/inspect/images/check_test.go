// SPDX-License-Identifier: Apache-2.0

package images

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
)

// The mirror at HOST serves every image over HTTP. The check must still report an image if the registry settings would
// keep a node from pulling it. Each case gives those settings and the expected problem, if any.
func TestImageIsUnavailableIfANodeWouldNotReachTheMirrorThatHasIt(t *testing.T) {
	mirror := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(mirror.Close)

	const forAll = `mirrors: {"*": {endpoints: ["http://HOST"]}}`

	for name, tc := range map[string]struct{ registries, problem string }{
		"reachable":                    {registries: forAll},
		"TLS settings for HTTP":        {forAll + `, config: {"HOST": {tls: {insecureSkipVerify: true}}}`, "does not use HTTPS"},
		"fallback with a broken key":   {forAll + `, config: {r.example: {tls: {clientIdentity: {crt: YQ==, key: YQ==}}}}`, "does not match its key"},
		"unusable credentials":         {forAll + `, config: {"HOST": {auth: {auth: "not encoded"}}}`, "auth is not the base64 encoding"},
		"own mirror without endpoints": {`mirrors: {"*": {endpoints: ["http://HOST"]}, r.example: {skipFallback: true}}`, "no mirror is configured"},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			checker := &Checker{}
			config := "{version: v1alpha1, machine: {registries: {" + strings.ReplaceAll(tc.registries, "HOST", mirror.Listener.Addr().String()) + "}}}"

			g.Expect(checker.Add([]byte(config), []string{"r.example/app:v1"})).To(Succeed())

			if tc.problem == "" {
				g.Expect(checker.Run(t.Context())).To(BeEmpty())
			} else {
				g.Expect(checker.Run(t.Context())).To(ConsistOf(HaveField("Problem", ContainSubstring(tc.problem))))
			}
		})
	}
}
