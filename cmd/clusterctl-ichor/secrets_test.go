// SPDX-License-Identifier: Apache-2.0

package main

import (
	"encoding/base64"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	"go.yaml.in/yaml/v4"
	corev1 "k8s.io/api/core/v1"
	sigsyaml "sigs.k8s.io/yaml"

	"github.com/maesh-dev/ichor/internal/cli"
)

func decodeJSON(text string, into any) error {
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.DisallowUnknownFields()

	return decoder.Decode(into)
}

// public lists the field names in a secrets bundle whose values are not secret: certificates and the cluster ID.
var public = []string{"crt", "id"}

// secretValues collects every secret of the fixture cluster, in every form in which it could be printed.
func secretValues(t *testing.T) []string {
	t.Helper()
	g := NewWithT(t)

	data := textOf(g, clusterFiles+"/secrets.yaml")

	var values []string

	for document := range strings.SplitSeq(data, "\n---\n") {
		var secret corev1.Secret
		g.Expect(sigsyaml.Unmarshal([]byte(document), &secret)).To(Succeed())

		for key, value := range secret.Data {
			secret.StringData = map[string]string{key: string(value)}
		}

		for key, value := range secret.StringData {
			switch key {
			case "bundle":
				var bundle map[string]any
				g.Expect(yaml.Unmarshal([]byte(value), &bundle)).To(Succeed())
				values = append(values, leaves("", bundle)...)
			case corev1.TLSCertKey:
			default:
				values = append(values, value)
			}
		}
	}

	var forms []string

	for _, value := range values {
		forms = append(forms, value, base64.StdEncoding.EncodeToString([]byte(value)))

		// A key may be printed as PEM or line by line.
		plain := value
		if decoded, err := base64.StdEncoding.DecodeString(value); err == nil {
			plain = string(decoded)
		}

		for line := range strings.Lines(plain) {
			if line = strings.TrimSpace(line); strings.Contains(plain, "PRIVATE KEY") && !strings.HasPrefix(line, "-----") {
				forms = append(forms, line)
			}
		}
	}

	return forms
}

func leaves(key string, value any) []string {
	switch value := value.(type) {
	case map[string]any:
		var all []string
		for name, below := range value {
			all = append(all, leaves(name, below)...)
		}

		return all
	case string:
		if slices.Contains(public, key) {
			return nil
		}

		return []string{value}
	default:
		return nil
	}
}

// Without --show-secrets, no output may contain a secret value of the example cluster in clusterFiles. secretValues
// lists those values, and commands holds the arguments of the golden-file tests.
func TestNoCommandPrintsASecret(t *testing.T) {
	t.Parallel()
	g := NewWithT(t)

	secrets := secretValues(t)
	g.Expect(len(secrets)).To(BeNumerically(">", 25), "the fixture has less secrets than it should")

	// Run every command that reads the cluster, in every format and with -v, and provoke errors near secrets.
	calls := maps.Clone(commands)
	maps.DeleteFunc(calls, func(_ string, args []string) bool { return args[0] == "patch" })

	for _, format := range []string{"text", "yaml", "json"} {
		calls["render all "+format] = []string{"render", "-f", clusterFiles, "-v", "-o", format}
		calls["validate all "+format] = []string{"validate", "-f", clusterFiles, "-f", "testdata/broken.yaml", "-v", "-o", format}

		for _, machine := range []string{"cp-1", "w-1", "gpu"} {
			calls["explain "+machine+" "+format] = []string{"explain", "-f", clusterFiles, "--machine", machine, "-v", "-o", format}
		}
	}

	for name, args := range calls {
		got := run("", args...)
		for _, secret := range secrets {
			g.Expect(strings.Contains(got.out+got.errOut, secret)).To(BeFalse(), "%s shows a secret that begins with %.4q", name, secret)
		}
	}
}

// The commands print secrets on request, which also verifies that the search in TestNoCommandPrintsASecret can find them.
func TestSecretsAreShownOnRequest(t *testing.T) {
	t.Parallel()
	g := NewWithT(t)

	rendered := run("", "render", "-f", clusterFiles, "--show-secrets").exits(g, cli.ExitFine)
	g.Expect(rendered.out).To(And(
		ContainSubstring("correct-horse-battery-staple"), ContainSubstring("ghp-token-of-nobody-0123456789"), ContainSubstring("BEGIN PRIVATE KEY"),
	))
	g.Expect(rendered.out).NotTo(ContainSubstring("********"))

	explained := run("", "explain", "-f", clusterFiles, "--machine", "w-1", "RegistryAuthConfig", "--show-secrets")
	g.Expect(explained.out).To(ContainSubstring("correct-horse-battery-staple"))
}

