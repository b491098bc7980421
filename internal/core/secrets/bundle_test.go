// SPDX-License-Identifier: Apache-2.0

package secrets_test

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/siderolabs/crypto/x509"
	machinerysecrets "github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"

	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/check"
)

func TestNewBundleIsCompleteForEveryContract(t *testing.T) {
	t.Parallel()

	for _, each := range append([]version.Contract{contract(t, "v1.0"), contract(t, "v1.2"), contract(t, "v1.3")}, version.Supported()...) {
		bundle, err := secrets.New(clock(), each, secrets.WithECDSAServiceAccountKey())
		check.NoError(t, err, each)

		check.NoError(t, secrets.Check(bundle, each), each)

		// Talos machinery and Check must agree on which bundles are complete.
		check.NoError(t, bundle.Validate(each.Machinery()), each)
	}

	if _, err := secrets.New(clock(), version.Contract{}); err == nil {
		t.Error("an unset contract is accepted")
	}
}

func TestBundleSurvivesEncodingAndDecoding(t *testing.T) {
	t.Parallel()

	bundle := newBundle(t)

	data := encode(t, bundle)

	decoded, err := secrets.Decode(data, bundle.Clock)
	check.NoError(t, err)

	check.Equal(t, bundle, decoded, cmp.AllowUnexported(machinerysecrets.SystemClock{}))

	check.EqualIn(t, "encoded twice", data, encode(t, decoded))

	// Machinery, and therefore talosctl and other Talos providers, can read the encoded bundle.
	path := t.TempDir() + "/secrets.yaml"
	check.NoError(t, os.WriteFile(path, data, 0o600))

	loaded, err := machinerysecrets.LoadBundle(path)
	check.NoError(t, err)

	check.Equal(t, bundle.Certs, loaded.Certs)
}

// Decode accepts a bundle as talosctl writes it, even an incomplete one, and rejects any other structure. The error
// contains want and names the location, but never quotes content such as "hunter2".
func TestOnlyWellFormedSecretsBundlesAreDecoded(t *testing.T) {
	t.Parallel()

	data := encode(t, newBundle(t))

	good := string(data)

	tests := map[string]struct {
		yaml string
		want string
	}{
		"as written":                  {yaml: good},
		"with a comment and a marker": {yaml: "---\n# secrets\n" + good},
		"with the former admin pair":  {yaml: strings.Replace(good, "certs:\n", "certs:\n    admin:\n        crt: anything\n        key: anything\n", 1)},
		"empty section":               {yaml: "cluster: null\ncerts: {etcd: null}\n"},
		"empty":                       {yaml: "", want: "secrets bundle: is empty"},
		"a comment only":              {yaml: "# nothing\n", want: "secrets bundle: is empty"},
		"null":                        {yaml: "null\n", want: "secrets bundle: must have the fields cluster, secrets, trustdinfo and certs"},
		"a word":                      {yaml: "hunter2\n", want: "secrets bundle: must have the fields cluster, secrets, trustdinfo and certs"},
		"a list":                      {yaml: "- hunter2\n", want: "secrets bundle: must have the fields cluster, secrets, trustdinfo and certs"},
		"invalid YAML":                {yaml: "cluster: {id: hunter2", want: "secrets bundle: not YAML"},
		"two documents":               {yaml: good + "---\n" + good, want: "secrets bundle: must be one YAML document"},
		"unknown section":             {yaml: good + "hunter2:\n    a: b\n", want: "unknown field"},
		"unknown field":               {yaml: "cluster:\n    id: a\n    hunter2: b\n", want: "secrets bundle: cluster: line 3: unknown field"},
		"machinery's JSON names":      {yaml: "Cluster:\n    Id: hunter2\n", want: "secrets bundle: line 1: unknown field"},
		"a field given twice":         {yaml: "cluster:\n    id: hunter2\n    id: hunter3\n", want: "secrets bundle: cluster.id: line 3: given twice"},
		"string instead of a section": {yaml: "cluster: hunter2\n", want: "secrets bundle: cluster: line 1: must be a mapping"},
		"section instead of a string": {yaml: "cluster:\n    id: {hunter2: a}\n", want: "secrets bundle: cluster.id: line 2: must be a string"},
		"a key that is not in base64": {yaml: "certs:\n    etcd:\n        crt: \"\"\n        key: hunter2!\n", want: "secrets bundle: certs.etcd.key: line 4: must be PEM data in base64"},
		"a redacted key":              {yaml: "certs:\n    os:\n        key: '******'\n", want: "secrets bundle: certs.os.key: line 3: must be PEM data in base64"},
		"an alias":                    {yaml: "cluster: &a\n    id: hunter2\nsecrets: *a\n", want: "secrets bundle: secrets: line 3: must be a mapping"},
		"a key that is a mapping":     {yaml: "? {hunter2: a}\n: b\n", want: "secrets bundle: line 1: unknown field"},
		"a machine config":            {yaml: "version: v1alpha1\nmachine:\n    token: hunter2\n", want: "secrets bundle: line 1: unknown field"},
	}

	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			_, err := secrets.Decode([]byte(tc.yaml), clock())
			check.ErrorContains(t, err, tc.want)

			if strings.Contains(fmt.Sprint(err), "hunter") {
				t.Errorf("the error reveals content: %v", err)
			}
		})
	}
}

