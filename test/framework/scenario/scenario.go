// SPDX-License-Identifier: Apache-2.0

package scenario

import (
	"context"
	"path/filepath"
	"sync"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/installation"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	"github.com/maesh-dev/ichor/test/framework/stage"
	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const (
	// Cluster is the name of the Cluster under test.
	Cluster = "c"

	// waitTimeout is the default timeout for waits.
	waitTimeout = 4 * time.Minute
)

var (
	interval = tier.ByClock(100*time.Millisecond, 250*time.Millisecond)

	// Quiet is how long the managers must do nothing for that to count. A redundant write recurs either immediately,
	// subject to rate limits, or with each probe of a node.
	Quiet = 2*installation.HealthInterval + time.Second
)

// Scenario is one test in a Suite, with a dedicated namespace.
type Scenario struct {
	*WithT
	*Suite

	// Ctx is the test's context.
	Ctx context.Context //nolint:containedctx // A scenario is a test's, and so is its context.

	// Namespace contains the scenario's objects.
	Namespace string

	// Watch checks the invariants of the scenario's Cluster.
	Watch *invariants.Watch

	t *testing.T

	mu    sync.Mutex
	world *talossim.World
	// place describes the current step in failure messages.
	place string
}

// New starts a scenario with default timeouts. Its invariants are checked until the test ends.
func (s *Suite) New(t *testing.T) *Scenario {
	t.Helper()
	tier.Select(t)

	c := &Scenario{Suite: s, Ctx: t.Context(), t: t}
	c.WithT = c.newGomega(t)

	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: "scenario-"}}
	c.Expect(s.Client.Create(c.Ctx, namespace)).To(Succeed())
	c.Namespace = namespace.Name

	if tier.Virtual {
		t.Cleanup(c.purge)
	}

	c.Watch = invariants.Start(c.Ctx, invariants.Options{
		Client: s.watching, Namespace: c.Namespace, Nodes: c.nodes, Transcript: c.transcript, Bootstraps: c.Bootstraps,
		AuditLogs: c.auditLogs, MemoryAudit: &s.audit, Search: s.search,
	})
	t.Cleanup(c.explainFailure)
	t.Cleanup(func() {
		if err := c.Watch.Finish(); err != nil {
			t.Errorf("at the end of the scenario:\n%v", err)
		}
	})

	return c
}

// For returns a copy of the scenario that reports failures to the subtest t.
func (s *Scenario) For(t *testing.T) *Scenario {
	t.Helper()

	part := &Scenario{Suite: s.Suite, Ctx: s.Ctx, Namespace: s.Namespace, Watch: s.Watch, t: t, place: s.place}
	part.WithT = part.newGomega(t)

	return part
}

// At returns a copy of the scenario for another management cluster that has taken over the same machines.
func (s *Scenario) At(other *stage.Stage) *Scenario {
	watching, err := client.NewWithWatch(other.Config(), client.Options{Scheme: stage.NewScheme()})
	s.Expect(err).NotTo(HaveOccurred())

	search, err := s.search.At(other.Config(), other.Client, filepath.Join(other.LogDir(), "*"))
	s.Expect(err).NotTo(HaveOccurred())

	s.Watch.MoveTo(watching, search)

	there := s.For(s.t)
	there.Suite = &Suite{Stage: other, Managers: s.Managers, search: search}

	if tier.Virtual {
		s.t.Cleanup(there.purge)
	}

	s.t.Cleanup(there.explainFailure)

	return there
}

// Key returns the key of an object in the scenario's namespace.
func (s *Scenario) Key(name string) client.ObjectKey {
	return client.ObjectKey{Namespace: s.Namespace, Name: name}
}

// World returns the simulation of the Cluster's machines, or nil before any exist. It remains available after they are
// deleted.
func (s *Scenario) World() *talossim.World {
	s.mu.Lock()
	defer s.mu.Unlock()

	if now := s.Farm.World(s.Key(Cluster)); now != nil {
		s.world = now
	}

	return s.world
}

func (s *Scenario) nodes() []*talossim.Node {
	if world := s.World(); world != nil {
		return world.Nodes()
	}

	return nil
}

func (s *Scenario) auditLogs() ([]string, error) {
	if world := s.World(); world != nil {
		return world.AuditLogs()
	}

	return nil, nil
}

// Bootstraps returns the number of etcd clusters that the Cluster's machines have created.
func (s *Scenario) Bootstraps() int {
	if world := s.World(); world != nil {
		return world.Bootstraps()
	}

	return 0
}

func (s *Scenario) transcript() string {
	if world := s.World(); world != nil {
		return world.Transcript()
	}

	return ""
}

// Create creates the objects of builders in the scenario's namespace.
func (s *Scenario) Create(builders ...builder.Builder) {
	s.t.Helper()

	for _, object := range builder.Objects(builders...) {
		object.SetNamespace(s.Namespace)
		s.Expect(s.Client.Create(s.Ctx, object)).To(Succeed(), "%T %s", object, object.GetName())
	}
}

// Patch reads an object, changes it and writes the difference, as kubectl does.
func (s *Scenario) Patch(object client.Object, name string, change func()) {
	s.t.Helper()
	s.Expect(s.Client.Get(s.Ctx, s.Key(name), object)).To(Succeed())

	before, ok := object.DeepCopyObject().(client.Object)
	s.Expect(ok).To(BeTrue())
	change()
	s.Expect(s.Client.Patch(s.Ctx, object, client.MergeFrom(before))).To(Succeed())
}

// Delete deletes an object, and waits until it is gone.
func (s *Scenario) Delete(object client.Object, name string) {
	s.t.Helper()
	s.StartDeletion(object, name)
	s.Gone(object, name)
}

// Gone waits until an object no longer exists.
func (s *Scenario) Gone(object client.Object, name string) {
	s.t.Helper()
	s.Eventually(func(g Gomega) {
		err := s.Client.Get(s.Ctx, s.Key(name), object)
		g.Expect(client.IgnoreNotFound(err)).To(Succeed())
		g.Expect(err).To(HaveOccurred(), "%T %s is there: %s", object, name, Describe(object))
	}).Should(Succeed())
}
