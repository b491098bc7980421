// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/rollout"
	"github.com/maesh-dev/ichor/internal/secrets"
	"github.com/maesh-dev/ichor/test/framework/tier"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// strides is both the number of test runs and the interval between kills. Each run kills the manager at every fifth API request with the
// same verb and resource, from a different offset, so together the runs cover every request. If all requests shared one counter, the
// manager might be killed at the same request forever.
const strides = 5

// sweeps is how many runs wait for leftover objects to be cleaned up. The first run kills the manager just before it creates the first
// object of each kind, and the second run just after it creates the second.
const sweeps = 2

// A control plane grows to three machines while its manager is killed repeatedly, before a step or before its response arrives. Sometimes
// the next manager finds a node unreachable for a while. A step is a write to the management cluster or the last read before Bootstrap. The
// final state is normal, and etcd was bootstrapped once. The manager runs in-process, so killing it means blocking its requests and then
// stopping it.
func TestControlPlaneComesUpDespiteKilledManagers(t *testing.T) {
	tier.OnlyLong(t)

	// The test is not parallel, because other scenarios need the manager that it kills.
	killed, early := map[string]int{}, 0

	for run := range strides {
		t.Run(fmt.Sprintf("from the %d. step of a kind on", run+1), func(t *testing.T) {
			s := newScenario(t)

			s.Expect(s.StopControlPlane()).To(Succeed())

			// Whatever happens, leave a running manager for the next scenario.
			t.Cleanup(func() {
				NewWithT(t).Expect(s.StopControlPlane()).To(Succeed())
				NewWithT(t).Expect(s.StartControlPlane(context.Background(), nil)).To(Succeed())
			})

			k := &killer{run: run, counts: map[string]int{}, killed: killed}
			s.Expect(s.StartControlPlane(s.ctx, k.revive())).To(Succeed())
			s.Create(clusterOf(infrav1.FidelityFull, 3))

			o := &outages{s: s, spared: spared}

			for begin := time.Now(); !s.isUp(3); {
				select {
				case <-k.dead:
					begins := o.begin()

					s.restart(k)

					// A killed manager may take longer to stop than an outage lasts, so time the outage from the next manager's start.
					if begins {
						o.since = time.Now()
					}
				case <-time.After(250 * time.Millisecond):
				}

				if time.Since(o.since) > outage {
					o.end()
				}

				s.Expect(time.Since(begin)).To(BeNumerically("<", 3*waitTimeout), "plan: %+v", s.controlPlane().Status.Plan)
				s.Expect(s.Bootstraps()).To(BeNumerically("<=", 1))
			}

			o.end()
			k.pardon()

			select {
			case <-k.dead: // killed at its last step
				s.restart(k)
			default:
			}

			s.settled(3)
			s.recorded()

			// Leftovers of an interrupted Machine creation are deleted after two minutes. Waiting for that in two runs is enough.
			if run < sweeps {
				s.tidy(3)
			}

			t.Logf("killed %d times, %d outages, %d of them before etcd was bootstrapped", k.times, o.count, o.early)
			s.Expect(o.count).To(BeNumerically(">", 0), "how often a node was unreachable")

			early += o.early
			s.deleteCluster()
		})
	}

	if t.Failed() {
		return
	}

	g := NewWithT(t)

	// The first run always kills the manager at its first read before Bootstrap, when a node exists to make unreachable. In other runs, an
	// outage before Bootstrap depends on timing.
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

// outage is how long a node stays unreachable: long enough for the restarted manager to probe it several times. Only some restarts get an
// outage, because each outage causes more writes and thus more kills.
const (
	outage = 5 * time.Second
	spared = 4
)

// outages makes nodes unreachable during a run, and counts how often it did.
type outages struct {
	s *scenario

	// spared counts the managers killed since the last node outage. back ends the current outage by making the node reachable again. since
	// is when the manager that sees the current outage started.
	spared int
	back   func()
	since  time.Time

	// count is the number of outages, and early the number that began before etcd was bootstrapped.
	count, early int
}

// begin makes one machine's Talos API unreachable while the next manager starts, and reports whether it did. It picks a different machine
// each time, and skips some managers and those that start before any machine exists.
func (o *outages) begin() bool {
	if o.back != nil {
		return false
	}

	if o.spared++; o.spared < spared {
		return false
	}

	var nodes []*talossim.Node

	for _, m := range o.s.Farm.Machines(o.s.key("c")) {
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

// restart replaces a killed manager, ignoring its exit error.
func (s *scenario) restart(k *killer) {
	s.t.Helper()

	if err := s.StopControlPlane(); err != nil {
		s.t.Logf("the manager that was killed: %v", err)
	}

	s.Expect(s.StartControlPlane(s.ctx, k.revive())).To(Succeed())
}

// isUp reports whether the control plane's status shows that it has come up.
func (s *scenario) isUp(replicas int32) bool {
	tcp := s.controlPlane()
	up := tcp.Status.AvailableReplicas

	return tcp.Status.Plan.Reason == controlplanev1.PlanUpToDateReason && up != nil && *up == replicas
}

// tidy waits until the leftovers of interrupted Machine creations are gone and all Machines have their pre-terminate hook.
func (s *scenario) tidy(replicas int) {
	s.t.Helper()

	s.Eventually(func(g Gomega) {
		for _, list := range []client.ObjectList{&bootstrapv1.TalosConfigList{}, &infrav1.SimMachineList{}} {
			g.Expect(s.Client.List(s.ctx, list, client.InNamespace(s.namespace))).To(Succeed())
			g.Expect(list).To(HaveField("Items", HaveLen(replicas)))
		}

		for _, machine := range s.machineList() {
			g.Expect(machine.Annotations).To(HaveKey(controlplanev1.EtcdMembersAnnotation))
			g.Expect(machine.Annotations).To(HaveKey(controlplanev1.PreTerminateHookAnnotation))
		}
	}).Should(Succeed())
}

// recorded waits until the control plane and the secrets bundle both record that etcd was bootstrapped.
func (s *scenario) recorded() {
	s.t.Helper()

	s.Eventually(func(g Gomega) {
		bundle := &corev1.Secret{}
		g.Expect(s.Client.Get(s.ctx, s.key(secrets.BundleName("c")), bundle)).To(Succeed())

		for _, object := range []client.Object{bundle, s.controlPlane()} {
			value, set := object.GetAnnotations()[controlplanev1.BootstrapAnnotation]
			g.Expect(rollout.ParseBootstrapMark(value, set).Record.Done).To(BeTrue(), "%T: %s", object, value)
		}
	}).Should(Succeed())
}

// killer simulates killing the control-plane manager by intercepting its requests to the API server.
type killer struct {
	mu sync.Mutex

	// run is the index of the test run. counts holds the number of requests by verb and resource, across manager restarts. times counts the
	// kills.
	run    int
	counts map[string]int
	times  int

	// dead is closed when the manager is killed. pardoned disables further kills.
	dead     chan struct{}
	pardoned bool

	// killed counts how often the manager was killed at each kind of request.
	killed map[string]int
}

var errKilled = errors.New("the manager was killed")

// revive prepares the killer for a newly started manager, and returns the transport wrapper that intercepts that manager's requests.
func (k *killer) revive() func(http.RoundTripper) http.RoundTripper {
	k.mu.Lock()
	defer k.mu.Unlock()

	dead := make(chan struct{})
	k.dead = dead

	return func(next http.RoundTripper) http.RoundTripper {
		return roundTripper(func(request *http.Request) (*http.Response, error) { return k.pass(dead, next, request) })
	}
}

// pardon stops killing managers.
func (k *killer) pardon() {
	k.mu.Lock()
	defer k.mu.Unlock()

	k.pardoned = true
}

func (k *killer) pass(dead chan struct{}, next http.RoundTripper, request *http.Request) (*http.Response, error) {
	select {
	case <-dead:
		return nil, errKilled
	default:
	}

	step, after := k.step(dead, request)
	if step != "" && !after {
		return nil, errKilled
	}

	response, err := next.RoundTrip(request)
	if step != "" && err == nil {
		k.mu.Lock()
		kill(dead)
		k.mu.Unlock()

		return nil, errors.Join(errKilled, response.Body.Close())
	}

	return response, err
}

// step decides whether to kill the manager at this request. If so, it returns the request's verb and resource, and whether the request
// completes before the kill. Otherwise it returns an empty string.
func (k *killer) step(dead chan struct{}, request *http.Request) (step string, after bool) {
	if step = stepOf(request); step == "" {
		return "", false
	}

	k.mu.Lock()
	defer k.mu.Unlock()

	before := k.counts[step]
	k.counts[step]++

	if k.pardoned || before%strides != k.run {
		return "", false
	}

	k.times++
	after = (before/strides+k.run)%2 == 1

	if !after {
		kill(dead)
	}

	k.killed[fmt.Sprintf("%s, done: %t", step, after)]++

	return step, after
}

// kill signals that the manager is dead, at most once. The caller holds the lock.
func kill(dead chan struct{}) {
	select {
	case <-dead:
	default:
		close(dead)
	}
}

// stepOf returns the verb and resource of a request at which the manager may be killed, or an empty string for reads and events. The
// exception is a get of a single TalosControlPlane, which is included because it happens only right before Bootstrap.
func stepOf(request *http.Request) string {
	_, path, namespaced := strings.Cut(request.URL.Path, "/namespaces/")
	parts := strings.Split(path, "/")

	if !namespaced || len(parts) < 2 {
		return ""
	}

	resource := parts[1]
	if len(parts) > 3 {
		resource += "/" + parts[3]
	}

	switch {
	case resource == "events":
		return ""
	case request.Method != http.MethodGet:
		return strings.ToLower(request.Method) + " " + resource
	case resource == "taloscontrolplanes" && len(parts) == 3:
		return "get " + resource
	default:
		return ""
	}
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(request *http.Request) (*http.Response, error) { return f(request) }
