// SPDX-License-Identifier: Apache-2.0

package steps_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
)

// After etcd has converted its data, Ichor drops Talos' fallback to the previous image. Here that call fails for 66
// minutes. A denied call is made only once, and a temporary failure is retried with a backoff. In both cases, the
// message warns that Talos will go back after 70 minutes.
func TestFallbackThatRemainsIsReportedAndRetriedOnlyIfThatCanHelp(t *testing.T) {
	for name, test := range map[string]struct {
		result steps.Result
		calls  OmegaMatcher
	}{
		"denied":            {result: steps.Result{Error: "denied the call"}, calls: Equal(1)},
		"the install fails": {result: steps.Result{Error: "failed to pull", Rejected: true, Temporary: true}, calls: BeNumerically("~", 10, 5)},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			calls := 0
			o := upgradeAt(nodeops.StepVerify, upgraded, downtimeAllowed, ownAndPeerEtcd(up), func(o *steps.Operation) {
				o.Node.NotReady = "Talos is in stage booting"
				o.Timing.RetryDelay = 5 * time.Minute
				o.Etcd = steps.EtcdVersions{Server: "3.7.1", Storage: "3.7.0"}
				o.EtcdWrites = etcd.Written
			})

			for minute := range 66 {
				o.Now = now.Add(time.Duration(minute) * time.Minute)

				if d := steps.Next(*o); d.Action == (steps.DropFallback{}) {
					calls++
					o.State = steps.After(*o, d, test.result)
				} else {
					o.State = d.State
				}
			}

			g.Expect(calls).To(test.calls, name)
			g.Expect(o.State.Record.Message).To(MatchRegexp("70 minutes.*Only if the node is back on Talos v1.*'talosctl rollback --nodes 192.0.2.1'.*"+test.result.Error), name)
		})
	}
}

// An upgraded node with etcd 3.7 is slow to boot. Talos' fallback to the previous image is dropped (true) only if the
// data is already in the 3.7 format, which the old etcd cannot read.
func TestPreviousImageIsKeptWhileEtcdHasNotConvertedItsData(t *testing.T) {
	for storage, drops := range map[string]bool{"3.6.0": false, "3.7.0": true} {
		t.Run(storage, func(t *testing.T) {
			o := upgradeAt(nodeops.StepVerify, upgraded, downtimeAllowed, ownAndPeerEtcd(up), func(o *steps.Operation) {
				o.Node.NotReady = "Talos is in stage booting"
				o.Now = now.Add(10 * time.Minute)
				o.Etcd = steps.EtcdVersions{Server: "3.7.1", Storage: storage}
				o.EtcdPeers = make([]steps.EtcdVersions, 2)
			})

			NewWithT(t).Expect(steps.Next(*o).Action == steps.DropFallback{}).To(Equal(drops))
		})
	}
}
