// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"cmp"
	"flag"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/installation"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	play "github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/stage"
	"github.com/maesh-dev/ichor/test/framework/tier"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

var seeds = flag.Uint64("seeds", 0, "number of control planes to create under random faults (default 3, or 10 in the long tier)")

// faultPeriod is how long faults are injected, unless etcd is bootstrapped sooner.
const faultPeriod = time.Minute

// Each run creates a control plane under random faults: the manager is killed before and after writes, a second manager
// overtakes it, nodes are unreachable or lose power during Bootstrap, a user deletes a Machine, and everything is
// restored elsewhere without status. Etcd is bootstrapped at most once. In the end the control plane is up, or the
// Machine chosen for the bootstrap is gone and the plan asks the user.
func TestEtcdIsBootstrappedOnceUnderRandomFaults(t *testing.T) {
	there := secondStage(t)
	questions := uint64(0)

	for seed := uint64(1); seed <= cmp.Or(*seeds, tier.Pick[uint64](3, 10)); seed++ {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
			replicas := int32(1)
			if seed%10 == 0 {
				replicas = 3
			}

			f := &bootstrapFaults{s: newScenario(t), rng: rand.New(rand.NewPCG(seed, 11)), target: there}
			f.s.Watch.Pause(invariants.Quorum)
			f.s.Watch.Pause(invariants.Disturbances)
			f.run(clusterOf(infrav1.FidelityInMemory, replicas))

			if f.s.asksOrComesUp(replicas) {
				questions++
			}
		})
	}

	NewWithT(t).Expect(questions).To(BeNumerically("<=", max(*seeds, 10)/5), "runs that end with a question to the user")
}

// asksOrComesUp waits until the control plane is up, or reports that the plan asks the user because the bootstrap
// Machine is gone.
func (s *scenario) asksOrComesUp(replicas int32) (asks bool) {
	s.t.Helper()

	s.Eventually(func() bool {
		plan := s.ControlPlane().Status.Plan
		asks = plan.Reason == controlplanev1.PlanBootstrapMachineGoneReason && time.Since(plan.Since.Time) > time.Minute

		return asks || s.isUp(replicas)
	}).WithTimeout(5 * waitTimeout).Should(BeTrue())

	if !asks {
		s.Expect(s.ControlPlaneMachines()).To(HaveLen(int(replicas)))
		s.recorded()
		s.countBootstraps()

		return false
	}

	chosen := s.bootstrapRecord().Machine
	s.Expect(names(s.ControlPlaneMachines())).NotTo(ContainElement(chosen))
	s.Plans(controlplanev1.PlanBootstrapMachineGoneReason, chosen, "accept etcd-lost-")
	s.Expect(s.Bootstraps()).To(BeNumerically("<=", 1))

	return true
}

func (s *scenario) bootstrapRecord() controlplane.BootstrapRecord {
	value, set := s.ControlPlane().Annotations[controlplanev1.BootstrapAnnotation]

	return controlplane.ParseBootstrapMark(value, set).Record
}

// bootstrapFaults injects random faults while a request of the manager, or its reply, is held.
type bootstrapFaults struct {
	// s is the scenario in the management cluster that currently manages the control plane.
	s   *scenario
	rng *rand.Rand

	// target is the management cluster to restore into. It is nil after the restore.
	target *stage.Stage
	saved  backup
}

func (f *bootstrapFaults) run(cluster builder.Builder) {
	held := make(chan play.Request)
	fates := make(chan play.Fate)
	manager := f.s.Intercept(installation.ControlPlane, func(request play.Request) play.Fate {
		select {
		case held <- request:
			return <-fates
		default:
			return play.Pass
		}
	})

	if f.rng.IntN(2) == 0 {
		stop, err := f.s.StartSecondManager(f.s.Ctx, installation.ControlPlane)
		f.s.Expect(err).NotTo(HaveOccurred())

		defer func() { f.s.Expect(stop()).To(Succeed()) }()
	}

	defer manager.Release()

	f.s.Create(cluster)

	for end := time.Now().Add(faultPeriod); time.Now().Before(end) && !f.s.bootstrapRecord().Done; {
		select {
		case request := <-held:
			func() {
				fate := play.Pass
				defer func() { fates <- fate }() // also if the test fails

				fate = f.inject(request)
			}()
		case <-time.After(time.Second):
			if manager.Dead() {
				manager.Restart()
			}
		}
	}

	for _, machine := range f.s.Stage.Machines(f.s.Key(play.Cluster)) {
		machine.Node.SetFaults(talossim.Faults{})
		_ = machine.Node.PowerOn(f.s.Ctx) // fails for a deleted Machine
	}
}

// inject injects a random fault, or none.
func (f *bootstrapFaults) inject(request play.Request) play.Fate {
	switch f.rng.IntN(30) {
	case 0, 1:
		f.s.t.Logf("kill the manager at %s %s, answered: %t", request.Method, request.Resource, request.Answered())

		return play.Kill
	case 2, 3, 4, 5:
		f.disturbNode()
	case 6, 7:
		time.Sleep(3 * time.Second) //nolint:forbidigo // The manager's view becomes stale, and a second manager overtakes it.
	case 8:
		f.saved = f.s.backUp()
	case 9:
		f.restoreElsewhere()
	case 10:
		f.deleteMachine()
	}

	return play.Pass
}

func (f *bootstrapFaults) disturbNode() {
	machines := f.s.Stage.Machines(f.s.Key(play.Cluster))
	if len(machines) == 0 {
		return
	}

	node := machines[f.rng.IntN(len(machines))].Node
	faults := node.Faults()

	switch f.rng.IntN(6) {
	case 0:
		node.CrashBefore("Bootstrap")
	case 1:
		node.CrashAfter("Bootstrap")
	case 2:
		faults.TimeUnsynced = !faults.TimeUnsynced
	default:
		faults.Unreachable = !faults.Unreachable
	}

	node.SetFaults(faults)
}

// restoreElsewhere restores the current objects, or an earlier backup with the same machines. The old manager finishes
// its reconcile.
func (f *bootstrapFaults) restoreElsewhere() {
	deleting := slices.ContainsFunc(f.s.ControlPlaneMachines(), func(m clusterv1.Machine) bool { return !m.DeletionTimestamp.IsZero() })
	if f.target == nil || deleting || f.rng.IntN(3) > 0 {
		return
	}

	objects := f.s.backUp()
	machines := objects.providerIDs()

	// Without its provider ID, a restored SimMachine boots a second machine, and nothing knows of the first.
	if slices.Contains(machines, "") {
		return
	}

	if len(machines) > 0 && slices.Equal(f.saved.providerIDs(), machines) {
		objects = f.saved
	}

	f.s.t.Logf("restore the machines %v elsewhere", machines)
	f.s.restore(f.target, objects)
	f.s = f.s.at(f.target)
	f.target = nil
}

func (f *bootstrapFaults) deleteMachine() {
	machines := f.s.ControlPlaneMachines()
	if len(machines) == 0 || f.rng.IntN(4) > 0 {
		return
	}

	machine := &machines[f.rng.IntN(len(machines))]
	f.s.t.Logf("delete Machine %s", machine.Name)
	f.s.Expect(client.IgnoreNotFound(f.s.Client.Delete(f.s.Ctx, machine))).To(Succeed())
}
