// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	clocktesting "k8s.io/utils/clock/testing"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const (
	lifeNamespace = "ns"
	lifeCluster   = "prod"
	lifePlane     = "cp"
)

var lifeKey = client.ObjectKey{Namespace: lifeNamespace, Name: lifePlane}

// life is one simulated run of a control plane, from its creation. The reconciler and everything below it are real, including the Talos API
// and its certificates. The nodes are simulated, with a model of etcd. The clock and the API server are fakes (see store), and core
// simulates Cluster API and the other providers.
//
// All events derive from a seed. Each write or live read of the control plane is a step at which a fault can be injected; see happen.
type life struct {
	t     *testing.T
	ctx   context.Context //nolint:containedctx // That of the test.
	rng   *rand.Rand
	clock *clocktesting.FakeClock
	uids  int

	// store is the current management cluster's storage, and kept is its backup.
	store *store
	kept  []client.Object

	processes []*process
	started   int

	// nodes holds every node ever created, by Machine name, which is the same in every management cluster.
	sim   *talossim.World
	nodes map[string]*talossim.Node

	// secrets are the cluster's secrets, generated once for all runs.
	secrets  *lifeSecrets
	endpoint clusterv1.APIEndpoint
	// serves is true while the API server of the control plane under test responds. alive is true while the API server of another control
	// plane responds at the same endpoint.
	serves, alive atomic.Bool

	// storm is true while random faults are being injected.
	storm  bool
	inside bool
	steps  int

	// killAt, if not zero, is the number of the API request at which the first manager is killed. It disables other faults. If killAfter is
	// true, that request completes before the kill.
	killAt    int
	killAfter bool

	history []string
}

func newLife(t *testing.T, seed uint64, secrets *lifeSecrets, replicas int32) *life {
	t.Helper()

	l := &life{
		t: t, ctx: t.Context(), rng: rand.New(rand.NewPCG(seed, 11)), clock: clocktesting.NewFakeClock(time.Now()), secrets: secrets,
		nodes: map[string]*talossim.Node{}, storm: true,
	}

	var err error
	if l.sim, err = talossim.New(talossim.Options{}); err != nil {
		t.Fatal(err)
	}

	l.serve()
	l.store = newStore(l.clock, &l.uids)
	l.create(lifeObjects(l.endpoint, replicas)...)
	l.start()

	return l
}

func (l *life) end() {
	for _, p := range l.processes {
		p.kill()
	}

	if err := l.sim.Close(); err != nil {
		l.t.Errorf("close the simulated nodes: %v", err)
	}
}

// serve simulates the workload cluster's API server, which only gets readiness checks.
func (l *life) serve() {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if !l.serves.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	server.TLS = &tls.Config{
		Certificates: []tls.Certificate{l.secrets.serving}, MinVersion: tls.VersionTLS12,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
			// The API server cannot respond before etcd is up.
			if !l.serves.Load() && !l.alive.Load() {
				return nil, errors.New("no API server is running")
			}

			return nil, nil
		},
	}
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	l.t.Cleanup(server.Close)

	address, ok := server.Listener.Addr().(*net.TCPAddr)
	if !ok {
		l.t.Fatalf("the server listens on %s", server.Listener.Addr())
	}

	l.endpoint = clusterv1.APIEndpoint{Host: "127.0.0.1", Port: int32(address.Port)}
}

func (l *life) must(err error) {
	l.t.Helper()

	if err != nil {
		l.t.Fatalf("%v\n%s", err, l)
	}
}

func (l *life) create(objects ...client.Object) {
	l.t.Helper()

	for _, object := range objects {
		l.must(l.store.Create(l.ctx, object))
	}
}

// change updates an object, except for its status.
func (l *life) change(object client.Object, change func()) {
	l.t.Helper()

	before, _ := object.DeepCopyObject().(client.Object)

	change()
	l.must(l.store.Patch(l.ctx, object, client.MergeFrom(before)))
}

// say records an event for the failure message. Repeats are recorded once.
func (l *life) say(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if n := len(l.history); n == 0 || l.history[n-1] != text {
		l.history = append(l.history, text)
	}
}

func (l *life) String() string { return strings.Join(l.history, "\n") + "\n" + l.sim.Transcript() }

// start starts a manager with no in-memory state and an up-to-date cache.
func (l *life) start() *process {
	l.started++

	p := newProcess(l, l.store, "manager "+strconv.Itoa(l.started))
	l.processes = append(l.processes, p)

	return p
}

// round runs the managers and the simulated controllers once each.
func (l *life) round() {
	l.core()

	pause := l.clock.Now().Add(pollPeriod)

	for _, p := range slices.Clone(l.processes) {
		if p.dead || p.store != l.store {
			continue
		}

		if next := l.clock.Now().Add(p.reconcile()); next.Before(pause) {
			pause = next
		}
	}

	l.processes = slices.DeleteFunc(l.processes, func(p *process) bool { return p.dead || p.store != l.store })
	if len(l.processes) == 0 {
		l.start()
	}

	// Advance the clock by at least half a poll period per round, because simulating every second would take too long.
	l.clock.Step(max(pause.Sub(l.clock.Now()), pollPeriod/2))
	l.once()
}

// once checks the invariant: across all nodes ever created, etcd is bootstrapped only once.
func (l *life) once() int {
	l.t.Helper()

	made := l.sim.Bootstraps()
	if made > 1 {
		l.t.Fatalf("etcd was bootstrapped %d times\n%s", made, l)
	}

	return made
}

func (l *life) controlPlane() *controlplanev1.TalosControlPlane {
	l.t.Helper()

	tcp := &controlplanev1.TalosControlPlane{}
	l.must(l.store.Get(l.ctx, lifeKey, tcp))

	return tcp
}

func (l *life) machines() []clusterv1.Machine {
	l.t.Helper()

	list := &clusterv1.MachineList{}
	l.must(l.store.List(l.ctx, list, client.InNamespace(lifeNamespace)))

	return list.Items
}
