// SPDX-License-Identifier: Apache-2.0

package longhornapi_test

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/safety"
	"github.com/maesh-dev/ichor/internal/core/reasons"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
	"github.com/maesh-dev/ichor/test/framework/tier"
	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
)

var (
	seeds   = flag.Uint64("seeds", tier.Pick[uint64](6, 300), "the number of random rollouts")
	oneSeed = flag.Uint64("seed", 0, "run only this rollout")
)

const (
	// drainTimeout is the default of a node operation, and waitTimeout what counts as forever.
	drainTimeout = 30 * time.Minute
	waitTimeout  = 2 * time.Hour
)

// In a random simulated Longhorn cluster, every node is upgraded and then replaced, following Ichor's real storage
// decisions. The methods upgrade and replace fail the test if stopping a node harms a volume, or if a step stays
// blocked without naming a command that resolves it. awaitRedundancy requires the volumes to regain their replicas.
func TestRolloutWithLonghornFinishesOrNamesTheCommandThatItNeeds(t *testing.T) {
	t.Parallel()

	for seed := max(*oneSeed, 1); seed <= cmp.Or(*oneSeed, *seeds); seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()

			r := newRollout(t, rand.New(rand.NewPCG(seed, 0)))

			for _, node := range r.nodes() {
				r.upgrade(node)
			}

			r.awaitRedundancy()

			for _, node := range r.nodes() {
				r.replace(node)
			}

			r.awaitRedundancy()
		})
	}
}

type rollout struct {
	*cluster

	policy storage.Policy
	state  *longhorn.State

	// recovering is true while the evacuation reconciler would plan a recovery.
	recovering bool
}

func newRollout(t *testing.T, random *rand.Rand) *rollout {
	r := &rollout{cluster: newCluster(t, random), policy: storage.PolicyOf(nil)}
	r.policy.Reboot.SingleReplica = pick(random, bootstrapv1.SingleReplicaBlock, bootstrapv1.SingleReplicaAllowStopped)

	if len(r.KubeNodes) > 3 && random.IntN(3) == 0 {
		r.policy.Reboot.Strategy = bootstrapv1.StorageStrategyEvict
	}

	r.logf("reboot strategy %s, single replica %s", r.policy.Reboot.Strategy, r.policy.Reboot.SingleReplica)
	r.run(3)

	return r
}

// run lets ticks pass, and checks that every volume with several replicas stays readable.
func (r *rollout) run(ticks int) {
	for range ticks {
		r.advance()
		r.state = r.read()

		if r.recovering {
			recovery := r.state.PlanRecovery()
			r.recover(recovery, func() bool { return true })
			r.recovering = recovery.Pending
		}

		r.Expect(r.Inconsistent()).To(BeEmpty())

		for _, volume := range r.Unusable() {
			r.Expect(r.Volumes[volume].Spec.NumberOfReplicas).To(Equal(1), "%s has no readable copy: %s", volume, r.describe())
		}
	}
}

// await runs until nothing is left to wait for.
func (r *rollout) await(timeout time.Duration, waitsFor func() string) {
	r.t.Helper()

	for deadline := r.Now.Add(timeout); ; {
		r.run(1)

		message := waitsFor()
		if message == "" {
			return
		}

		if r.Now.After(deadline) {
			r.t.Fatalf("%s still waiting after %s: %s%s", r.Now.Format(time.TimeOnly), timeout, message, r.describe())
		}
	}
}

// report acts as the user, if the reason asks for that.
func (r *rollout) report(reason, message string) string {
	r.recovering = true

	if reasons.Of(reason).Class == reasons.NeedsUser {
		r.logf("%s: %s", reason, message)
		r.Expect(r.KubeNodes).NotTo(ContainElement(HaveField("Spec.Unschedulable", true)), "a node stays cordoned while the user must act")
		r.follow(message)
	}

	return message
}

