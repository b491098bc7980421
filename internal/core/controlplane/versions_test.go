// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// spec.version may be at most one minor version ahead of the oldest Machine, unless an upgrade path takes the minors
// one by one. A minor downgrade is rejected, unless a Machine still runs that minor or no API server has stored data
// yet. An accepted downgrade gets a warning.
func TestKubernetesMinorSkipsAndDowngradesAreRejectedOrCauseWarnings(t *testing.T) {
	for name, test := range map[string]struct {
		oldest, newest, wanted      string // the range that the Machines run, and the new spec.version
		noAPIServerYet, upgradePath bool
		warning, err                string // both empty if the change is accepted silently
	}{
		"next minor":                        {oldest: "v1.34.2", newest: "v1.34.2", wanted: "v1.35.0"},
		"skipped minor":                     {oldest: "v1.34.2", newest: "v1.35.0", wanted: "v1.36.0", err: "cannot skip a minor version: set a v1.35 version first"},
		"two minors on a path":              {oldest: "v1.34.2", newest: "v1.34.2", wanted: "v1.36.0", upgradePath: true},
		"downgrade on a path":               {oldest: "v1.35.0", newest: "v1.35.0", wanted: "v1.34.2", upgradePath: true, err: "not supported"},
		"minor downgrade":                   {oldest: "v1.35.0", newest: "v1.35.0", wanted: "v1.34.2", err: "minor downgrades are not supported"},
		"patch downgrade":                   {oldest: "v1.35.2", newest: "v1.35.2", wanted: "v1.35.1", warning: "downgrade to v1.35.1"},
		"rollback of an unfinished upgrade": {oldest: "v1.34.2", newest: "v1.35.0", wanted: "v1.34.2", warning: "downgrade to v1.34.2"},
		"minor downgrade with no data yet":  {oldest: "v1.35.0", newest: "v1.35.0", wanted: "v1.34.2", noAPIServerYet: true, warning: "downgrade to v1.34.2"},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			parse := func(text string) version.Kubernetes {
				parsed, err := version.ParseKubernetes(text)
				g.Expect(err).NotTo(HaveOccurred())

				return parsed
			}

			running := controlplane.RunningVersions{Oldest: parse(test.oldest), Newest: parse(test.newest), Served: !test.noAPIServerYet, Stepwise: test.upgradePath}
			warning, err := running.CheckChange(parse(test.wanted))
			check.ErrorContains(t, err, test.err)
			g.Expect(warning).To(HaveSuffix(test.warning), name)
			g.Expect(warning == "").To(Equal(test.warning == ""), name)
		})
	}
}