// Each input has a mistake in or next to a secret value. The CLI's error message must not quote that value.
func TestErrorsInBrokenInputShowNoSecret(t *testing.T) {
	t.Parallel()

	const secret = "hunter2-hunter2"

	for name, document := range map[string]string{
		"a Secret without base64":       "apiVersion: v1\nkind: Secret\nmetadata: {name: a}\ndata: {password: " + secret + "}\n",
		"a Secret with a list":          "apiVersion: v1\nkind: Secret\nmetadata: {name: a}\nstringData: {password: [" + secret + "]}\n",
		"a Secret with a tab":           "apiVersion: v1\nkind: Secret\nmetadata: {name: a}\nstringData:\n\tpassword: " + secret + "\n",
		"a Secret with a broken string": "apiVersion: v1\nkind: Secret\nmetadata: {name: a}\nstringData: {password: \"" + secret + "}\n",
		"a Secret with a key twice":     "apiVersion: v1\nkind: Secret\nmetadata: {name: a}\nstringData:\n  password: " + secret + "\n  password: " + secret + "x\n",
		"a password in a URL":           clusterConfig("registries: [{host: ghcr.io, endpoints: [{url: 'https://u:" + secret + "@mirror'}]}]"),
		"a password in the wrong place": clusterConfig("registries: [{host: ghcr.io, password: " + secret + "}]"),
		"a token in a patch":            patch("documents: [{kind: Config, config: {machine: {token: " + secret + "}}}]"),
		"a key in a patch":              patch("documents: [{kind: Config, config: {cluster: {ca: {key: " + secret + "}}}}]"),
		"an invalid bundle":             "apiVersion: v1\nkind: Secret\nmetadata: {name: edge-talos}\nstringData: {bundle: 'certs: {os: {key: " + secret + "}}'}\n",
		"a bundle with a wrong field":   "apiVersion: v1\nkind: Secret\nmetadata: {name: edge-talos}\nstringData: {bundle: 'certz: {" + secret + ": {key: " + secret + "}}'}\n",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := NewWithT(t)

			for _, command := range []string{"render", "validate"} {
				got := run(document+"---\n"+plainCluster, command, "-f", "-", "-v")
				g.Expect(got.code).NotTo(BeZero())
				g.Expect(got.out + got.errOut).NotTo(ContainSubstring("hunter2"))
			}
		})
	}
}

// The explain command must list every value of the machine config that the render command prints.
func TestExplainCoversEveryRenderedValue(t *testing.T) {
	t.Parallel()

	for _, machine := range []string{"cp-1", "w-1", "gpu"} {
		t.Run(machine, func(t *testing.T) {
			g := NewWithT(t)

			var explained struct {
				Values []struct {
					Document, Path string
					SetBy          struct{ Layer, Kind, Name string }
				}
			}

			g.Expect(json.Unmarshal([]byte(run("", "explain", "-f", clusterFiles, "--machine", machine, "-o", "json").out), &explained)).To(Succeed())

			got := map[string]bool{}

			for _, value := range explained.Values {
				g.Expect(value.SetBy.Layer).NotTo(BeEmpty())
				g.Expect(value.SetBy.Kind).NotTo(BeEmpty())
				g.Expect(value.SetBy.Name).NotTo(BeEmpty())

				got[value.Document+":"+value.Path] = true
			}

			want := map[string]bool{}

			decoder := yaml.NewDecoder(strings.NewReader(run("", "render", "-f", clusterFiles, "--machine", machine).out))

			for {
				var document map[string]any
				if decoder.Decode(&document) != nil {
					break
				}

				id := "Config"
				if kind, ok := document["kind"].(string); ok {
					id = kind
				}

				if name, ok := document["name"].(string); ok {
					id += "/" + name
				}

				for _, pointer := range pointers("", document) {
					want[id+":"+pointer] = true
				}
			}

			g.Expect(slices.Sorted(maps.Keys(got))).To(Equal(slices.Sorted(maps.Keys(want))), machine)
		})
	}
}

// pointers lists the JSON Pointers of all scalar values in a document.
func pointers(at string, value any) []string {
	escape := strings.NewReplacer("~", "~0", "/", "~1")

	var all []string

	switch value := value.(type) {
	case map[string]any:
		for key, below := range value {
			all = append(all, pointers(at+"/"+escape.Replace(key), below)...)
		}
	case []any:
		for i, below := range value {
			all = append(all, pointers(at+"/"+string(rune('0'+i)), below)...)
		}
	}

	if len(all) == 0 {
		return []string{at}
	}

	return all
}

// The CLI resolves a patch's Secret reference from the input files. The test runs first with the Secret among the
// files, then without it.
func TestReferencesAreResolvedFromFiles(t *testing.T) {
	t.Parallel()
	g := NewWithT(t)

	const (
		key    = "yAnz5TF+lXXJte14tji3zlMNq+hd2rYUIgJBgB3fBmk="
		secret = "---\napiVersion: v1\nkind: Secret\nmetadata: {name: wg}\nstringData: {private: '" + key + "'}\n"
	)

	files := plainCluster + "---\n" + patch("documents: [{kind: WireguardConfig, wireguardConfig: {name: wg0, privateKeySecretRef: {name: wg, key: private}}}]")

	for _, args := range [][]string{{"render"}, {"render", "-o", "json"}, {"explain", "--machine", "w-1"}, {"explain", "--machine", "w-1", "-o", "yaml"}, {"validate"}} {
		t.Run(strings.Join(args, " "), func(t *testing.T) {
			g := NewWithT(t)
			got := run(files+secret, append(args, "-f", "-", "-v")...).exits(g, cli.ExitFine)
			g.Expect(got.out + got.errOut).NotTo(ContainSubstring(key))
		})
	}

	g.Expect(run(files+secret, "render", "-f", "-", "--show-secrets").out).To(ContainSubstring("privateKey: " + key))

	rendered := run(files, "render", "-f", "-")
	g.Expect(rendered.code).NotTo(BeZero())
	g.Expect(rendered.errOut).To(And(ContainSubstring("spec.documents[0]"), ContainSubstring("WireguardConfig"), ContainSubstring(`secret "wg" does not exist`)))

	validated := run(files, "validate", "-f", "-").exits(g, cli.ExitFine)
	g.Expect(validated.out).To(ContainSubstring(`spec.documents[0]: refers to Secret "wg", which is not in the input: its values are not checked`))

	other := run(files+strings.Replace(secret, "private", "public", 1), "validate", "-f", "-")
	g.Expect(other.code).NotTo(BeZero())
	g.Expect(other.out).To(ContainSubstring(`secret "wg" has no key "private"`))
}