func (r *rollout) setEviction(node string, scheduling, eviction bool) {
	if n := r.Nodes[node]; n != nil {
		n.Spec.AllowScheduling = scheduling
		n.Spec.EvictionRequested = eviction
	}
}

func (r *rollout) cordon(node string) {
	r.logf("cordon %s", node)
	r.KubeNodes[node].Spec.Unschedulable = true
	r.drained = node
}

func (r *rollout) upgrade(node string) {
	r.busyUntil = r.Now.Add(busyPeriod)
	request := storage.Request{Node: node, Policy: r.policy}
	disruption := func() safety.Disruption {
		facts := nodeopstest.Facts()
		nodeopstest.SetLonghorn(&facts, r.state)

		return safety.Disruption{Facts: facts, Work: &nodeops.Work{Impact: nodeops.ImpactReboot}, Request: request}
	}

	r.await(waitTimeout, func() string {
		if blocker := disruption().Check(); blocker.Blocks() {
			r.setEviction(node, true, false)

			return r.report(blocker.Reason, blocker.Message)
		}

		if verdict := r.state.Evacuation(request); disruption().Evicts() && !verdict.OK() {
			r.setEviction(node, false, true)

			return verdict.Message()
		}

		return ""
	})

	baseline := r.state.Baseline(node)
	r.cordon(node)
	request.Drained = true

	r.await(drainTimeout, func() string {
		if blocker := disruption().Check(); blocker.Blocks() {
			return blocker.Message
		}

		if !disruption().SkipsInstanceManagers() && !r.evictInstanceManagers(node) {
			return "the drain waits for an instance manager of node " + node
		}

		return ""
	})

	r.expectHarmlessStop(node)
	r.setReady(node, corev1.ConditionUnknown)
	r.run(2 + r.random.IntN(6))

	r.logf("%s is back", node)
	r.setReady(node, corev1.ConditionTrue)
	r.KubeNodes[node].Status.NodeInfo.BootID += "+"
	r.run(1)

	r.KubeNodes[node].Spec.Unschedulable = false
	r.drained = ""
	r.setEviction(node, true, false)

	r.await(waitTimeout, func() string {
		r.recovering = true

		if verdict := r.state.Healed(node, baseline); !verdict.OK() {
			return verdict.Message()
		}

		return ""
	})
}

// expectHarmlessStop requires that no V2 replica on the node purges snapshots, and that no user has a volume attached to it.
func (r *rollout) expectHarmlessStop(node string) {
	for _, replica := range r.Replicas {
		stops := replica.Spec.NodeID == node && replica.Spec.DataEngine == lh.DataEngineV2 && replica.Status.CurrentState == lh.InstanceRunning
		r.Expect(stops && r.Runs(replica.Spec.VolumeName, model.Purge)).To(BeFalse(), "%s stops while %s purges snapshots", node, replica.Name)
	}

	for name, attachment := range r.VolumeAttachments {
		for _, ticket := range attachment.Spec.AttachmentTickets {
			inUse := ticket.Type == lh.AttacherAPI && r.Volumes[name].Status.CurrentNodeID == node
			r.Expect(inUse).To(BeFalse(), "%s stops while %s is attached to it in the UI", node, name)
		}
	}
}

// replace deletes a node's Machine. The new one joins before that, or afterwards, possibly under the same name.
func (r *rollout) replace(node string) {
	r.busyUntil = r.Now.Add(busyPeriod)
	deletion := storage.Deletion{Machine: node, Request: storage.Request{Node: node, Policy: r.policy}}
	way := pick(r.random, "surge", "delete first", "reinstall", "dead")

	if way == "dead" && r.hasLastCopy(node) {
		way = "surge"
	}

	r.logf("replace %s: %s", node, way)

	switch way {
	case "surge":
		r.join(r.unique("node"))
	case "dead":
		r.setReady(node, corev1.ConditionUnknown)
	default:
		deletion.Request.Policy.Delete.Strategy = bootstrapv1.StorageStrategyWaitHealthy
	}

	r.delete(deletion)

	switch way {
	case "surge":
	case "delete first":
		r.join(r.unique("node"))
	default:
		r.join(pick(r.random, node, node, r.unique("node")))
	}
}

