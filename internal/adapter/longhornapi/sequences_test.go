// SPDX-License-Identifier: Apache-2.0

package longhornapi_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/test/sim/longhornsim"
	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
)

const diskPath = "/var/lib/longhorn"

// world is the Longhorn simulator with the delays of a real Longhorn, and without an API server.
type world struct {
	*WithT
	*model.State
}

func newWorld(t *testing.T, nodes []string, volumes ...*longhornsim.VolumeBuilder) world {
	w := world{WithT: NewWithT(t)}

	var err error

	w.State, err = longhornsim.Offline(nodes, volumes...)
	w.Expect(err).NotTo(HaveOccurred())
	w.Reality.Pace.Attach = 5 * time.Second
	w.Reality.Pace.EnginePoll = 5 * time.Second
	w.Reality.Pace.EvictionStart = 20 * time.Second

	return w
}

func (w world) wait(d time.Duration) {
	w.Expect(w.Settle()).To(BeTrue())
	w.Now = w.Now.Add(d)
	w.Expect(w.Settle()).To(BeTrue())
}

func (w world) read() *longhorn.State { return liveState(w, w.State) }

func (w world) planDeletion(node string, strategy bootstrapv1.StorageStrategy, entries map[string]storage.LeaseEntry) storage.DeletionDecision {
	request := storage.Request{Node: node, Policy: storage.PolicyOf(nil)}
	request.Policy.Delete.Strategy = strategy

	return w.read().Cluster().PlanDeletions([]storage.Deletion{{Machine: node, Request: request}}, entries)[0]
}

func (w world) setManagersMissing(missing bool) {
	for node := range w.KubeNodes {
		w.Reality.Faults.ManagerMissing[node] = missing
	}
}

// A volume has replicas on nodes a and b, so a may be deleted at first. Then b crashes while Longhorn's managers are
// down, and the volume's status stays healthy although a has the only usable copy. The deletion of a must wait for as
// long as that status may be stale.
func TestOnlyCurrentCopyIsKeptWhileTheManagersAreDown(t *testing.T) {
	w := newWorld(t, []string{"a", "b", "c"}, longhornsim.NewVolume("data").On("a", "b").AttachedTo("a"))
	action := func() storage.DeletionAction {
		return w.planDeletion("a", bootstrapv1.StorageStrategyWaitHealthy, nil).Action
	}

	w.Expect(action()).To(Equal(storage.ActionAllowDrain))

	w.setManagersMissing(true)
	w.Reality.Crash("b", lh.DataEngineV1)
	w.wait(time.Minute)
	w.Expect(w.UsableCopies("data")).To(ConsistOf("a"))
	w.Expect(w.Volumes["data"].Status.Robustness).To(Equal(lh.RobustnessHealthy))
	w.Expect(action()).To(Equal(storage.ActionWait))

	w.KubeNodes["a"].Status.Conditions[0].Status = corev1.ConditionUnknown
	w.wait(time.Minute)
	w.Expect(action()).To(Equal(storage.ActionWait), "the node is unreachable")

	w.setManagersMissing(false)
	w.wait(time.Minute)
	w.Expect(action()).To(Equal(storage.ActionWait), "the managers are back, but the engine's status stays frozen")
}

// While Longhorn moves the replicas of detached volumes off node a, the decision must stay ActionEvict at every second.
// The first other decision must allow the drain, with no replica remaining on the node.
func TestEvictionOfDetachedVolumesIsNeverCanceled(t *testing.T) {
	w := newWorld(t, []string{"a", "b", "c", "d"},
		longhornsim.NewVolume("one").On("a"), longhornsim.NewVolume("three").On("a", "b", "c"), longhornsim.NewVolume("new").On("a", "b").NeverUsed())
	w.Nodes["a"].Spec.AllowScheduling = false
	w.Nodes["a"].Spec.EvictionRequested = true

	var decision storage.DeletionDecision

	for range 300 {
		w.wait(time.Second)

		decision = w.planDeletion("a", bootstrapv1.StorageStrategyEvict, map[string]storage.LeaseEntry{"a": {Node: "a", Evacuating: true}})
		if decision.Action != storage.ActionEvict {
			break
		}
	}

	w.Expect(decision).To(HaveField("Action", storage.ActionAllowDrain), decision.Message)
	w.Expect(w.Replicas).NotTo(ContainElement(HaveField("Spec.NodeID", "a")))
}

