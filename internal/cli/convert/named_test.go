// SPDX-License-Identifier: Apache-2.0

package convert_test

import (
	"slices"
	"testing"

	"github.com/maesh-dev/ichor/internal/cli/convert"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// convert moves environment variables whose names suggest a secret, such as TS_AUTHKEY, into the Secret. The others stay in the patch.
func TestVariablesWithSecretNamesMoveToTheSecret(t *testing.T) {
	t.Parallel()

	document := head("ExtensionServiceConfig", "name: tailscale\nenvironment: [TS_ROUTES=10.0.0.0/8, TS_AUTHKEY=hunter2, KEYBOARD=us, TUNNEL_TOKEN=hunter2, API_KEY=, PGPASSWORD=hunter2]\n")

	result, err := convert.Convert([]convert.Document{{File: "a.yaml", Data: []byte(document)}}, convert.Options{Name: "a", Layer: "Cluster", Secrets: true})
	check.NoError(t, err)

	converted := result.Patch.Spec.Documents[0].ExtensionServiceConfig

	check.Equal(t, []string{"TS_ROUTES=10.0.0.0/8", "KEYBOARD=us", "API_KEY="}, converted.Environment)

	var moved []string

	for name, source := range converted.EnvironmentFrom {
		moved = append(moved, name)

		if got := result.Secret.StringData[source.SecretKeyRef.Key]; got != "hunter2" {
			t.Errorf("%s: the Secret has %q", name, got)
		}
	}

	slices.Sort(moved)

	check.Equal(t, []string{"PGPASSWORD", "TS_AUTHKEY", "TUNNEL_TOKEN"}, moved)
}
