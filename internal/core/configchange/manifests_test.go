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

func TestChangedManifestsAndTheirNotes(t *testing.T) {
	const (
		a       = "{apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: apps}}"
		editedA = "{apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: apps}, data: {k: v}}"
		b       = "{apiVersion: v1, kind: List, items: [{apiVersion: v1, kind: Service, metadata: {name: b}}]}"
		stay    = " stay in the cluster, unless nodeOperations.pruneManifests is set"
	)

	inline := func(name string, objects ...string) string {
		return fmt.Sprintf("\n---\n{kind: KubeInlineManifestConfig, name: %s, manifest: %q}", name, "# none\n---\n"+strings.Join(objects, "\n---\n"))
	}
	legacy := func(cluster string) string { return "cluster: {" + cluster + "}" }

	for name, tc := range map[string]struct {
		talos, from, to string
		ids, notes      []string
	}{
		"edited": {
			"v1.14.1", inline("m", a, b), inline("m", editedA, b),
			[]string{"99-m"},
			[]string{"manifest m is applied to the cluster, with changes to ConfigMap apps/a"},
		},
		"removed": {
			"v1.14.1", inline("m", a, b) + inline("other", b), inline("other", b),
			[]string{"99-m"},
			[]string{"objects that leave manifest m" + stay + ": ConfigMap apps/a"},
		},
		"added": {"v1.14.1", "", inline("m", b), []string{"99-m"}, []string{"manifest m is applied to the cluster, with changes to Service b"}},
		"new URL": {
			"v1.14.1", legacy("extraManifests: [u1]"), legacy("extraManifests: [u2]"),
			[]string{"99-u2", "99-u1"},
			[]string{"manifest u2 is applied to the cluster", "objects that only u1 has" + stay},
		},
		"CNI of Talos 1.13": {"v1.13.9", "", legacy("network: {cni: {urls: [u]}}"), []string{"05-u"}, []string{"manifest u is applied to the cluster"}},
		"CNI of Talos 1.14": {"v1.14.1", "", legacy("network: {cni: {urls: [u]}}"), []string{"99-u"}, []string{"manifest u is applied to the cluster"}},
		"moved to a document": {
			talos: "v1.14.1", from: legacy(fmt.Sprintf("inlineManifests: [{name: m, contents: %q}]", "# none\n---\n"+a)), to: inline("m", a),
		},
		"URL moved to a document": {talos: "v1.14.1", from: legacy("extraManifests: [u]"), to: "{kind: KubeExternalManifestConfig, name: a, url: u}"},
		"renamed":                 {talos: "v1.14.1", from: inline("m", a), to: inline("other", a)},
		"other headers":           {talos: "v1.14.1", from: legacy("extraManifests: [u]"), to: legacy("extraManifests: [u], extraManifestHeaders: {a: b}")},
		"worker":                  {talos: "v1.14.1", from: "machine: {type: worker}", to: "machine: {type: worker}" + inline("m", a)},
	} {
		t.Run(name, func(t *testing.T) {
			talos, err := version.ParseTalos(tc.talos)
			check.NoError(t, err)

			from, err := configchange.Parse([]byte(tc.from))
			check.NoError(t, err)

			to, err := configchange.Parse([]byte(tc.to))
			check.NoError(t, err)

			var ids []string
			for _, change := range configchange.ChangedManifests(from, to, talos) {
				ids = append(ids, change.ID)
			}

			check.Equal(t, tc.ids, ids)
			check.Equal(t, tc.notes, configchange.ManifestNotes(from, to, talos, false))
		})
	}
}