// recover applies a recovery as longhorn.Recover does. Each write happens only if succeeds returns true.
func (w world) recover(recovery longhorn.Recovery, succeeds func() bool) {
	complete := true
	write := func(change func()) {
		if succeeds() {
			change()
		} else {
			complete = false
		}
	}
	setRebuilding := func(volumes []longhorn.Volume, value string, annotations map[string]string) {
		for _, volume := range volumes {
			write(func() {
				w.Volumes[volume.Name].Spec.OfflineRebuilding = value
				w.Volumes[volume.Name].Annotations = annotations
			})
		}
	}

	setRebuilding(recovery.Rebuild, "enabled", map[string]string{longhorn.RebuildAnnotation: "true"})
	setRebuilding(recovery.Rebuilt, lh.Ignored, nil)

	for _, replica := range recovery.Replicas {
		if volume := w.Replicas[replica.Name].Spec.VolumeName; w.Used(volume) {
			w.Expect(w.UsableCopies(volume)).NotTo(BeEmpty(), "replica %s is its volume's last", replica.Name)
		}

		write(func() { delete(w.Replicas, replica.Name) })
	}

	for _, disk := range recovery.Disks {
		write(func() {
			status := w.Nodes[disk.Node].Status.DiskStatus[disk.Disk]
			status.DiskUUID = ""
			w.Nodes[disk.Node].Status.DiskStatus[disk.Disk] = status
		})
	}

	for node, uuids := range recovery.PreviousDisks {
		if complete {
			write(func() { w.Nodes[node].Annotations[longhorn.PreviousDisksAnnotation] = uuids })
		}
	}
}

// Node a crashes, and for three of four seeds loses its disk. For the first 15 rounds, Longhorn's managers and recovery
// steps fail at random. Recovery must keep the single replica of the volume "only" until that volume is deleted, and
// finally restore three replicas of every other volume.
func TestRandomRecoveriesKeepLastReplicasAndRestoreAllOthers(t *testing.T) {
	for seed := range uint64(15) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			nodes := []string{"a", "b", "c"}
			w := newWorld(t, nodes, longhornsim.NewVolume("busy").On(nodes...).AttachedTo("b"), longhornsim.NewVolume("idle").On(nodes...),
				longhornsim.NewVolume("new").On(nodes...).NeverUsed(), longhornsim.NewVolume("only").On("a"))

			for _, disk := range w.Nodes["a"].Status.DiskStatus {
				w.Nodes["a"].Annotations = map[string]string{longhorn.PreviousDisksAnnotation: disk.DiskUUID}
			}

			w.Reality.Crash("a", lh.DataEngineV1)

			if seed%4 > 0 {
				w.Reality.Wipe("a", diskPath)
			}

			for round := range 60 {
				troubled := round < 15

				if round == 25 {
					w.Expect(w.Replicas).To(ContainElement(HaveField("Spec.VolumeName", "only")))
					delete(w.Volumes, "only")
				}

				for _, node := range nodes {
					w.Reality.Faults.ManagerDown[node] = troubled && random.IntN(4) == 0
				}

				w.wait(time.Duration(random.IntN(30)) * time.Second)
				w.recover(w.read().PlanRecovery(), func() bool { return !troubled || random.IntN(2) == 0 })
			}

			w.Expect(w.read().PlanRecovery().Empty()).To(BeTrue())

			for _, name := range []string{"busy", "idle", "new"} {
				w.Expect(w.Volumes[name].Spec.OfflineRebuilding).To(Equal(lh.Ignored), name)
				w.Expect(w.read().Overview().Volumes).To(ContainElement(And(HaveField("Name", name), HaveField("Replicas", HaveLen(3)))))
			}

			w.Expect(w.UsableCopies("busy")).To(HaveLen(3))
			w.Expect(w.UsableCopies("idle")).To(HaveLen(3))
		})
	}
}
