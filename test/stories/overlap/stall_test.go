// SPDX-License-Identifier: Apache-2.0

package overlap_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/expiry"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// A reboot, upgrade, etcd removal or evacuation must not rely on a safety check that has expired. Each seed takes one
// of those and one API. At each step, that API stalls from a random request on, for longer than a check is valid, while
// another member or storage node fails.
func TestNoDisruptionBeginsOnExpiredFacts(t *testing.T) {
	var sequences []func(*testing.T, *rand.Rand)

	for _, run := range []func(*testing.T, api, *rand.Rand){stallReboots, stallUpgrades, stallEtcdRemovals, stallEvacuations} {
		for _, stalled := range apis {
			sequences = append(sequences, func(t *testing.T, random *rand.Rand) { run(t, stalled, random) })
		}
	}

	bubble.EachSeedInTurn(t, sequences...)
}

// api is one that can stall. requests is about how many of them a step makes.
type api struct {
	name     string
	requests int
}

var (
	managementAPI, workloadAPI, talosAPI = api{"management", 6}, api{"workload", 20}, api{"Talos", 60}

	apis = []api{managementAPI, workloadAPI, talosAPI}
)

const (
	// failsAfter is when the other node fails. All that was read before the stall has expired by then.
	failsAfter = expiry.Limit + time.Second
	stallLasts = failsAfter + 3*bubble.Tick
)

// disruptions are the Talos calls that need a verdict.
var disruptions = map[string]bool{"Reboot": true, "LifecycleService/Upgrade": true, "EtcdLeaveCluster": true, "EtcdRemoveMemberByID": true}

// discovery matches the requests that a client makes under a lock. Waiting for a lock stops the clock of a bubble.
var discovery = regexp.MustCompile(`^/(api(/[^/]+)?|apis(/[^/]+){0,2})$`)

// staller holds the manager's requests to one API, and checks when disruptions begin.
type staller struct {
	c       *bubble.Cluster
	stalled api
	random  *rand.Rand

	mu sync.Mutex

	// passing counts the requests that pass before the stall begins. It is negative if none is planned.
	passing int
	began   time.Time

	// failed is true while another node is down because of the test.
	failed atomic.Bool

	// storageRead is when the manager last got a list of Longhorn's replicas.
	storageRead atomic.Pointer[time.Time]
}

func newStaller(c *bubble.Cluster, stalled api, random *rand.Rand) *staller {
	s := &staller{c: c, stalled: stalled, random: random, passing: -1}
	c.T.Logf("The %s API stalls", stalled.name)

	c.DelayManagement(func(ctx context.Context) { s.wait(ctx, managementAPI) })
	c.Network.Reject(func(_ *talossim.Node, r *http.Request) int {
		if fromManager := r.RemoteAddr == ""; fromManager && !discovery.MatchString(r.URL.Path) {
			s.wait(r.Context(), workloadAPI)
		}

		if r.Context().Err() != nil {
			return http.StatusGatewayTimeout
		}

		if strings.HasSuffix(r.URL.Path, "/replicas") {
			s.storageRead.Store(new(time.Now()))
		}

		return 0
	})

	return s
}

// watch stalls the Talos API of the node that is to be disrupted.
func (s *staller) watch(node *talossim.Node) {
	node.OnCall(func(ctx context.Context, method string, _ any) {
		if !disruptions[method] {
			s.wait(ctx, talosAPI)

			return
		}

		s.c.Audit.Never(s.failed.Load(), "%s on %s although another node has failed since the check", method, node.Name())
	})
}

func (s *staller) wait(ctx context.Context, called api) {
	if called != s.stalled {
		return
	}

	s.mu.Lock()

	if s.passing--; s.passing == -1 {
		s.began = time.Now()
	}

	remaining := time.Until(s.began.Add(stallLasts))
	s.mu.Unlock()

	if remaining > 0 {
		select {
		case <-time.After(remaining):
		case <-ctx.Done():
		}
	}
}

// stall plans a stall, and lets it pass. Unless the node has been disrupted by then, it fails another one during the
// stall, and repairs it later.
func (s *staller) stall(disrupted func() bool, fail func() (repair func())) {
	s.mu.Lock()
	s.passing = s.random.IntN(s.stalled.requests)
	s.began = time.Time{}
	s.mu.Unlock()

	s.c.RunUntil("the stall has outlasted a verdict", func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()

		if disrupted() && s.began.IsZero() {
			s.passing = -1

			return true
		}

		return !s.began.IsZero() && time.Since(s.began) >= failsAfter
	})

	if disrupted() {
		s.c.RunFor(stallLasts - failsAfter)

		return
	}

	repair := fail()
	s.failed.Store(true)
	s.c.RunFor(stallLasts - failsAfter + 3*bubble.Tick)
	s.failed.Store(false)
	repair()
}

func powerOff(c *bubble.Cluster, name string) (repair func()) {
	c.Node(name).PowerOff()

	return func() { bubble.Must(c.Node(name).PowerOn(c.Ctx)) }
}

func failReplica(c *bubble.Cluster, sim bubble.LonghornSim, node string) (repair func()) {
	sim.StallRebuilds(true)
	bubble.Must(sim.FailReplica(c.Ctx, "data-0", node))

	return func() { sim.StallRebuilds(false) }
}

