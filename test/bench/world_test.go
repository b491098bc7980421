// SPDX-License-Identifier: Apache-2.0

package main

import (
	"regexp"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/test/framework/scale"
	"github.com/maesh-dev/ichor/test/framework/tier"
)

// small are sizes that suffice to verify that each benchmark works, and to check its hardware-independent results.
var small = sizes{
	machines: 10, machineRounds: 1, steadyPeriod: time.Second, configs: 5, planMachines: 50, planRounds: 3, clusters: 2,
	lightNodes: 3, nodeRounds: 1, fullControlPlanes: 1,
	// Select three patches: one is accepted, one is rejected by the schema, and one by the webhook.
	hostileTries: 1, hostile: regexp.MustCompile(`^(128 large documents|10,000 keys|comprehensions)$`),
}

// The benchmarks of the bootstrap manager run one after the other in one management cluster. "hostile" must run last,
// because it leaves webhook configurations behind that no manager serves. In CI,
// TestTalosConfigBecomesReadyWithOneSecretAndOneStatusWrite and TestHostilePatchesAreValidatedInBoundedMemory check the
// same writes and patches.
func TestBootstrapManagerBenchmarksRunAtASmallSize(t *testing.T) {
	tier.OnlyLong(t)

	t.Parallel()

	world, err := scale.Start(t.Context(), scale.Options{Audit: true})
	NewWithT(t).Expect(err).NotTo(HaveOccurred())

	defer func() { NewWithT(t).Expect(world.Stop()).To(Succeed()) }()

	for _, part := range []struct {
		name    string
		measure func(*testing.T, *scale.World)
	}{{"machines", checkMachines}, {"memory", checkMemory}, {"hostile", checkHostile}} {
		if !t.Run(part.name, func(t *testing.T) { part.measure(t, world) }) {
			return
		}
	}
}

// checkMachines counts the manager's writes and uncached reads at the API server. Only make bench checks the duration and memory.
func checkMachines(t *testing.T, world *scale.World) {
	t.Helper()

	g := NewWithT(t)

	results, err := measureMachines(t.Context(), world, small)
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(named(results, "10 Machines: max writes per Machine").measured).To(Equal(2.0))
	g.Expect(named(results, "10 Machines: time").measured).To(BeNumerically(">", 0))
	g.Expect(named(results, "10 Machines: peak memory").measured).To(BeNumerically(">", 1))

	for _, each := range results {
		t.Logf("%s: %s (%s)", each.name, amount(each.measured, each.unit), each.note)

		if !strings.HasSuffix(each.name, ": time") && !strings.HasSuffix(each.name, ": peak memory") {
			g.Expect(each.regressed()).To(BeFalse(), "%s: %s (%s)", each.name, amount(each.measured, each.unit), each.note)
		}
	}
}

// checkMemory verifies that the memory measurement works. A few TalosConfigs are not enough to check the limit.
func checkMemory(t *testing.T, world *scale.World) {
	t.Helper()

	g := NewWithT(t)

	results, err := measureMemory(t.Context(), world, small)
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(results).To(HaveLen(5))

	for _, each := range results {
		g.Expect(each.regressed()).To(BeFalse(), "%s: %s", each.name, amount(each.measured, each.unit))
		g.Expect(each.measured).To(BeNumerically(">", 1))
	}
}

// checkHostile submits a few worst-case patches by each method. test/integration/admission submits all of them, and
// make bench checks the duration.
func checkHostile(t *testing.T, world *scale.World) {
	t.Helper()

	g := NewWithT(t)

	results, err := measureHostile(t.Context(), world, small)
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(named(results, "hostile patches: slowest response").measured).To(BeNumerically(">", 0))
	g.Expect(named(results, "hostile patches: manager's memory").note).To(ContainSubstring("HTTP status"))
}

