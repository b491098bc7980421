// SPDX-License-Identifier: Apache-2.0

package ui_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli"
	"github.com/maesh-dev/ichor/test/framework/tier"
)

var slipSeed = flag.Uint64("seed", 1, "the seed that selects the slips")

const password = "hunter2x"

// talosPatches each have the password in another place.
var talosPatches = map[string]string{
	"list of variables": "apiVersion: v1alpha1\nkind: ExtensionServiceConfig\nname: db\nenvironment:\n  - DB_USER=bob\n  - DB_PASSWORD=hunter2x\n  - DB_HOST=db\n",
	"list in brackets":  "apiVersion: v1alpha1\nkind: ExtensionServiceConfig\nname: db\nenvironment: [DB_USER=bob, 'DB_PASSWORD=hunter2x']\n",
	"proxy":             "machine:\n  env:\n    no_proxy: localhost\n    https_proxy: bob:hunter2x@proxy:3128\n",
	"registry":          "apiVersion: v1alpha1\nkind: RegistryAuthConfig\nname: example.com\nusername: bob\npassword: \"hunter2x\"\n",
	"JSON":              `{"machine":{"registries":{"config":{"example.com":{"auth":{"username":"bob","password":"hunter2x"}}}}}}`,
	"JSON variables":    `{"apiVersion":"v1alpha1","kind":"EnvironmentConfig","variables":{"DB_USER":"bob","DB_PASSWORD":"hunter2x"}}`,
	"file":              "machine:\n  files:\n    - path: /var/db.env\n      op: create\n      content: |\n        DB_USER=bob\n        DB_PASSWORD=hunter2x\n",
	"inline Secret": "apiVersion: v1alpha1\nkind: KubeInlineManifestConfig\nname: db\nmanifest: |\n  apiVersion: v1\n  kind: Secret\n  metadata: {name: db}\n" +
		"  stringData:\n    username: bob\n    password: hunter2x\n",
}

const patchHead = "apiVersion: bootstrap.ichor.maesh.dev/v1alpha1\nkind: TalosConfigPatch\nmetadata: {name: db}\nspec:\n  layer: Cluster\n  clusterName: demo\n  documents:\n"

// patchDocuments follow patchHead.
var patchDocuments = map[string]string{
	"list of variables": "  - kind: ExtensionServiceConfig\n    extensionServiceConfig:\n      name: db\n      environment:\n      - DB_USER=bob\n      - DB_PASSWORD=hunter2x\n",
	"JSON variables":    `  - {"kind":"EnvironmentConfig","environmentConfig":{"variables":{"DB_USER":"bob","DB_PASSWORD":"hunter2x"}}}` + "\n",
	"registry":          "  - kind: RegistryAuthConfig\n    registryAuthConfig:\n      name: example.com\n      username: bob\n      password: 'hunter2x'\n",
}

// slips are the edits that a text gets one at a time, at each match.
var slips = []struct{ match, replacement string }{
	{`(?m)^ *\S`, " $0"},
	{`(?m)^ *\S`, "  $0"},
	{`(?m)^ `, ""},
	{`(?m)^  `, ""},
	{`(?m)^( *)(\w)`, "$1- $2"},
	{`- `, "  "},
	{`- `, "-"},
	{`: `, ":"},
	{`(?m)^( *\w+): `, "  $1:"},
	{`(?m)^( *\w+): (.+)`, "$1:$2: y"},
	{`[:,]`, ""},
	{`:`, ","},
	{`[,=]`, ":"},
	{`["']`, ""},
}

// slipped returns the text, and a random choice of its versions with one slip. Those near the password are all included.
func slipped(text string) []string {
	const nearby = 30

	random := rand.New(rand.NewPCG(*slipSeed, 0))
	planted := strings.Index(text, password)
	versions := []string{text}

	for _, slip := range slips {
		pattern := regexp.MustCompile(slip.match)

		for _, at := range pattern.FindAllStringSubmatchIndex(text, -1) {
			isNear := planted-nearby < at[0] && at[0] <= planted+len(password)

			if isNear || random.IntN(tier.Pick(10, 1)) == 0 {
				versions = append(versions, text[:at[0]]+string(pattern.ExpandString(nil, slip.replacement, text, at))+text[at[1]:])
			}
		}
	}

	return versions
}

// printed returns all output of a command.
func printed(stdin string, args ...string) string {
	streams, in, out, errOut := genericiooptions.NewTestIOStreams()
	in.WriteString(stdin)
	cli.Main(append([]string{"clusterctl-ichor"}, args...), "test", streams)

	return out.String() + errOut.String()
}

func TestOneSlipInATalosPatchNeverPrintsItsPassword(t *testing.T) {
	s := start(t)

	for name, text := range talosPatches {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			folder := t.TempDir()

			for i, version := range slipped(text) {
				convert := []string{"convert", "-f", "-", "--name", "db"}
				withFile := printed(version, append(convert, "--secrets-file", filepath.Join(folder, fmt.Sprint(i)))...)

				if i == 0 {
					g.Expect(withFile).To(ContainSubstring("kind: TalosConfigPatch"), "the text without a slip is valid")
				}

				g.Expect(withFile+printed(version, convert...)).NotTo(ContainSubstring(password), "seed %d:\n%s", *slipSeed, version)
				g.Expect(string(s.try("patch", version))).NotTo(ContainSubstring(password), "seed %d:\n%s", *slipSeed, version)
			}
		})
	}
}

func TestOneSlipInATalosConfigPatchNeverPrintsItsPassword(t *testing.T) {
	t.Parallel()

	for name, text := range patchDocuments {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			file := filepath.Join(t.TempDir(), "patch.yaml")

			for _, version := range slipped(text) {
				g.Expect(os.WriteFile(file, []byte(patchHead+version), 0o600)).To(Succeed())

				output := printed("", "diff", "--from", demo, "-f", demo, "-f", file)
				g.Expect(output).To(Or(ContainSubstring("patch.yaml"), ContainSubstring("********")))
				g.Expect(output).NotTo(ContainSubstring(password), "seed %d:\n%s", *slipSeed, version)
			}
		})
	}
}
