// SPDX-License-Identifier: Apache-2.0

package report

import (
	"math"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Two nodes wait for the same long reason, which is also the plan's summary, and two are queued. At a width of 80, the
// text must wrap, print the long reason once, and group the nodes that share a message. Without a width limit it keeps
// all columns and whole lines.
func TestPlanStatesEachBlockerOnceWithinTheTerminalsWidth(t *testing.T) {
	g := NewWithT(t)
	plan := &analysis.ClusterPlan{Cluster: "demo", Namespace: "default"}
	volume := "claim default/postgres " + strings.Repeat("has too few healthy replicas; ", 10)

	for i, message := range []string{volume, volume, "queued", "queued"} {
		name := "demo-workers-abcde-fghi" + string(rune('a'+i))
		plan.Nodes = append(plan.Nodes, schedule.Row{
			Machine: name, Node: name, Operation: nodeops.KindUpgrade, Blocker: nodeops.Blocker{Message: message},
			Current: nodeops.System{Version: "v1.14.0", Schematic: "613e1592"}, Target: nodeops.System{Version: "v1.14.1", Schematic: "613e1592"},
		})
	}

	plan.Message = plan.Nodes[0].Sentence()
	text := planText(plan, 80, strings.Clone)

	for line := range strings.SplitSeq(text, "\n") {
		g.Expect(len(line)).To(BeNumerically("<=", 80), line)
	}

	g.Expect(strings.Count(text, "default/postgres")).To(Equal(1))
	g.Expect(text).To(MatchRegexp(`fghia +v1.14.0 +v1.14.1 +Upgrade`))
	g.Expect(text).To(ContainSubstring("fghib: the same as above\ndemo-workers-abcde-fghic, demo-workers-abcde-fghid: queued\n"))
	g.Expect(planText(plan, math.MaxInt, strings.Clone)).To(And(ContainSubstring("NODE"), ContainSubstring(volume)), "a pipe gets whole lines")
}

// A plan names the leader election Lease (leader) of the manager that wrote it. It is stale if that Lease is missing,
// released or not renewed. The output must then warn that no manager runs, instead of claiming that a change is being
// watched.
func TestPlanSaysWhenNoManagerRunsAndOtherwiseShowsTheWatch(t *testing.T) {
	for name, test := range map[string]struct {
		leader, holder string
		renewedAgo     time.Duration
		stale          bool
	}{
		"it runs":               {leader: "system/leader", holder: "pod"},
		"it elects no leader":   {},
		"it has crashed":        {leader: "system/leader", holder: "pod", renewedAgo: 2 * time.Minute, stale: true},
		"it was scaled to zero": {leader: "system/leader", stale: true},
		"it was uninstalled":    {leader: "gone/leader", stale: true},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			lease := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: "system", Name: "leader"}}
			lease.Spec = coordinationv1.LeaseSpec{HolderIdentity: &test.holder, RenewTime: &metav1.MicroTime{Time: time.Now().Add(-test.renewedAgo)}}

			stale, err := analysis.Staleness(t.Context(), fake.NewClientBuilder().WithObjects(lease).Build(), test.leader, time.Now())
			g.Expect(err).NotTo(HaveOccurred())

			plan := &analysis.ClusterPlan{Stale: stale}
			plan.WatchedUntil = time.Now().Add(time.Hour)
			text := planText(plan, math.MaxInt, strings.Clone)

			g.Expect(strings.Contains(text, "were up to date\nNo manager has looked at this cluster")).To(Equal(test.stale), name)
			g.Expect(strings.Contains(text, "Watching the last config change until")).To(Equal(!test.stale), name)
		})
	}
}

// A suggested command must stay ready to paste. Although it crosses column 80 here, it is not wrapped, and it gets the
// binary's name and the flags that the caller adds.
func TestPlanPrintsACommandOnOneLineWithItsOwnFlags(t *testing.T) {
	inFleet := func(message string) string { return prose.WithFlags(message, "--namespace", "fleet") }
	plan := &analysis.ClusterPlan{}
	plan.Message = strings.Repeat("word ", 12) + "run 'clusterctl ichor retry worker'"

	NewWithT(t).Expect(planText(plan, 80, inFleet)).To(ContainSubstring("'clusterctl-ichor retry worker --namespace fleet'"))
}

// The node operations and the control plane both wait for a maintenance window. The control plane's message (own) must
// appear exactly once, whether it differs from the operations' message or repeats it.
func TestPlanShowsAWaitingReplacementBesideNodesThatWaitToo(t *testing.T) {
	const nodes, replacement = "Machine worker: maintenance window saturday is closed", "Waiting to replace Machine cp"

	for _, own := range []string{nodes, replacement} {
		t.Run(own, func(t *testing.T) {
			plan := &analysis.ClusterPlan{ControlPlane: nodeops.Blocker{Reason: controlplanev1.OutsideWindowReason, Message: own}}
			plan.Reason = controlplanev1.OutsideWindowReason
			plan.Message = nodes

			NewWithT(t).Expect(strings.Count(planText(plan, math.MaxInt, strings.Clone), own)).To(Equal(1), own)
		})
	}
}
