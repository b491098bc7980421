// SPDX-License-Identifier: Apache-2.0

package realtalos_test

import (
	"slices"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/test/framework/site"
	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/sim/factorysim"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/longhornsim"
	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const controlPlaneNode = "c-cp-1"

// The Longhorn steps of the real-machine suite must also pass on five simulated machines with a simulated Longhorn, so
// that a broken step is found without hardware. Each step has its own assertions. Only the long tier runs all steps;
// otherwise the test runs those in inCI.
func TestLonghornStepsPassOnTheSimulator(t *testing.T) {
	if *hostsFlag != "" {
		t.Skip("the managers run with the timing for real machines")
	}

	r := &run{Site: site.New(t, suite), toTalos: "v1.14.1", timeout: 5 * time.Minute, simulated: true, observation: 3 * time.Second}
	r.vip = r.Simulate(infrav1.FidelityFull)
	r.longhornInit = []string{"--image-factory", factorysim.Start(t, storage.Extensions()...).URL}

	simulated := &simulatedLonghorn{run: r, whole: t, machines: map[string]*talossim.Node{}}
	r.storage = simulated

	for _, name := range []string{controlPlaneNode, firstWorker, secondWorker, thirdWorker, spareWorker} {
		simulated.machines[name] = r.Boot(talossim.NodeOptions{Name: name})
		r.addresses = append(r.addresses, simulated.machines[name].Address())
	}

	// CI has the other steps in the tests of internal/core/storage, the stories of reboots and the suite evacuation.
	inCI := []string{createStep, "longhorn-reinstall", "longhorn-managers-down", "longhorn-no-space"}

	r.all(slices.DeleteFunc(slices.Clone(longhornSteps), func(s step) bool { return !tier.Long && !slices.Contains(inCI, s.name) }))
}

// simulatedLonghorn stores no data. The simulator records instead whenever a volume has no readable copy.
type simulatedLonghorn struct {
	*run

	// whole outlasts the steps.
	whole *testing.T

	sim      *longhornsim.Sim
	machines map[string]*talossim.Node
}

func (l *simulatedLonghorn) install() {
	options := longhornsim.Options{
		Config: l.WorkloadConfig(), Machines: l.World(), Settings: map[string]string{model.SettingCreateDefaultDiskLabeled: "true"},
		Pace: model.Pace{RebuildBytes: 1 << 30, EnginePoll: 2 * time.Second, EvictionStart: time.Second},
	}

	// The endpoint of a cluster that has just started can still drop connections.
	l.Eventually(func() (err error) {
		l.sim, err = longhornsim.Start(l.Ctx, options)

		return err
	}).Should(Succeed())
	l.whole.Cleanup(func() { NewWithT(l.whole).Expect(l.sim.Stop()).To(Succeed()) })
}

func (l *simulatedLonghorn) setManagersRunning(running bool) {
	l.Expect(l.sim.SetFaults(l.Ctx, func(f *model.Faults) {
		for name := range l.machines {
			f.ManagerMissing[name] = !running
		}
	})).To(Succeed())
}

func (l *simulatedLonghorn) powerOff(host string) {
	l.machines[host].PowerOff()
	l.Expect(l.sim.SetReady(l.Ctx, host, corev1.ConditionUnknown)).To(Succeed())
}

func (l *simulatedLonghorn) startWriting(claim string, replicas int) {
	volume := longhornsim.NewVolume(claim).Size(256<<20, 64<<20).Wants(replicas).Claim(metav1.NamespaceDefault, claim)
	l.Expect(l.sim.Create(l.Ctx, volume)).To(Succeed())
	l.attach(claim)
}

func (l *simulatedLonghorn) attach(claim string) {
	l.setTicket(claim, `{"id":"writer","type":"`+lh.AttacherAPI+`","nodeID":"`+controlPlaneNode+`"}`)
	l.Eventually(l.volumeOf).WithArguments(claim).Should(And(
		HaveField("Status.CurrentNodeID", controlPlaneNode), HaveField("Status.Robustness", BeElementOf(lh.RobustnessHealthy, lh.RobustnessDegraded))))
}

func (l *simulatedLonghorn) stopWriting(claim string) {
	l.setTicket(claim, "null")
	l.Eventually(l.volumeOf).WithArguments(claim).Should(HaveField("Status.State", lh.VolumeDetached))
}

func (l *simulatedLonghorn) setTicket(claim, ticket string) {
	attachment := &lh.VolumeAttachment{ObjectMeta: metav1.ObjectMeta{Namespace: l.sim.Namespace(), Name: claim}}
	patch := client.RawPatch(types.MergePatchType, []byte(`{"spec":{"attachmentTickets":{"writer":`+ticket+`}}}`))

	l.Expect(l.longhorn().Patch(l.Ctx, attachment, patch)).To(Succeed())
}

func (l *simulatedLonghorn) verify(claim string) {
	l.attach(claim)
	l.Expect(l.sim.Violations()).NotTo(ContainElement(Not(ContainSubstring("volume " + singleClaim + " has no"))))
}