// However a bundle is corrupted, no error may contain part of a secret.
func TestErrorsContainNoSecret(t *testing.T) {
	t.Parallel()

	bundle := newBundle(t)

	data := encode(t, bundle)

	// Collect every six-character substring of the secrets. That is long enough not to occur in an error message by chance.
	pieces := map[string]bool{}

	for _, value := range secretValues(bundle) {
		for i := 0; i+6 <= len(value); i++ {
			pieces[value[i:i+6]] = true
		}
	}

	failures := 0

	for seed := range uint64(1000) {
		random := rand.New(rand.NewPCG(seed, 1))
		mangled := mangle(random, data)

		decoded, err := secrets.Decode(mangled, clock())
		if err == nil {
			err = secrets.Check(decoded, version.Newest())
		}

		if err == nil {
			continue
		}

		failures++

		text := err.Error()
		for i := 0; i+6 <= len(text); i++ {
			if pieces[text[i:i+6]] {
				t.Fatalf("seed %d: the error carries a piece of a secret", seed)
			}
		}
	}

	if failures < 300 {
		t.Errorf("only %d of 1000 mangled bundles fail: the test mangles too little", failures)
	}
}

func secretValues(bundle *secrets.Bundle) []string {
	encoded := func(data []byte) string { return base64.StdEncoding.EncodeToString(data) }

	return []string{
		bundle.Cluster.Secret, bundle.Cluster.ID, bundle.Secrets.BootstrapToken, bundle.Secrets.SecretboxEncryptionSecret, bundle.TrustdInfo.Token,
		// Skip the first 48 characters of each encoded key. They are a header that all keys share, and are not secret.
		encoded(bundle.Certs.OS.Key)[48:], encoded(bundle.Certs.K8s.Key)[48:], encoded(bundle.Certs.Etcd.Key)[48:],
		encoded(bundle.Certs.K8sAggregator.Key)[48:], encoded(bundle.Certs.K8sServiceAccount.Key)[48:],
	}
}

// mangle deletes, swaps, duplicates and overwrites parts of the input.
func mangle(random *rand.Rand, data []byte) []byte {
	const noise = "{}[]:\n -&*!|>'\"%@`\x00\xffaZ9="

	out := bytes.Clone(data)

	for range 1 + random.IntN(3) {
		from := random.IntN(len(out))
		to := min(len(out), from+1+random.IntN(40))

		switch random.IntN(4) {
		case 0:
			out = append(out[:from:from], out[to:]...)
		case 1:
			out = append(out[:to:to], out[from:]...)
		case 2:
			for i := from; i < to; i++ {
				out[i] = noise[random.IntN(len(noise))]
			}
		default:
			lines := bytes.Split(out, []byte("\n"))
			i, j := random.IntN(len(lines)), random.IntN(len(lines))
			lines[i], lines[j] = lines[j], lines[i]
			out = bytes.Join(lines, []byte("\n"))
		}

		if len(out) == 0 {
			return []byte("x")
		}
	}

	return out
}

