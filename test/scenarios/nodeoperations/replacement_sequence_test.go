// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/consents"
	"github.com/maesh-dev/ichor/test/framework/consenttest"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/tier"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// Each sequence mixes what makes Cluster API and the control plane replace Machines with what holds that. One worker and
// one control-plane node have a local volume. A seed fixes the events, but not how goroutines interleave.
func TestRandomReplacementsLoseNoVolumeAndConverge(t *testing.T) {
	// CI has TestWorkersAreDeletedOnlyIfThatCanFinishAndTheWindowIsOpen, the other tests of replacement_test.go,
	// and TestLocalVolumesWarnAndThenHoldDeletionsUntilTheirLossIsAccepted.
	tier.OnlyLong(t)

	if !tier.Virtual {
		t.Skip("needs virtual time: run make test-one NAME=" + t.Name())
	}

	for seed := *firstSeed; seed < *firstSeed+cmp.Or(*seeds, tier.Pick[uint64](1, 12)); seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			r := newReplacements(t, seed)
			events := []func(){
				r.toggleRack, r.toggleRack, r.scale, r.toggleWindow, r.toggleSnapshots, r.upgrade,
				r.killWorker, r.killControlPlaneNode, r.outage, r.restorePower,
			}

			for range 8 {
				r.Step("a random event", events[r.IntN(len(events))])
				r.keepsVolumesFor(time.Duration(5+r.IntN(80)) * time.Second)
			}

			r.Step("the faults end", r.endFaults)
			r.Step("the cluster converges", r.converge)
		})
	}
}

type replacements struct {
	*cluster
	*rand.Rand

	// withVolume names the Machines whose volume the user has not given up.
	withVolume []string

	// off names the Machines that are switched off.
	off []string

	bucket   controlplanev1.EtcdSnapshotSpec
	rack     string
	replicas int
}

func newReplacements(t *testing.T, seed uint64) *replacements {
	t.Helper()

	r := &replacements{cluster: parallel(t, shape{controlPlanes: 3}), Rand: rand.New(rand.NewPCG(seed, 0)), replicas: 3} //nolint:gosec // Reproducible.
	r.withVolume = []string{r.deploy(3)[r.IntN(3)], r.controlPlanes[r.IntN(3)]}
	r.bucket = r.refusingBucket()
	r.checkHealth(2)

	for i, machine := range r.withVolume {
		r.putLocalVolume(fmt.Sprint("data-", i), machine)
	}

	return r
}

func (r *replacements) log(format string, args ...any) {
	r.t.Logf("%s %s", time.Now().Format(time.TimeOnly), fmt.Sprintf(format, args...))
}

// volumesAreKept asserts that each volume's machine exists, and that no worker with one is being deleted.
func (r *replacements) volumesAreKept(g Gomega) {
	for _, name := range r.withVolume {
		g.Expect(r.SimMachine(g, name).DeletionTimestamp).To(BeNil(), name)

		if !slices.Contains(r.controlPlanes, name) {
			g.Expect(r.undeleted()).To(ContainElement(name))
		}
	}
}

func (r *replacements) keepsVolumesFor(duration time.Duration) {
	r.Consistently(r.volumesAreKept).WithTimeout(duration).WithPolling(2 * time.Second).Should(Succeed())
}

func (r *replacements) toggleRack() {
	r.rack = map[string]string{"": "a"}[r.rack]
	r.log("move the workers to rack %q", r.rack)
	r.moveToRack(r.rack)
}

func (r *replacements) scale() {
	r.replicas = 2 + r.IntN(3)
	r.log("scale the workers to %d", r.replicas)
	r.scaleDeployment(int32(r.replicas)) //nolint:gosec // It is small.
}

func (r *replacements) editControlPlane(change func(*controlplanev1.TalosControlPlaneSpec)) {
	tcp := &controlplanev1.TalosControlPlane{}
	r.Patch(tcp, "cp", func() { change(&tcp.Spec) })
	r.log("Kubernetes %s, %d closed windows, snapshots %q", tcp.Spec.Version, len(tcp.Spec.NodeOperations.Windows), tcp.Spec.NodeOperations.EtcdSnapshot.Mode)
}

func (r *replacements) toggleWindow() {
	r.editControlPlane(func(spec *controlplanev1.TalosControlPlaneSpec) {
		spec.NodeOperations.Windows = map[int][]controlplanev1.MaintenanceWindow{0: leapDay}[len(spec.NodeOperations.Windows)]
	})
}

