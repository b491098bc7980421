// SPDX-License-Identifier: Apache-2.0

// Package slips has documents with a planted password, and makes the typing mistakes that could expose it.
package slips

import (
	"flag"
	"math/rand/v2"
	"regexp"
	"strings"

	"github.com/maesh-dev/ichor/test/framework/tier"
)

// Seed selects the slips that are far from the password.
var Seed = flag.Uint64("seed", 1, "the seed that selects the slips")

// Password is planted in each document.
const Password = "hunter2x"

// TalosPatches each have the password in another place.
var TalosPatches = map[string]string{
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

// PatchHead begins a TalosConfigPatch.
const PatchHead = "apiVersion: bootstrap.ichor.maesh.dev/v1alpha1\nkind: TalosConfigPatch\nmetadata: {name: db}\nspec:\n  layer: Cluster\n  clusterName: demo\n  documents:\n"

// PatchDocuments follow PatchHead.
var PatchDocuments = map[string]string{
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

// Versions returns the text, and a random choice of its versions with one slip. Those near the password are all included.
func Versions(text string) []string {
	const nearby = 30

	random := rand.New(rand.NewPCG(*Seed, 0))
	planted := strings.Index(text, Password)
	versions := []string{text}

	for _, slip := range slips {
		pattern := regexp.MustCompile(slip.match)

		for _, at := range pattern.FindAllStringSubmatchIndex(text, -1) {
			isNear := planted-nearby < at[0] && at[0] <= planted+len(Password)

			if isNear || random.IntN(tier.Pick(10, 1)) == 0 {
				versions = append(versions, text[:at[0]]+string(pattern.ExpandString(nil, slip.replacement, text, at))+text[at[1]:])
			}
		}
	}

	return versions
}
