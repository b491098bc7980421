// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"fmt"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/version"
)

func TestKubernetesMinorSkipsAndDowngradesAreRejectedOrCauseWarnings(t *testing.T) {
	for name, test := range map[string]struct {
		oldest, newest, wanted string
		neverServed, stepwise  bool
		want                   string // the warning and the error
	}{
		"next minor":               {oldest: "v1.34.2", newest: "v1.34.2", wanted: "v1.35.0", want: `^\|<nil>$`},
		"skipped minor":            {oldest: "v1.34.2", newest: "v1.35.0", wanted: "v1.36.0", want: `^\|.*cannot skip.*v1.35 version first`},
		"two minors on a path":     {oldest: "v1.34.2", newest: "v1.34.2", wanted: "v1.36.0", stepwise: true, want: `^\|<nil>$`},
		"downgrade on a path":      {oldest: "v1.35.0", newest: "v1.35.0", wanted: "v1.34.2", stepwise: true, want: `^\|.*not supported`},
		"minor downgrade":          {oldest: "v1.35.0", newest: "v1.35.0", wanted: "v1.34.2", want: `^\|.*minor downgrades are not supported`},
		"patch downgrade":          {oldest: "v1.35.2", newest: "v1.35.2", wanted: "v1.35.1", want: `downgrade to v1.35.1\|<nil>$`},
		"rollback of an upgrade":   {oldest: "v1.34.2", newest: "v1.35.0", wanted: "v1.34.2", want: `downgrade to v1.34.2\|<nil>$`},
		"before the first request": {oldest: "v1.35.0", newest: "v1.35.0", wanted: "v1.34.2", neverServed: true, want: `downgrade to v1.34.2\|<nil>$`},
	} {
		g := NewWithT(t)
		parse := func(text string) version.Kubernetes {
			parsed, err := version.ParseKubernetes(text)
			g.Expect(err).NotTo(HaveOccurred())

			return parsed
		}

		running := controlplane.RunningVersions{Oldest: parse(test.oldest), Newest: parse(test.newest), Served: !test.neverServed, Stepwise: test.stepwise}
		warning, err := running.CheckChange(parse(test.wanted))
		g.Expect(fmt.Sprintf("%s|%v", warning, err)).To(MatchRegexp(test.want), name)
	}
}
