// SPDX-License-Identifier: Apache-2.0

package configchange_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/check"
)

func TestManifestIsAppliedAndNotedOnlyIfItsObjectsOrItsURLChange(t *testing.T) {
	const (
		a       = "{apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: apps}}"
		editedA = "{apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: apps}, data: {k: v}}"
		b       = "{apiVersion: v1, kind: List, items: [{apiVersion: v1, kind: Service, metadata: {name: b}}]}"
		prunes  = false
		stay    = " stay in the cluster, unless nodeOperations.pruneManifests is set"
	)

	inline := func(name string, objects ...string) string {
		return fmt.Sprintf("\n---\n{kind: KubeInlineManifestConfig, name: %s, manifest: %q}", name, "# none\n---\n"+strings.Join(objects, "\n---\n"))
	}
	legacy := func(cluster string) string { return "cluster: {" + cluster + "}" }

	for name, tc := range map[string]struct {
		talos      version.Talos
		from, to   string
		ids, notes []string
	}{
		"edited": {
			talos: talos114, from: inline("m", a, b), to: inline("m", editedA, b),
			ids:   []string{"99-m"},
			notes: []string{"manifest m is applied to the cluster, with changes to ConfigMap apps/a"},
		},
		"removed": {
			talos: talos114, from: inline("m", a, b) + inline("other", b), to: inline("other", b),
			ids:   []string{"99-m"},
			notes: []string{"objects that leave manifest m" + stay + ": ConfigMap apps/a"},
		},
		"added": {talos: talos114, to: inline("m", b), ids: []string{"99-m"}, notes: []string{"manifest m is applied to the cluster, with changes to Service b"}},
		"new URL": {
			talos: talos114, from: legacy("extraManifests: [u1]"), to: legacy("extraManifests: [u2]"),
			ids:   []string{"99-u2", "99-u1"},
			notes: []string{"manifest u2 is applied to the cluster", "objects that only u1 has" + stay},
		},
		"CNI of Talos 1.13": {talos: talos113, to: legacy("network: {cni: {urls: [u]}}"), ids: []string{"05-u"}, notes: []string{"manifest u is applied to the cluster"}},
		"CNI of Talos 1.14": {talos: talos114, to: legacy("network: {cni: {urls: [u]}}"), ids: []string{"99-u"}, notes: []string{"manifest u is applied to the cluster"}},
		"moved to a document": {
			talos: talos114, from: legacy(fmt.Sprintf("inlineManifests: [{name: m, contents: %q}]", "# none\n---\n"+a)), to: inline("m", a),
		},
		"URL moved to a document": {talos: talos114, from: legacy("extraManifests: [u]"), to: "{kind: KubeExternalManifestConfig, name: a, url: u}"},
		"renamed":                 {talos: talos114, from: inline("m", a), to: inline("other", a)},
		"other headers":           {talos: talos114, from: legacy("extraManifests: [u]"), to: legacy("extraManifests: [u], extraManifestHeaders: {a: b}")},
		"worker":                  {talos: talos114, from: "machine: {type: worker}", to: "machine: {type: worker}" + inline("m", a)},
	} {
		t.Run(name, func(t *testing.T) {
			from, to := must(configchange.Parse([]byte(tc.from))), must(configchange.Parse([]byte(tc.to)))

			var ids []string
			for _, change := range configchange.ChangedManifests(from, to, tc.talos) {
				ids = append(ids, change.ID)
			}

			check.Equal(t, tc.ids, ids)
			check.Equal(t, tc.notes, configchange.ManifestNotes(from, to, tc.talos, prunes))
		})
	}
}
