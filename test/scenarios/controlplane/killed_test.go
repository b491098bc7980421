// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/test/framework/installation"
	play "github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/tier"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// strides is both the number of test runs and the interval between kills. Each run kills the manager at every fifth API
// request with the same verb and resource, from a different offset, so together the runs cover every request. If all
// requests shared one counter, the manager might be killed at the same request forever. CI has the first run, and
// TestRandomInterleavingsKeepQuorumAndConverge.
const strides = 5

// sweeps is how many runs wait for leftover objects to be cleaned up. The first run kills the manager just before it
// creates the first object of each kind, and the second run just after it creates the second.
const sweeps = 2

// A control plane grows to three machines while its manager is killed repeatedly, before a step or before its response
// arrives. Sometimes the next manager finds a node unreachable for a while. A step is a write to the management cluster
// or the last read before Bootstrap. The final state is normal, and etcd was bootstrapped once.
func TestControlPlaneComesUpDespiteKilledManagers(t *testing.T) {
	tier.Select(t)

	// The test is not parallel, because other scenarios need the manager that it kills.
	killed := map[string]int{}
	early := 0

	for run := range tier.Pick(1, strides) {
		t.Run(fmt.Sprintf("from the %d. step of a kind on", run+1), func(t *testing.T) {
			s := newScenario(t)

			k := &killer{run: run, counts: map[string]int{}, doomed: map[string]bool{}, killed: killed}
			manager := s.Intercept(installation.ControlPlane, k.judge)

			s.Create(clusterOf(infrav1.FidelityFull, 3))

			o := &outages{s: s, spared: spared}

			for begin := time.Now(); !s.isUp(3); {
				if manager.Dead() {
					begins := o.begin()

					manager.Restart()

					// A killed manager may take longer to stop than an outage lasts, so time the outage from the next manager's start.
					if begins {
						o.since = time.Now()
					}
				}

				time.Sleep(100 * time.Millisecond) //nolint:forbidigo // The pace of the loop.

				if time.Since(o.since) > outage {
					o.end()
				}

				s.Expect(time.Since(begin)).To(BeNumerically("<", 3*waitTimeout), "plan: %+v", s.ControlPlane().Status.Plan)
				s.Expect(s.Bootstraps()).To(BeNumerically("<=", 1))
			}

			o.end()
			manager.Release()
			s.settled(3)
			s.recorded()
			s.Eventually(s.ControlPlaneMachines).Should(HaveEach(HaveField("Annotations",
				And(HaveKey(controlplanev1.EtcdMembersAnnotation), HaveKey(controlplanev1.PreTerminateHookAnnotation)))))

			// Leftovers of an interrupted Machine creation are deleted after two minutes. Waiting for that in two runs is
			// enough. CI has TestObjectsOfAMachineThatWasNeverCreatedAreDeletedAfterADelay.
			if run < sweeps && tier.Long {
				s.tidy(3)
			}

			s.Expect(o.count).To(BeNumerically(">", 0), "how often a node was unreachable")

			early += o.early
			s.DeleteCluster()
		})
	}

	if t.Failed() {
		return
	}

	g := NewWithT(t)

	// The first run always kills the manager at its first read before Bootstrap, when a node exists to make unreachable.
	// In other runs, an outage before Bootstrap depends on timing.
	g.Expect(early).To(BeNumerically(">", 0), "how often a node was unreachable before etcd was bootstrapped")

	for _, step := range []string{
		"get taloscontrolplanes", "patch machines", "patch machines/status", "patch secrets", "patch simmachines", "patch taloscontrolplanes",
		"patch taloscontrolplanes/status", "patch talosconfigs", "post secrets",
	} {
		g.Expect(slices.Collect(maps.Keys(killed))).To(ContainElement(HavePrefix(step+",")), "where it was killed")
	}

	for _, step := range slices.Sorted(maps.Keys(killed)) {
		t.Logf("%3d %s", killed[step], step)
	}
}

// outage is how long a node stays unreachable: long enough for the restarted manager to probe it several times. Only
// some restarts get an outage, because each outage causes more writes and thus more kills.
const (
	outage = 5 * time.Second
	spared = 4
)

