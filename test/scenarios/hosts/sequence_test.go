// SPDX-License-Identifier: Apache-2.0

package hosts_test

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	talosclient "github.com/siderolabs/talos/pkg/machinery/client"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/site"
	"github.com/maesh-dev/ichor/test/framework/tier"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/longhornsim"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the seed of the first random sequence")
	seeds     = flag.Uint64("seeds", 0, "the number of random sequences (default 1, or 6 in the long tier)")
)

// The chance that a write of a manager is lost, that its reply is lost, and that the manager is killed at either moment.
const (
	dropChance = 0.03
	killChance = 0.002
)

// kubeletPull is how long a host needs for the kubelet's image, which a reset wipes. If the workload cluster is down,
// Cluster API may still delete a Node by name for 10 seconds after its Machine is gone. A faster host would lose its
// new Node.
const kubeletPull = 10 * time.Second

// Each sequence creates a cluster with init, and then mixes edits, node faults and manager restarts, while writes and
// their replies get lost. It must keep the invariants. Once the user has done what the plan advises, the cluster must
// converge and make no more writes.
//
// A seed fixes the layout and the events. It does not fix how goroutines interleave, so a failure may take a few runs to recur.
func TestRandomSequencesKeepTheInvariantsAndConverge(t *testing.T) {
	tier.OnlyLong(t) // CI has TestManagerKilledAtEachStepStillProvisionsAndReleasesHosts, and the random sequences of the stories.

	if !tier.Virtual {
		t.Skip("needs virtual time: run make test-one NAME=" + t.Name())
	}

	for seed := *firstSeed; seed < *firstSeed+cmp.Or(*seeds, tier.Pick[uint64](1, 6)); seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			s := newSequence(t, seed)
			s.Step("create the cluster", s.createCluster)

			for range 3 + s.IntN(4) {
				s.Step("a random event", pick(s, s.edit, s.edit, s.edit, s.breakNode, s.breakNode, s.restartManager))
				s.wait(pick(s, 0, 1, 2, 4, 8, 20))
			}

			s.Step("converge", s.converge)
			s.Step("stay converged", s.verify)
		})
	}
}

// sequence is one run. Its fields are what the user has asked for.
type sequence struct {
	*lab
	*rand.Rand

	managers []*scenario.Victim
	longhorn *scenario.Longhorn

	controlPlanes, workers int
	talos                  string

	// patches holds, by the name of each TalosConfigPatch, a text that it puts in every config.
	patches map[string]string

	// removals is how many Machines the user has deleted or scaled away, and how many hosts they have reset.
	removals int

	// longFaults holds the hosts that had a fault for longer than the release timeout.
	longFaults map[string]bool

	// resetByHand holds the retained hosts that the user has reset.
	resetByHand []string
}

func pick[T any](s *sequence, choices ...T) T { return choices[s.IntN(len(choices))] }

func newSequence(t *testing.T, seed uint64) *sequence {
	t.Helper()

	s := &sequence{lab: newLab(t, infrav1.FidelityInMemory), Rand: random(seed, 0), talos: site.BootTalos, patches: map[string]string{}}
	s.controlPlanes = pick(s, 1, 3)
	s.workers = 3
	s.longFaults = map[string]bool{}

	for i, provider := range s.Providers() {
		s.managers = append(s.managers, s.Intercept(provider, unreliable(random(seed, uint64(i+1))))) //nolint:gosec // It is positive.
	}

	return s
}

func random(seed, stream uint64) *rand.Rand {
	return rand.New(rand.NewPCG(seed, stream)) //nolint:gosec // The runs must be reproducible.
}

func unreliable(random *rand.Rand) func(scenario.Request) scenario.Fate {
	return func(request scenario.Request) scenario.Fate {
		switch chance := random.Float64(); {
		case !request.Writes():
			return scenario.Pass
		case chance < killChance:
			return scenario.Kill
		case chance < killChance+dropChance:
			return scenario.Drop
		default:
			return scenario.Pass
		}
	}
}

// revive restarts the managers that were killed.
func (s *sequence) revive() {
	for _, manager := range s.managers {
		if manager.Dead() {
			manager.Restart()
		}
	}
}

func (s *sequence) wait(seconds int) {
	for range seconds {
		s.revive()
		time.Sleep(time.Second) //nolint:forbidigo // The moment of the next event is part of the sequence.
	}
}

func (s *sequence) await(assert func(Gomega)) {
	s.T.Helper()
	s.Eventually(func(g Gomega) { s.revive(); assert(g) }).WithPolling(time.Second).WithTimeout(15 * time.Minute).Should(Succeed())
}

func (s *sequence) log(format string, args ...any) {
	s.T.Helper()
	s.T.Logf("%s %s", time.Now().Format(time.TimeOnly), fmt.Sprintf(format, args...))
}

func (s *sequence) ichor(args ...string) {
	s.T.Helper()

	output, _ := s.Ichor(args...)
	s.log("ichor %s: %s", strings.Join(args, " "), strings.TrimSpace(output))
}

