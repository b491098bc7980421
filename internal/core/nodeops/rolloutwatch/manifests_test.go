// SPDX-License-Identifier: Apache-2.0

package rolloutwatch_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/rolloutwatch"
)

func TestManifestIsBlamedForAWorkerThatWasHealthyBefore(t *testing.T) {
	for name, test := range map[string]struct {
		manifests nodeops.ManifestTrial
		created   time.Time
		blamed    string
	}{
		"a manifest":         {manifests: nodeops.ManifestTrial{Since: now}, blamed: "cp1"},
		"another change":     {},
		"it was unhealthy":   {manifests: nodeops.ManifestTrial{Since: now, Unhealthy: []string{"w1"}}},
		"it was added later": {manifests: nodeops.ManifestTrial{Since: now}, created: now.Add(time.Second)},
	} {
		cluster := nodeops.Cluster{Now: now, Timing: nodeops.DefaultTiming(), Machines: []nodeops.Machine{
			{Name: "cp1", ControlPlane: true}, {Name: "w1", Created: test.created, Unhealthy: "its Node is not ready"},
		}}
		cluster.Machines[0].State.History.Trial = nodeops.Trial{Rollout: "rollout", Goal: "goal", Time: now, Manifests: test.manifests}

		first := rolloutwatch.Watch(cluster, nil)
		cluster.Now = now.Add(time.Minute)

		NewWithT(t).Expect(rolloutwatch.Watch(cluster, first.Symptoms).BlamedMachine).To(Equal(test.blamed), name)
	}
}
