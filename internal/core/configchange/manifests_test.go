// SPDX-License-Identifier: Apache-2.0

package configchange_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// A Kubernetes manifest in the machine config counts as changed, and gets a note for the user, only if its objects or
// its URL change. Renaming it or moving it to a document does not count. ids are Talos's IDs of the changed manifests:
// a priority (99, or 05 for the CNI of Talos 1.13) and the name or URL.
func TestManifestIsAppliedAndNotedOnlyIfItsObjectsOrItsURLChange(t *testing.T) {
	const (
		configMap           = "{apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: apps}}"
		editedConfigMap     = "{apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: apps}, data: {k: v}}"
		serviceInList       = "{apiVersion: v1, kind: List, items: [{apiVersion: v1, kind: Service, metadata: {name: b}}]}"
		pruneManifests      = false
		commentOnlyDocument = "# none\n---\n"
		stay                = " stay in the cluster, unless nodeOperations.pruneManifests is set"
	)

	inline := func(name string, objects ...string) string {
		return fmt.Sprintf("\n---\n{kind: KubeInlineManifestConfig, name: %s, manifest: %q}", name, commentOnlyDocument+strings.Join(objects, "\n---\n"))
	}
	legacy := func(cluster string) string { return "cluster: {" + cluster + "}" }

	for name, tc := range map[string]struct {
		talos      version.Talos
		from, to   string
		ids, notes []string // both empty if nothing is applied
	}{
		"edited": {
			talos: talos114, from: inline("m", configMap, serviceInList), to: inline("m", editedConfigMap, serviceInList),
			ids:   []string{"99-m"},
			notes: []string{"manifest m is applied to the cluster, with changes to ConfigMap apps/a"},
		},
		"removed, while another manifest keeps the Service": {
			talos: talos114, from: inline("m", configMap, serviceInList) + inline("other", serviceInList), to: inline("other", serviceInList),
			ids:   []string{"99-m"},
			notes: []string{"objects that leave manifest m" + stay + ": ConfigMap apps/a"},
		},
		"added": {talos: talos114, to: inline("m", serviceInList), ids: []string{"99-m"}, notes: []string{"manifest m is applied to the cluster, with changes to Service b"}},
		"new URL": {
			talos: talos114, from: legacy("extraManifests: [u1]"), to: legacy("extraManifests: [u2]"),
			ids:   []string{"99-u2", "99-u1"},
			notes: []string{"manifest u2 is applied to the cluster", "objects that only u1 has" + stay},
		},
		"CNI of Talos 1.13": {talos: talos113, to: legacy("network: {cni: {urls: [u]}}"), ids: []string{"05-u"}, notes: []string{"manifest u is applied to the cluster"}},
		"CNI of Talos 1.14": {talos: talos114, to: legacy("network: {cni: {urls: [u]}}"), ids: []string{"99-u"}, notes: []string{"manifest u is applied to the cluster"}},
		"moved to a document": {
			talos: talos114, from: legacy(fmt.Sprintf("inlineManifests: [{name: m, contents: %q}]", commentOnlyDocument+configMap)), to: inline("m", configMap),
		},
		"URL moved to a document":       {talos: talos114, from: legacy("extraManifests: [u]"), to: "{kind: KubeExternalManifestConfig, name: a, url: u}"},
		"renamed":                       {talos: talos114, from: inline("m", configMap), to: inline("other", configMap)},
		"other headers":                 {talos: talos114, from: legacy("extraManifests: [u]"), to: legacy("extraManifests: [u], extraManifestHeaders: {a: b}")},
		"a worker applies no manifests": {talos: talos114, from: "machine: {type: worker}", to: "machine: {type: worker}" + inline("m", configMap)},
	} {
		t.Run(name, func(t *testing.T) {
			from := must(configchange.Parse([]byte(tc.from)))
			to := must(configchange.Parse([]byte(tc.to)))

			var ids []string
			for _, change := range configchange.ChangedManifests(from, to, tc.talos) {
				ids = append(ids, change.ID)
			}

			check.EqualIn(t, name, tc.ids, ids)
			check.EqualIn(t, name, tc.notes, configchange.ManifestNotes(from, to, tc.talos, pruneManifests))
		})
	}
}

// The 16 MiB limit on expanded YAML aliases applies to all manifests together. Each of the two manifests expands to
// about 10 MB, so the first is read and the second is rejected.
func TestManifestsShareTheLimitOfAliases(t *testing.T) {
	content := "{apiVersion: v1, kind: ConfigMap, a: [&a " + strings.Repeat("x", 100_000) + strings.Repeat(", *a", 100) + "]}"
	config := must(configchange.Parse(fmt.Appendf(nil, "cluster: {inlineManifests: [{name: a, contents: %q}, {name: b, contents: %[1]q}]}", content)))
	manifests := config.ExtraManifests(talos114)
	aliases := &yamlsyntax.AliasBudget{}

	must(manifests[0].Objects(aliases))

	_, err := manifests[1].Objects(aliases)
	check.ErrorContains(t, err, "inline manifest b: its YAML aliases expand to more than the limit of 16 MiB")
}