func (s *sequence) createCluster() {
	flags := []string{"--control-plane", s.boot("cp", s.controlPlanes), "--worker", s.boot("worker", s.workers)}

	// Without an endpoint, the workers are reached through the apid of the only control-plane node.
	if s.controlPlanes > 1 {
		flags = append(flags, "--endpoint", s.endpoint)
	}

	withLonghorn := s.IntN(2) == 0
	s.log("%d control-plane nodes, Longhorn: %t", s.controlPlanes, withLonghorn)

	if withLonghorn {
		s.Create(builder.These{scenario.LonghornStorage()})
	}

	for _, node := range s.nodes {
		node.OnCall(func(_ context.Context, method string, _ any) {
			if method == "Reset" {
				node.DelayNextKubelet(kubeletPull)
			}
		})
	}

	s.Apply(s.Init(flags...))
	s.await(s.converged)

	tcp := s.ControlPlane()
	s.Patch(tcp, tcp.Name, func() {
		tcp.Spec.NodeOperations.AllowDowntime = new(s.controlPlanes == 1)
		tcp.Spec.NodeOperations.ReadyTimeoutSeconds = 60
	})

	if withLonghorn {
		s.longhorn = s.StartLonghorn(nil, firstWorker, secondWorker)
		s.T.Cleanup(func() { _ = s.longhorn.Stop() })
		s.Expect(s.longhorn.Create(s.Ctx, longhornsim.NewVolume("data").Size(256<<20, 64<<20).On(firstWorker, secondWorker))).To(Succeed())
	}
}

func (s *sequence) restartManager() {
	provider := s.IntN(len(s.managers))
	s.log("restart the manager of %s", s.Providers()[provider].Account)
	s.managers[provider].Restart()
}

// converged asserts that every node runs what the user has asked for, and that nothing is left to do.
func (s *sequence) converged(g Gomega) {
	plan := s.Summary(g)
	g.Expect(plan.Reason).To(Equal(controlplanev1.PlanUpToDateReason), plan.Message)
	g.Expect(plan.UpToDate).To(Equal(s.controlPlanes + s.workers))
	g.Expect(plan.Total).To(Equal(plan.UpToDate))
	g.Expect(s.Leases(g)).To(BeEmpty())

	for _, host := range s.Hosts() {
		g.Expect(host.Status.Phase).To(BeElementOf(provisioned, available), host.Name)

		if node := s.nodes[host.Name]; host.Status.Phase == provisioned {
			g.Expect(node.Version()).To(Equal(s.talos), host.Name)

			for patch, text := range s.patches {
				g.Expect(strings.Contains(string(node.ActiveConfig()), text)).To(BeTrue(), "%s lacks the patch %s", host.Name, patch)
			}
		}
	}
}

var insistCommand = regexp.MustCompile(`ichor (insist \w+)`)

// converge deletes the harmful patch, and then follows the advice of the plan until the cluster has converged.
func (s *sequence) converge() {
	s.deletePatch(harmfulPatch)
	s.wait(5) // so that the plan reflects it

	advice := 0

	s.await(func(g Gomega) {
		s.resetRetainedHosts()

		plan := s.Summary(g)

		if plan.Reason == controlplanev1.OperationFailedReason && !plan.TakingBack {
			s.log("the plan says: %s", plan.Message)

			if insist := insistCommand.FindStringSubmatch(plan.Message); insist != nil {
				s.ichor(strings.Fields(insist[1])...)
			} else {
				s.ichor("retry")
			}

			s.wait(10)

			advice++
			s.Expect(advice).To(BeNumerically("<", 8), "the advice does not help")
		}

		s.converged(g)
	})
}

// resetRetainedHosts follows the advice for a host that was down for longer than Ichor tries to reset it.
func (s *sequence) resetRetainedHosts() {
	for _, host := range s.Hosts() {
		if node := s.nodes[host.Name]; host.Status.Phase == retained && s.longFaults[host.Name] && node.Configured() {
			s.log("reset %s by hand", host.Name)
			s.Talosctl(node.Address(), func(talos *talosclient.Client) error {
				return talos.ResetGeneric(s.Ctx, &machineapi.ResetRequest{Reboot: true, SystemPartitionsToWipe: []*machineapi.ResetPartitionSpec{
					{Label: "STATE", Wipe: true}, {Label: "EPHEMERAL", Wipe: true},
				}})
			})

			s.removals++
			s.resetByHand = append(s.resetByHand, host.Name)
			s.wait(10)
		}
	}
}

// deleteLeftoverNodes follows the rest of that advice. A retained host that restarts registers its Node again, which no
// Machine owns.
func (s *sequence) deleteLeftoverNodes() {
	for _, host := range s.Hosts() {
		if host.Status.Phase == available && slices.Contains(s.resetByHand, host.Name) {
			node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: host.Name}}
			s.Expect(client.IgnoreNotFound(s.Workload().Delete(s.Ctx, node))).To(Succeed())
		}
	}
}

func (s *sequence) verify() {
	for _, manager := range s.managers {
		manager.Release()
	}

	s.managers = nil
	s.converge()
	s.Settled(s.controlPlanes)
	s.UpToDate(s.controlPlanes + s.workers)
	s.deleteLeftoverNodes()
	s.Steady()

	nodes := &corev1.NodeList{}
	s.Expect(s.Workload().List(s.Ctx, nodes)).To(Succeed())
	s.Expect(nodes.Items).To(HaveLen(s.controlPlanes + s.workers))
	s.Expect(nodes.Items).To(HaveEach(HaveField("Spec.Unschedulable", false)))

	resets := 0
	for _, node := range s.nodes {
		resets += node.CallCount("Reset")
	}

	s.Expect(resets).To(BeNumerically("<=", s.removals), "hosts that were reset")

	if s.longhorn != nil {
		s.Expect(s.longhorn.Violations()).To(BeEmpty())
		s.Eventually(s.volumeCopies).Should(Equal(2))
	}
}

func (s *sequence) volumeCopies() int {
	state, err := s.longhorn.State(s.Ctx)
	s.Expect(err).NotTo(HaveOccurred())

	return len(state.UsableCopies("data"))
}