func (r *replacements) toggleSnapshots() {
	r.editControlPlane(func(spec *controlplanev1.TalosControlPlaneSpec) {
		if spec.NodeOperations.EtcdSnapshot.Mode == "" {
			spec.NodeOperations.EtcdSnapshot = r.bucket
		} else {
			spec.NodeOperations.EtcdSnapshot = controlplanev1.EtcdSnapshotSpec{}
		}
	})
}

func (r *replacements) upgrade() {
	r.editControlPlane(func(spec *controlplanev1.TalosControlPlaneSpec) { spec.Version = nextKubernetes })
}

// switchOff cuts the power without waiting, because Cluster API may be about to delete the machine.
func (r *replacements) switchOff(names ...string) {
	r.log("switch off %v", names)
	r.off = append(r.off, names...)

	for _, name := range names {
		r.setPower(name, infrav1.PowerOff)
	}
}

func (r *replacements) setPower(name string, power infrav1.Power) {
	machine := &infrav1.SimMachine{}
	machine.Namespace = r.Namespace
	machine.Name = name

	patch := client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"spec":{"power":%q}}`, power))
	r.Expect(client.IgnoreNotFound(r.Client.Patch(r.Ctx, machine, patch))).To(Succeed())
}

func (r *replacements) killWorker() {
	if serving := r.servingWorkers(); len(serving) > 0 {
		r.switchOff(serving[r.IntN(len(serving))])
	}
}

func (r *replacements) outage() { r.switchOff(r.servingWorkers()...) }

// killControlPlaneNode leaves etcd its quorum, so it does nothing unless three members are healthy.
func (r *replacements) killControlPlaneNode() {
	healthy := slices.DeleteFunc(r.ControlPlaneMachines(), func(m clusterv1.Machine) bool {
		return slices.Contains(r.off, m.Name) || !m.DeletionTimestamp.IsZero() || !conditions.IsTrue(&m, controlplanev1.MachineEtcdMemberHealthyCondition)
	})

	if len(healthy) == 3 {
		r.switchOff(healthy[r.IntN(3)].Name)
	}
}

func (r *replacements) restorePower() {
	r.log("switch on %v", r.off)

	for _, name := range r.off {
		r.setPower(name, infrav1.PowerOn)
	}

	r.off = nil
}

// endFaults requires three healthy etcd members, before the user has consented to anything.
func (r *replacements) endFaults() {
	r.restorePower()
	r.editControlPlane(func(spec *controlplanev1.TalosControlPlaneSpec) {
		spec.NodeOperations.Windows = nil
		spec.NodeOperations.EtcdSnapshot = controlplanev1.EtcdSnapshotSpec{}
	})

	r.await(func(g Gomega) {
		members := slices.DeleteFunc(r.ControlPlaneMachines(), func(m clusterv1.Machine) bool {
			return !conditions.IsTrue(&m, controlplanev1.MachineEtcdMemberHealthyCondition)
		})
		g.Expect(len(members)).To(BeNumerically(">=", 3))
		g.Expect(r.VotersOf(g, members[0])).To(BeNumerically(">=", 3))
	})
}

func (r *replacements) await(assert func(Gomega)) {
	r.Eventually(func(g Gomega) {
		r.volumesAreKept(r.WithT)
		assert(g)
	}).WithPolling(3*time.Second).WithTimeout(25*time.Minute).MustPassRepeatedly(3).Should(Succeed(), func() string { return r.run("plan") })
}

// converge runs each command that the control plane's status names, until nothing is left to do.
func (r *replacements) converge() {
	r.await(func(g Gomega) {
		tcp := r.ControlPlane()

		for _, message := range []string{tcp.Status.Plan.Message, conditions.GetMessage(tcp, controlplanev1.NodeOperationsCondition)} {
			if offer, found := consents.Find(consenttest.ID(message), []string{message}, r.withVolume); found {
				r.log("accept %s", offer.Entry.ID)
				r.withVolume = slices.DeleteFunc(r.withVolume, func(name string) bool { return name == offer.Machine })
				r.Accept(message)
			}
		}

		g.Expect(tcp.Status.Plan.Reason).To(Equal(controlplanev1.PlanUpToDateReason))
		g.Expect(r.servingWorkers()).To(HaveLen(r.replicas))

		machines := scenario.List(r, &clusterv1.MachineList{}).Items
		g.Expect(machines).To(HaveLen(3 + r.replicas))

		for i := range machines {
			g.Expect(conditions.IsTrue(&machines[i], clusterv1.MachineUpToDateCondition)).To(BeTrue(), machines[i].Name)
		}
	})
}
