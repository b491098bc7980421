// SPDX-License-Identifier: Apache-2.0

package changes_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/framework/tier"
)

// harm is what a change does to each node that runs it.
type harm string

const (
	noHarm          harm = "nothing"
	podNotReady     harm = "a pod is not ready"
	podDoesNotFit   harm = "a pod does not fit"
	podNeverReturns harm = "a pod fails, and an undo does not repair it"
	nodeNotReady    harm = "the node is not ready, up to two minutes later"
)

func workFor(impact nodeops.Impact, effect configchange.Effect, kind string, path ...string) nodeops.Work {
	risk := health.RiskOf(configchange.Changes{{Kind: kind, Path: path, Effect: effect}}, false)

	return nodeops.Work{
		Kind: nodeops.KindConfig, Goal: "new", Key: "new", Signature: "new", Summary: "change " + kind, ConfigHash: nodeops.Hash([]byte("new")),
		Change: nodeops.Change{Revision: "1", Paths: kind}, Impact: impact, LowRisk: risk.LowRisk,
	}
}

// Each seed rolls out a change, sometimes a harmful one, on a cluster that also has random, unrelated failures (noise).
// Every harmful change must fail and be taken back from all nodes, while at most 1 in 100 harmless ones may be stopped.
// For speed, the decisions run on a model, without the reconciler.
func TestHarmIsTakenBackAndNoiseStopsFewChanges(t *testing.T) {
	t.Parallel()

	var (
		label   = workFor(nodeops.ImpactLight, configchange.Immediate, "KubeNodeConfig", "labels", "rack")
		sysctl  = workFor(nodeops.ImpactLight, configchange.Immediate, "SysctlConfig")
		link    = workFor(nodeops.ImpactNetwork, configchange.Try, "LinkConfig")
		kubelet = workFor(nodeops.ImpactRestart, configchange.Restart, "KubeletConfig")

		harmless, investigated, stopped int
	)

	for seed := range tier.Pick[uint64](800, 8000) {
		random := rand.New(rand.NewPCG(seed, 0))
		work := bubble.Pick(random, label, sysctl, sysctl, link, kubelet, kubelet)
		effect := noHarm

		if !work.LowRisk && random.IntN(4) == 0 {
			effect = bubble.Pick(random, podNotReady, podDoesNotFit, podNeverReturns, nodeNotReady)
		}

		c := newNoisyCluster(t, random, work, effect)
		if !c.run(2 * time.Hour) {
			t.Fatalf("seed %d: the rollout never ends", seed)
		}

		failure := c.failure
		changed := c.changed()

		switch {
		case effect != noHarm && (failure == "" || changed > 0):
			t.Errorf("seed %d: %s: %s, but %d nodes keep the change", seed, work.Summary, effect, changed)
		case effect != noHarm:
			continue
		case failure != "":
			t.Logf("seed %d: stopped without harm: %s", seed, failure)

			stopped++
		case changed != len(c.nodes):
			t.Errorf("seed %d: only %d nodes have the change", seed, changed)
		case c.investigated:
			investigated++
		}

		harmless++
	}

	t.Logf("Of %d harmless changes, %d stayed after an investigation, and %d were stopped", harmless, investigated, stopped)

	if stopped*100 > harmless {
		t.Error("more than 1 in 100 harmless changes is stopped")
	}

	if investigated*10 < harmless {
		t.Error("the noise is too weak to test anything")
	}
}
