// SPDX-License-Identifier: Apache-2.0

package rules_test

import (
	"fmt"
	"testing"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// Suspects is a heuristic for content that may hold a credential: a value after a word such as "password", a
// random-looking string, a lone word in a file, or a file with a secret name or private permissions. References to
// secrets and ordinary settings do not count. Each case has a config format, the text to put in it, and whether it is
// suspect.
func TestSuspectsTellCredentialsFromPlainContent(t *testing.T) {
	const (
		file     = `machine: {files: [{op: create, path: /var/etc/agent.conf, content: %q}]}`
		manifest = `cluster: {inlineManifests: [{name: agent, contents: %q}]}`
		argument = `machine: {install: {extraKernelArgs: [%q]}}`
	)

	for _, tc := range []struct {
		form, text string
		want       bool
	}{
		{file, "[plugins.\"io.containerd.cri.v1.images\"]\ndiscard_unpacked_layers = false\n", false},
		{file, "[ NFSMount_Global_Options ]\nnfsvers=4.2\nhard=True\n", false},
		{file, "machine example.com login me password hunter2\n", true},
		{file, "hunter2\n", true},
		{file, "MONITOR ups@host 1 user hunter2 secondary\n", true},
		{file, "31ada4fd9c8e47b1a0c2d5e6f7a8b9c0,admin,1\n31ada4fd9c8e47b1a0c2d5e6f7a8b9c1,dev,2\n", true},
		{`machine: {files: [{op: create, path: /var/etc/token, content: %q}]}`, "two words", true},
		{manifest, "automountServiceAccountToken: true\nsecretName: tls\ntolerations: [{key: a}]\nargs: [--token-file=/var/token]", false},
		{manifest, "image: example.com/a@sha256:376567988ad370138ad8b2698212367b8edcb69b5fd68c80be1f2ec7d603b4ba", false},
		{manifest, "env:\n- name: API_TOKEN\n  valueFrom: {secretKeyRef: {name: a, key: b}}", false},
		{manifest, "env:\n- name: API_TOKEN\n  value: hunter2", true},
		{manifest, `{"env": [{"name": "DB_PASSWORD", "value": "hunter2"}]}`, true},
		{manifest, "args:\n- --token\n- hunter2", true},
		{manifest, "data:\n  clientSecret: hunter2", true},
		{file, `{"auths": {"example.com": {"auth": "YWRtaW46V2ludGVy"}}}`, true},
		{file, "cipher: aes\nencryptionKey: abc+def/ghi\n", true},
		{file, "a b\nabcdefghij+ABCDEFGHIJ/abcdefghij+ABCDEFGHIJ=\n", true},
		{file, "0a3407de-014b-458b-b5c1-848e92a327a3,admin,1,system:masters\nb c\n", true},
		{file, "Header Authorization Bearer hunter2\n", true},
		{file, "ssid=home\npsk=\"hunter2\"\n", true},
		{file, "user: me\npassword: $hunter2\n", true},
		{file, "rocommunity hunter2\n", true},
		{`machine: {files: [{op: create, path: /var/a, permissions: 0o600, content: %q}]}`, "two words", true},
		{`machine: {files: [{op: create, path: /var/a, permissions: 0o644, content: %q}]}`, "two words", false},
		{`cluster: {apiServer: {extraArgs: {oidc-client-secret: %q}}}`, "hunter2", true},
		{`cluster: {apiServer: {extraArgs: {authorization-mode: %q}}}`, "Node,RBAC", false},
		{manifest, "env:\n- name: DB_PASSWORD\n  # rotated yearly\n  value: hunter2", true},
		{manifest, "env:\n- value: hunter2\n  name: DB_PASSWORD", true},
		{manifest, "apiVersion: rbac.authorization.k8s.io/v1\ntopologyKey: kubernetes.io/hostname\nargs: [--token=$(TOKEN)]", false},
		{argument, "console=ttyS0,115200", false},
		{argument, "root=UUID=0a3407de-014b-458b-b5c1-848e92a327a3", false},
		{argument, "siderolink.api=https://example.com?jointoken=hunter2", true},
	} {
		t.Run(tc.form, func(t *testing.T) {
			patch, err := merge.Load(fmt.Appendf(nil, tc.form, tc.text))
			check.NoError(t, err)

			check.EqualIn(t, tc.text, tc.want, len(rules.Suspects(patch.Documents()[0].Document)) > 0)
		})
	}
}
