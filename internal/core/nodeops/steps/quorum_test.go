// SPDX-License-Identifier: Apache-2.0

package steps_test

import (
	"testing"
	"time"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
)

func quorumLost(o *steps.Operation) { o.Verdict.QuorumLost = true }

// quorumReturns makes one decision without the quorum, which is back ten seconds later.
func quorumReturns(o *steps.Operation) {
	quorumLost(o)
	o.State = steps.Next(*o).State
	o.Verdict.QuorumLost = false
	o.Now = o.Now.Add(10 * time.Second)
}

func TestChecksOfAConfigChangeWaitForALostQuorum(t *testing.T) {
	for _, step := range []nodeops.Step{nodeops.StepTry, nodeops.StepVerify} {
		overdue := all(unreachable, pastDeadline, quorumLost)

		transitions{"it keeps waiting in " + string(step): {from: step, given: overdue, to: step}}.check(t, changeAt)
	}
}

func TestChecksOfAnUpgradeWaitForALostQuorum(t *testing.T) {
	const verify = nodeops.StepVerify

	stuck := func(o *steps.Operation) { o.State.Record.Stuck = true }
	member := all(newImageNeverReady, ownAndPeerEtcd(up, down, down))
	newEtcdData := func(o *steps.Operation) {
		o.Node.NotReady = "booting"
		o.Etcd = steps.EtcdVersions{Server: "3.7.1", Storage: "3.7.0"}
	}

	tests := transitions{
		"a worker is not rolled back":  {from: verify, given: all(newImageNeverReady, quorumLost), to: verify, message: "lost its quorum"},
		"nor is a stuck one":           {from: verify, given: all(newImageNeverReady, stuck, quorumLost), to: verify, stuck: true},
		"it has time to recover":       {from: verify, given: all(newImageNeverReady, quorumReturns), to: verify},
		"it fails if it stays unready": {from: verify, given: all(newImageNeverReady, quorumReturns, pastDeadline), to: nodeops.StepRollback, calls: steps.Rollback{}, failed: true},
		"a member does not get stuck":  {from: verify, given: all(member, quorumLost), to: verify},
		"a member has time to recover": {from: verify, given: all(member, quorumReturns), to: verify},
		"a member's data is kept safe": {from: verify, given: all(member, newEtcdData, quorumLost), to: verify, calls: steps.DropFallback{}},
	}

	for _, step := range []nodeops.Step{nodeops.StepHeal, nodeops.StepCanaryAfter, nodeops.StepWorkloads} {
		given := all(upgraded, pastDeadline, deletionWaits, quorumLost)

		transitions{"it waits in " + string(step): {from: step, given: given, to: step, message: "lost its quorum"}}.check(t, upgradeAt)
	}

	tests.check(t, upgradeAt)
}