// A few clusters come up, and the manager stays within its limit of goroutines per cluster. Durations and idle writes
// depend on the host's load, so only make bench checks them.
func TestClustersComeUpWithinTheGoroutineLimit(t *testing.T) {
	t.Parallel()

	g := NewWithT(t)

	few := small
	few.settling = time.Second

	results, err := measureClusters(t.Context(), few)
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(results).To(HaveLen(6))

	for _, each := range results {
		t.Logf("%s: %s (%s)", each.name, amount(each.measured, each.unit), each.note)
	}

	resident := named(results, "2 clusters of 3 nodes: resident")
	g.Expect(resident.measured).To(BeNumerically(">", 1))

	goroutines := named(results, "2 clusters of 3 nodes: goroutines per added cluster")
	g.Expect(goroutines.hasGoal).To(BeTrue())
	g.Expect(goroutines.regressed()).To(BeFalse(), "%s: %s (%s)", goroutines.name, amount(goroutines.measured, goroutines.unit), goroutines.note)
	g.Expect(named(results, "a new cluster: Available after its first Node").measured).To(BeNumerically(">", 0))
	g.Expect(named(results, "a new cluster: longest detection delay").measured).To(BeNumerically(">", 0))
}

// The "nodes" benchmark starts a few simulated nodes, both without Kubernetes and with real etcd and API servers. Only
// make bench checks the startup times. In CI, the tests of talossim start the same nodes.
func TestNodeBenchmarkStartsNodesOfEachFidelity(t *testing.T) {
	tier.OnlyLong(t)

	t.Parallel()

	g := NewWithT(t)

	results, err := measureNodes(t.Context(), small)
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(named(results, "3 light nodes: started").measured).To(BeNumerically(">", 0))
	g.Expect(named(results, "1 control-plane nodes and 2 workers at full fidelity: ready").measured).To(BeNumerically(">", 0))
}

// The rollout benchmark must run on four nodes and measure something for each of its results, so that it does not break
// unnoticed. In CI, TestQueuedWorkerGetsAFreeSlotUnlessAnythingElseHasChanged rolls out a patch to more workers than
// there are slots.
func TestRolloutBenchmarkRunsTheCanaryAndBothLoops(t *testing.T) {
	tier.OnlyLong(t)

	t.Parallel()

	g := NewWithT(t)

	results, err := measureRollouts(t.Context(), sizes{fleet: 4})
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(results).To(HaveEach(WithTransform(func(r result) float64 { return r.measured }, BeNumerically(">", 0))))
}

func TestDurationsOfPassingRunsAreParsedFromGoTestOutput(t *testing.T) {
	g := NewWithT(t)

	took, err := elapsed([]byte(`{"Action":"output","Test":"TestA","Output":"--- PASS: TestA (9.00s)\n"}
{"Action":"pass","Test":"TestA","Elapsed":1.5}
{"Action":"pass","Test":"TestB","Elapsed":3}
{"Action":"pass","Test":"TestA","Elapsed":2}
{"Action":"pass","Elapsed":9}
`), "TestA")
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(took).To(Equal([]time.Duration{1500 * time.Millisecond, 2 * time.Second}))

	_, err = elapsed([]byte(`{"Action":"skip","Test":"TestA"}`), "TestA")
	g.Expect(err).To(MatchError(ContainSubstring("TestA has not passed")))
}

func named(results []result, name string) result {
	for _, each := range results {
		if each.name == name {
			return each
		}
	}

	return result{}
}

// limited takes a name, the measured value, its unit, the goal and a note. The goal is also the limit, unless
// failsAbove sets a higher one. Only "writes" exceeds its limit, so it is the one failure. The printed columns are the
// value, the goal and the limit.
func TestBenchmarkFailsOnlyAboveItsLimit(t *testing.T) {
	g := NewWithT(t)

	var out strings.Builder

	failed, err := printResults(&out, []result{
		limited("writes", 4, units, 3, "a note"),
		limited("rollout", 3, times, 2, "").failsAbove(4),
		limited("time", 1.5, times, 1.5, ""),
		limited("reads", 0, units, 0, ""),
		informational("memory", 12.345, mega, ""),
	})
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(failed).To(Equal(1))
	g.Expect(strings.Fields(strings.Split(out.String(), "\n")[1])).To(Equal(strings.Fields("writes 4 3 3 REGRESSION a note")))
	g.Expect(strings.Fields(strings.Split(out.String(), "\n")[2])).To(Equal(strings.Fields("rollout 3.00x 2.00x 4.00x above goal")))
	g.Expect(out.String()).To(And(ContainSubstring("1.50x"), ContainSubstring("12.35MB")))
}