func (r *rollout) hasLastCopy(node string) bool {
	return slices.ContainsFunc(byName(r.Volumes), func(v *lh.Volume) bool {
		return !r.Used(v.Name) || slices.Equal(r.UsableCopies(v.Name), []string{node})
	})
}

// delete acts as the evacuation reconciler and Cluster API's Machine controller.
func (r *rollout) delete(deletion storage.Deletion) {
	node := deletion.Machine
	entries := map[string]storage.LeaseEntry{}
	skipsPods := false

	waitsFor := func(goal storage.DeletionAction) string {
		decision := r.state.Cluster().PlanDeletions([]storage.Deletion{deletion}, entries)[0]
		skipsPods = skipsPods || decision.SkipInstanceManagers

		if decision.Acquire {
			entries[node] = storage.LeaseEntry{Node: node, Evacuating: true}
		}

		switch decision.Action {
		case storage.ActionEvict:
			r.setEviction(node, false, true)
		case storage.ActionYield:
			r.setEviction(node, true, false)
			delete(entries, node)
		case goal:
			r.setEviction(node, false, r.Nodes[node].Spec.EvictionRequested)

			return ""
		default:
		}

		return r.report(decision.Reason, decision.Message)
	}

	r.await(waitTimeout, func() string { return waitsFor(storage.ActionAllowDrain) })
	r.cordon(node)

	deletion.Request.Drained = true

	r.await(drainTimeout, func() string {
		if message := waitsFor(storage.ActionAllowDrain); !skipsPods && !r.evictInstanceManagers(node) {
			return "the drain waits for an instance manager of node " + node + ". " + message
		}

		return ""
	})

	deletion.Terminating = true

	r.await(drainTimeout, func() string { return waitsFor(storage.ActionAllowTermination) })

	if r.Alive(node) {
		r.expectHarmlessStop(node)
	}

	r.setReady(node, corev1.ConditionUnknown)
	r.run(1)
	delete(r.KubeNodes, node)

	r.drained = ""
	r.recovering = true
	r.run(1 + r.random.IntN(4))
}

// join adds a Node, on which longhorn-manager starts a little later. A Longhorn node of that name is restored as
// RestoreReplaced does.
func (r *rollout) join(node string) {
	r.logf("%s joins", node)
	r.addNode(node)

	if previous := r.Nodes[node]; previous != nil {
		var uuids []string
		for _, disk := range byName(previous.Status.DiskStatus) {
			uuids = append(uuids, disk.DiskUUID)
		}

		previous.Annotations = map[string]string{longhorn.PreviousDisksAnnotation: strings.Join(uuids, ",")}
		r.setEviction(node, true, false)
	}

	r.Reality.Faults.NoISCSI[node] = true
	r.recovering = true
	r.run(2)
	delete(r.Reality.Faults.NoISCSI, node)
}

// awaitRedundancy exempts the volumes for which the user has turned rebuilds off.
func (r *rollout) awaitRedundancy() {
	r.await(waitTimeout, func() string {
		for _, v := range byName(r.Volumes) {
			optsOut := v.Spec.OfflineRebuilding == lh.Disabled || r.Settings[model.SettingConcurrentRebuildPerNode] == "0"
			degraded := r.Used(v.Name) && len(r.UsableCopies(v.Name)) < v.Spec.NumberOfReplicas

			if degraded && !optsOut {
				return "volume " + v.Name + " is degraded"
			}

			if v.Annotations[longhorn.RebuildAnnotation] != "" {
				return "volume " + v.Name + " keeps Ichor's annotation"
			}
		}

		return ""
	})
}
