// SPDX-License-Identifier: Apache-2.0

package inventory_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
)

// Each machine has its own hostname, and one in the middle of a batch has an invalid one.
func TestMachinesThatRenderTogetherGetTheirOwnResults(t *testing.T) {
	t.Parallel()

	const (
		machines = 40
		invalid  = 20

		patch = `apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata: {name: p}
spec: {layer: Cluster, clusterName: edge, values: Enabled, documents: [{kind: HostnameConfig, hostnameConfig: {hostname: $(machine.name)}}]}
---
`
	)

	var content strings.Builder

	content.WriteString(cluster + config + patch)

	for i := range machines {
		name := fmt.Sprintf("m%02d", i)
		if i == invalid {
			name += strings.Repeat("x", 64)
		}

		content.WriteString(machine(name, machineSpec("TalosConfig", "c")))
	}

	g := NewWithT(t)
	set := load(t, content.String())
	subjects := subjectsOf(t, set)
	together := inventory.NewRenderer(set)

	outcomes := slices.Collect(together.RenderAll(subjects, true))
	g.Expect(outcomes).To(HaveLen(machines))

	for i, outcome := range outcomes {
		alone := inventory.NewRenderer(set)
		alone.Pair(together)

		want, err := alone.Render(subjects[i], true)
		g.Expect(outcome.Subject).To(BeIdenticalTo(subjects[i]))

		if i == invalid {
			g.Expect(err).To(HaveOccurred())
			g.Expect(outcome.Err).To(MatchError(err.Error()))

			continue
		}

		g.Expect(outcome.Err).NotTo(HaveOccurred())
		g.Expect(string(outcome.Result.Bytes)).To(And(Equal(string(want.Bytes)), ContainSubstring("hostname: m%02d", i)))
		g.Expect(outcome.Result.Provenance.Leaves).To(Equal(want.Provenance.Leaves))
	}
}