// outages makes nodes unreachable during a run, and counts how often it did.
type outages struct {
	s *scenario

	// spared counts the managers killed since the last node outage. back ends the current outage by making the node
	// reachable again. since is when the manager that sees the current outage started.
	spared int
	back   func()
	since  time.Time

	// count is the number of outages, and early the number that began before etcd was bootstrapped.
	count, early int
}

// begin makes one machine's Talos API unreachable while the next manager starts, and reports whether it did. It picks a
// different machine each time, and skips some managers and those that start before any machine exists.
func (o *outages) begin() bool {
	if o.back != nil {
		return false
	}

	if o.spared++; o.spared < spared {
		return false
	}

	var nodes []*talossim.Node

	for _, m := range o.s.Farm.Machines(o.s.Key("c")) {
		if m.Node.On() {
			nodes = append(nodes, m.Node)
		}
	}

	if len(nodes) == 0 {
		return false
	}

	if o.s.Bootstraps() == 0 {
		o.early++
	}

	node := nodes[o.count%len(nodes)]
	node.SetFaults(talossim.Faults{Unreachable: true})

	o.back = func() { node.SetFaults(talossim.Faults{}) }
	o.spared = 0
	o.count++

	return true
}

// end makes the unreachable node reachable again, if there is one.
func (o *outages) end() {
	if o.back != nil {
		o.back()
	}

	o.back = nil
}

// isUp reports whether the control plane's status shows that it has come up.
func (s *scenario) isUp(replicas int32) bool {
	tcp := s.ControlPlane()
	up := tcp.Status.AvailableReplicas

	return tcp.Status.Plan.Reason == controlplanev1.PlanUpToDateReason && up != nil && *up == replicas
}

// tidy waits until the leftovers of interrupted Machine creations are gone.
func (s *scenario) tidy(replicas int) {
	s.t.Helper()

	s.Eventually(func(g Gomega) {
		for _, list := range []client.ObjectList{&bootstrapv1.TalosConfigList{}, &infrav1.SimMachineList{}} {
			g.Expect(s.Client.List(s.Ctx, list, client.InNamespace(s.Namespace))).To(Succeed())
			g.Expect(list).To(HaveField("Items", HaveLen(replicas)))
		}
	}).Should(Succeed())
}

// recorded waits until the control plane and the secrets bundle both record that etcd was bootstrapped.
func (s *scenario) recorded() {
	s.t.Helper()

	s.Eventually(func(g Gomega) {
		bundle := &corev1.Secret{}
		g.Expect(s.Client.Get(s.Ctx, s.Key(secrets.BundleName("c")), bundle)).To(Succeed())

		for _, object := range []client.Object{bundle, s.ControlPlane()} {
			value, set := object.GetAnnotations()[controlplanev1.BootstrapAnnotation]
			g.Expect(controlplane.ParseBootstrapMark(value, set).Record.Done).To(BeTrue(), "%T: %s", object, value)
		}
	}).Should(Succeed())
}

// killer chooses the requests at which the manager dies.
type killer struct {
	// run is the index of the test run. counts holds the number of requests by verb and resource, across manager restarts.
	run    int
	counts map[string]int

	// doomed holds the kinds of request at whose next reply the manager dies.
	doomed map[string]bool

	// killed counts how often the manager was killed at each kind of request.
	killed map[string]int
}

func (k *killer) judge(request play.Request) play.Fate {
	// The manager reads a single TalosControlPlane only right before Bootstrap.
	if !request.Writes() && request.Resource != "taloscontrolplanes" {
		return play.Pass
	}

	step := strings.ToLower(request.Method) + " " + request.Resource

	if !request.Answered() {
		before := k.counts[step]
		if k.counts[step]++; before%strides != k.run {
			return play.Pass
		}

		if waitsForReply := (before/strides+k.run)%2 == 1; waitsForReply {
			k.doomed[step] = true

			return play.Pass
		}
	} else if !k.doomed[step] {
		return play.Pass
	}

	delete(k.doomed, step)
	k.killed[fmt.Sprintf("%s, done: %t", step, request.Answered())]++

	return play.Kill
}
