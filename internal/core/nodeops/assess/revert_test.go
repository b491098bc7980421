// SPDX-License-Identifier: Apache-2.0

package assess_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/assess"
)

// A take-back is Ichor's automatic revert of a failed change. It restores the saved config whose hash the change
// recorded (good). It must be reported as impossible while that config is missing, and as done once the node runs it.
func TestTakeBackRestoresTheKeptLastGoodConfigAndIsImpossibleWithoutIt(t *testing.T) {
	s := upToDate(bundle)
	good := withDebug(s.Node.Active)

	s.History.Trial = nodeops.Trial{Goal: assess.Assess(*s).Goals[nodeops.KindConfig], LastGoodConfig: nodeops.Hash(good)}
	s.TakeBack = true // the rollout of the running config has failed

	if got := assess.Assess(*s); got.Work.Pending() || !strings.Contains(got.Irreversible, "Secret with its last good config is missing") {
		t.Errorf("without the kept config: work %q, irreversible %q", got.Work.Summary, got.Irreversible)
	}

	s.EarlierConfigs = keeping(good)

	if got := assess.Assess(*s); !got.Work.TakesBack() || got.InSync || !bytes.Equal(got.Config, good) {
		t.Errorf("with the kept config: work %+v, in sync %t", got.Work, got.InSync)
	}

	s.Node.Active = good
	s.Node.Persistent = good

	if got := assess.Assess(*s); !got.TakenBack || got.Work.GoesBack() {
		t.Errorf("afterwards: taken back %t, work %+v", got.TakenBack, got.Work)
	}
}

func keeping(configs ...[]byte) func() [][]byte { return func() [][]byte { return configs } }