// failStorageNode also makes the Node unready, because a replica no longer matters to a node that has stopped its own.
func failStorageNode(c *bubble.Cluster, sim bubble.LonghornSim, name string) (repair func()) {
	rebuild := failReplica(c, sim, name)
	c.Node(name).SetFaults(bubble.NotReady)

	return func() {
		c.Node(name).SetFaults(talossim.Faults{})
		rebuild()
	}
}

// stallOperations starts one operation for each step, on a control-plane node or on a storage node.
func stallOperations(t *testing.T, stalled api, random *rand.Rand, start func(c *bubble.Cluster, machine string, round int), steps ...nodeops.Step) {
	t.Helper()

	shape := bubble.ThreeControlPlanes
	machine := "cp1"
	if random.IntN(2) == 0 {
		shape = bubble.TwoWorkers
		machine = "w1"
	}

	shape.Run(t, func(c *bubble.Cluster) {
		fail := func() func() { return powerOff(c, "cp3") }

		if machine == "w1" {
			sim := c.InstallLonghorn("cp1", []string{"cp1", "w1", "w2"})
			fail = func() func() { return failStorageNode(c, sim, "w2") }
		}

		s := newStaller(c, stalled, random)
		node := c.Node(machine)
		s.watch(node)

		for round, step := range steps {
			reboots := node.CallCount("Reboot")
			rebooted := func() bool { return node.CallCount("Reboot") > reboots }

			start(c, machine, round)
			c.RunTo(machine, step)
			s.stall(rebooted, fail)
			c.RunUntil("the node has rebooted", rebooted)
			c.Converge()
		}
	})
}

func stallReboots(t *testing.T, stalled api, random *rand.Rand) {
	t.Helper()

	stallOperations(t, stalled, random, func(c *bubble.Cluster, machine string, _ int) { c.RequestReboot(machine) },
		nodeops.StepPrepare, nodeops.StepDrain, nodeops.StepStopStorage, nodeops.StepReboot)
}

func stallUpgrades(t *testing.T, stalled api, random *rand.Rand) {
	t.Helper()

	stallOperations(t, stalled, random, func(c *bubble.Cluster, machine string, round int) { c.SetTalos(machine, fmt.Sprint("v1.14.", round+1)) },
		nodeops.StepPull, nodeops.StepPrepare, nodeops.StepDrain, nodeops.StepStopStorage, nodeops.StepInstall, nodeops.StepRecheck)
}

// stallEtcdRemovals deletes two control-plane Machines. The stalls begin during the drain of the first, and at the
// deletion hook of the second.
func stallEtcdRemovals(t *testing.T, stalled api, random *rand.Rand) {
	t.Helper()

	bubble.RunControlPlane(t, 3, func(p *bubble.ControlPlane) {
		s := newStaller(p.Cluster, stalled, random)
		p.Watch.Allow(2)

		for round, name := range []string{"cp1", "cp2"} {
			node := p.Node(name)
			s.watch(node)
			p.DeleteMachine(name)
			p.RunFor(time.Duration(round+1) * bubble.Tick)

			s.stall(func() bool { return node.CallCount("EtcdLeaveCluster") > 0 }, func() func() { return powerOff(p.Cluster, "cp3") })
			p.Gone(name)
			p.Settled(3)
		}
	})
}

// stallEvacuations deletes two workers with a replica. The stalls begin before the eviction of the first, and at the
// end of the second's.
func stallEvacuations(t *testing.T, stalled api, random *rand.Rand) {
	t.Helper()

	bubble.Shape{Workers: 3}.Run(t, func(c *bubble.Cluster) {
		sim := c.InstallLonghorn("cp1", []string{"cp1", "w1"})
		s := newStaller(c, stalled, random)

		hooks := func(m *clusterv1.Machine) (count int) {
			for _, hook := range []string{controlplanev1.StoragePreDrainHookAnnotation, controlplanev1.StoragePreTerminateHookAnnotation} {
				if metav1.HasAnnotation(m.ObjectMeta, hook) {
					count++
				}
			}

			return count
		}

		c.ProtectMachines(interceptor.NewClient(c.DelayedAPI(), interceptor.Funcs{
			Patch: func(ctx context.Context, api client.WithWatch, object client.Object, patch client.Patch, options ...client.PatchOption) error {
				machine, isMachine := object.(*clusterv1.Machine)
				if !isMachine || machine.DeletionTimestamp.IsZero() {
					return api.Patch(ctx, object, patch, options...)
				}

				before := hooks(machine)
				read := s.storageRead.Load()
				err := api.Patch(ctx, object, patch, options...)
				c.Audit.Never(err == nil && hooks(machine) < before && time.Since(*read) > expiry.Limit, "a hook of %s is removed on expired facts", machine.Name)

				return err
			},
		}))

		for round, name := range []string{"w1", "w2"} {
			gone := func() bool { return len(c.Machines()) == 3-round }

			s.watch(c.Node(name))
			c.DeleteMachine(name)
			c.RunFor(time.Duration(round) * bubble.Tick)
			s.stall(gone, func() func() { return failReplica(c, sim, "cp1") })
			c.RunUntil(name+" is gone", gone)
			c.RunFor(5 * bubble.Tick)
		}
	})
}
