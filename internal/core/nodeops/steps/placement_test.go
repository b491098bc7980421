// SPDX-License-Identifier: Apache-2.0

package steps_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// A change that may harm workloads gets a stability period, the canary pod and a check of the workloads, until a node
// of the same pool is healthy with it (provenInPool). A contained change gets only the stability period, and only if it
// restarts something. The sysctl restarts nothing, unlike the kubelet change.
func TestChangeIsCheckedInProportionToItsRisk(t *testing.T) {
	for name, test := range map[string]struct {
		work                                         nodeops.Work
		contained, provenAnywhere, provenInPool      bool // a contained change cannot harm workloads
		awaitsStableHealth, checksCanaryAndWorkloads bool
	}{
		"a contained, light change": {work: sysctlChange, contained: true},
		"a contained restart":       {work: kubeletChange, contained: true, awaitsStableHealth: true},
		"a sysctl":                  {work: sysctlChange, awaitsStableHealth: true, checksCanaryAndWorkloads: true},
		"a sysctl in the next pool": {work: sysctlChange, provenAnywhere: true, awaitsStableHealth: true, checksCanaryAndWorkloads: true},
		"a sysctl on the next node": {work: sysctlChange, provenAnywhere: true, provenInPool: true},
	} {
		t.Run(name, func(t *testing.T) {
			var awaitsStableHealth, readsWorkloads bool

			test.work.LowRisk = test.contained

			n := newCanaryNode(test.work, passes)
			n.Proven = test.provenAnywhere
			n.ProvenInPool = test.provenInPool
			n.eachDecision = func(n *canaryNode) {
				awaitsStableHealth = awaitsStableHealth || n.State.Record.Healthy.Since != time.Time{}
				readsWorkloads = readsWorkloads || n.Reads().Has(steps.ReadsWorkloads)
			}
			n.run(NewWithT(t))

			check.EqualIn(t, name+": waits for stable health", test.awaitsStableHealth, awaitsStableHealth)
			check.EqualIn(t, name+": runs the canary", test.checksCanaryAndWorkloads, n.canaryRuns > 0)
			check.EqualIn(t, name+": checks workloads", test.checksCanaryAndWorkloads, readsWorkloads)
			check.EqualIn(t, name+": contained", test.contained, n.State.History.Trial.LowRisk)
		})
	}
}

func TestChangeThatStrandsAWorkloadStartsOnlyIfTheUserInsists(t *testing.T) {
	const stranded = "with the new labels and taints, no Node can run these workloads: ingress"

	for name, test := range map[string]struct {
		stranded         []string
		unknown          string
		insisted         bool
		failure, warning string
	}{
		"every workload keeps a Node":    {},
		"a workload loses its last Node": {stranded: []string{"ingress"}, failure: "failed to apply the change: " + stranded},
		"the user insists":               {stranded: []string{"ingress"}, insisted: true, warning: stranded},
		"the API is down":                {unknown: "timeout", warning: "the new labels and taints are not checked: timeout"},
	} {
		t.Run(name, func(t *testing.T) {
			n := newCanaryNode(kubeletChange)
			n.Stranded = test.stranded
			n.PlacementUnknown = test.unknown
			n.Verdict.Insisted = test.insisted
			check.EqualIn(t, name+": is about to start", true, n.StartsChange())

			n.State = steps.Next(n.Operation).State
			check.EqualIn(t, name, test.failure, n.State.Failure.Message)
			check.EqualIn(t, name, test.warning, n.State.History.Warning)
			check.EqualIn(t, name+": runs", test.failure == "", n.State.Running())
			check.EqualIn(t, name+": starts again", false, n.StartsChange())
		})
	}

	check.EqualIn(t, "an upgrade counts as a change", false, upgradeAt(idle).StartsChange())
}
