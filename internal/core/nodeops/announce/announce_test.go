// SPDX-License-Identifier: Apache-2.0

package announce_test

import (
	"strings"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/announce"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/nodeops/upgradepath"
)

// planOf returns a plan with a row for each REASON or REASON/OPERATION. The first row supplies the plan's reason.
func planOf(rows ...string) *schedule.Plan {
	plan := &schedule.Plan{}

	for _, row := range rows {
		reason, operation, _ := strings.Cut(row, "/")
		plan.Nodes = append(plan.Nodes, schedule.Row{Operation: nodeops.Kind(operation), Blocker: nodeops.Blocker{Reason: reason}})

		if operation == "Delete" {
			plan.Nodes[len(plan.Nodes)-1].Description = "delete the Machine"
		}
	}

	plan.Reason = plan.Nodes[0].Reason

	return plan
}

func TestEachRolloutIsAnnouncedOnce(t *testing.T) {
	const blocked = announce.NeedsUser + " "

	type step struct {
		plan *schedule.Plan
		want string
	}

	var (
		done    = planOf("UpToDate")
		running = planOf("OperationRunning/Upgrade")
		failed  = planOf("OperationFailed/Upgrade")
		locked  = planOf("MachineLocked/Upgrade")
		unknown = planOf("NodesUnknown")
	)

	betweenHops := planOf("UpToDate")
	betweenHops.Path.Hops = []upgradepath.Hop{{Talos: "v1.14.9"}}

	staged := planOf("WaitingForStage")
	staged.Stage.Idle = true

	for name, steps := range map[string][]step{
		"two rollouts": {{running, announce.Started}, {running, ""}, {done, announce.Ended}, {done, ""}, {running, announce.Started}},
		"waits":        {{running, announce.Started}, {planOf("EtcdUnsafe/Upgrade"), ""}, {unknown, ""}, {betweenHops, ""}, {done, announce.Ended}},
		"two failures": {
			{running, announce.Started}, {failed, blocked + "OperationFailed"}, {unknown, ""}, {failed, ""}, {running, ""}, {failed, blocked + "OperationFailed"},
		},
		"stuck, then failed": {{running, announce.Started}, {planOf("OperationStuck/Upgrade"), blocked + "OperationStuck"}, {failed, ""}},
		"lock beside other work": {
			{locked, announce.Started + ", " + blocked + "MachineLocked"},
			{planOf("OperationRunning/Upgrade", "MachineLocked/Upgrade"), ""},
			{locked, ""},
			{planOf("OperationFailed/Upgrade", "MachineLocked/Upgrade"), blocked + "OperationFailed"},
		},
		"windows": {
			{planOf("PlanOnly/Upgrade"), ""}, {planOf("OutsideWindow/Upgrade"), ""}, {running, announce.Started}, {planOf("OutsideWindow/Upgrade"), ""}, {running, ""},
		},
		"an own change while another waits": {{staged, ""}, {running, announce.Started}, {staged, announce.Ended}},
		"no rollout":                        {{unknown, ""}, {planOf("VolumeLost"), ""}, {planOf("OperationRunning/Maintenance"), ""}, {planOf("MachineDeleting/Delete"), ""}, {done, ""}},
		"replacement": {
			{planOf("AwaitingRollout"), ""}, {planOf("MachineDeleting/Delete", "AwaitingRollout"), announce.Started}, {planOf("AwaitingRollout"), ""}, {done, announce.Ended},
		},
		"Machines that stay outdated": {{planOf("OperationRunning/Config", "AwaitingRollout"), announce.Started}, {planOf("AwaitingRollout"), announce.Ended}},
	} {
		t.Run(name, func(t *testing.T) {
			var rollout announce.Rollout

			for i, step := range steps {
				next, notices := rollout.Next(step.plan)
				rollout = next

				var got []string
				for _, notice := range notices {
					got = append(got, strings.TrimSpace(notice.Event+" "+notice.Reason))
				}

				NewWithT(t).Expect(strings.Join(got, ", ")).To(Equal(step.want), "step %d", i)
			}
		})
	}
}