// Check requires every token, CA and key that a control plane needs, in a form that Talos can use. Each case changes a
// new, complete bundle. want is the error, or empty if the bundle is still valid. authority generates a CA certificate
// and its key.
func TestIncompleteSecretsBundleIsRejected(t *testing.T) {
	t.Parallel()

	const empty = `secrets bundle: cluster.id is missing
secrets bundle: cluster.secret is missing
secrets bundle: trustdinfo.token is missing
secrets bundle: secrets.bootstraptoken is missing
secrets bundle: secrets.secretboxencryptionsecret (or secrets.aescbcencryptionsecret, in clusters older than Talos 1.3) is missing
secrets bundle: certs is missing`

	tests := map[string]struct {
		change func(*testing.T, *secrets.Bundle)
		want   string
	}{
		"complete": {change: func(*testing.T, *secrets.Bundle) {}},
		"AES-CBC only": {change: func(_ *testing.T, b *secrets.Bundle) {
			b.Secrets.AESCBCEncryptionSecret = b.Secrets.SecretboxEncryptionSecret
			b.Secrets.SecretboxEncryptionSecret = ""
		}},
		"both encryption keys": {change: func(_ *testing.T, b *secrets.Bundle) {
			b.Secrets.AESCBCEncryptionSecret = b.Secrets.SecretboxEncryptionSecret
		}},
		"RSA CA": {change: func(t *testing.T, b *secrets.Bundle) {
			b.Certs.K8s.Crt, b.Certs.K8s.Key = authority(t, x509.RSA(true), x509.Bits(2048))
		}},
		"CA that may not sign certificates": {
			change: func(t *testing.T, b *secrets.Bundle) {
				b.Certs.K8s.Crt = unsigning(t, b.Certs.K8s)
			},
			want: "secrets bundle: certs.k8s.crt lacks the key usage for signing certificates",
		},
		"a service account key in PKCS 8": {change: func(t *testing.T, b *secrets.Bundle) { b.Certs.K8sServiceAccount.Key = pkcs8Key(t) }},
		"nothing":                         {change: func(_ *testing.T, b *secrets.Bundle) { *b = secrets.Bundle{} }, want: empty},
		"no encryption key":               {change: func(_ *testing.T, b *secrets.Bundle) { b.Secrets.SecretboxEncryptionSecret = "" }, want: "secrets bundle: secrets.secretboxencryptionsecret (or secrets.aescbcencryptionsecret, in clusters older than Talos 1.3) is missing"},
		"no etcd":                         {change: func(_ *testing.T, b *secrets.Bundle) { b.Certs.Etcd = nil }, want: "secrets bundle: certs.etcd is missing"},
		"no etcd key, as a worker has it": {change: func(_ *testing.T, b *secrets.Bundle) { b.Certs.Etcd.Key = nil }, want: "secrets bundle: certs.etcd.key is missing"},
		"no Kubernetes certificate":       {change: func(_ *testing.T, b *secrets.Bundle) { b.Certs.K8s.Crt = nil }, want: "secrets bundle: certs.k8s.crt is missing"},
		"certificate cut short":           {change: func(_ *testing.T, b *secrets.Bundle) { b.Certs.OS.Crt = b.Certs.OS.Crt[:80] }, want: "secrets bundle: certs.os.crt is not a PEM certificate"},
		"key where the certificate belongs": {
			change: func(_ *testing.T, b *secrets.Bundle) { b.Certs.OS.Crt = b.Certs.OS.Key }, want: "secrets bundle: certs.os.crt is not a PEM certificate",
		},
		"redacted key":           {change: func(_ *testing.T, b *secrets.Bundle) { b.Certs.OS.Key = []byte("******") }, want: "secrets bundle: certs.os.key is not a PEM private key of a kind that Talos reads (RSA, ECDSA, Ed25519)"},
		"another pair's key":     {change: func(_ *testing.T, b *secrets.Bundle) { b.Certs.K8sAggregator.Key = b.Certs.K8s.Key }, want: "secrets bundle: certs.k8saggregator.key does not belong to the certificate"},
		"no service account key": {change: func(_ *testing.T, b *secrets.Bundle) { b.Certs.K8sServiceAccount = nil }, want: "secrets bundle: certs.k8sserviceaccount.key is missing"},
		"service account certificate": {
			change: func(_ *testing.T, b *secrets.Bundle) { b.Certs.K8sServiceAccount.Key = b.Certs.K8s.Crt },
			want:   "secrets bundle: certs.k8sserviceaccount.key is not a PEM private key of a kind that Talos reads (RSA, ECDSA, Ed25519)",
		},
		"malformed bootstrap token": {change: func(_ *testing.T, b *secrets.Bundle) { b.Secrets.BootstrapToken = "hunter2" }, want: "secrets bundle: secrets.bootstraptoken must be 6 and 16 lowercase letters or digits, separated by a dot"},
	}

	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			bundle := newBundle(t)
			tc.change(t, bundle)

			check.Error(t, secrets.Check(bundle, version.Newest()), tc.want)
		})
	}

	if secrets.Check(nil, version.Newest()) == nil || secrets.Check(newBundle(t), version.Contract{}) == nil {
		t.Error("a missing bundle or contract is accepted")
	}
}
