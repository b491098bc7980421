// SPDX-License-Identifier: Apache-2.0

package merge_test

import (
	"testing"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// Redactor builds a function that masks secrets in free text, such as a node's log. It masks the config's secret
// values, also in escaped form, as well as random-looking tokens and logins in URLs. Other values of the config, such
// as a path, stay readable.
func TestRedactorMasksOnlySecrets(t *testing.T) {
	redact, err := merge.Redactor([]byte(`version: v1alpha1
machine:
  type: worker
  token: abcdef.0123456789abcdef
  files:
    - {path: /var/authz/kubeconfig, op: create, content: "user:\n  token: s3cr3t-t0ken-value\n"}
cluster:
  apiServer:
    env: {PROXY_PASSWORD: 'hun"ter2'}
`))
	check.NoError(t, err)

	for text, want := range map[string]string{
		"token abcdef.0123456789abcdef expired":    "token ******** expired",
		"old key Zq8vN2xL7wK4pT9mHj5s":             "old key ********",
		"rejected s3cr3t-t0ken-value":              "rejected ********",
		`bad value "hun\"ter2"`:                    `bad value "********"`,
		"dial https://robot:pass@example.com/":     "dial https://********@example.com/",
		"stat /var/authz/kubeconfig: no such file": "stat /var/authz/kubeconfig: no such file",
	} {
		t.Run(text, func(t *testing.T) {
			check.Equal(t, want, redact(text))
		})
	}
}
