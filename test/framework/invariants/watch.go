// SPDX-License-Identifier: Apache-2.0

package invariants

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// Invariant names a checked property.
type Invariant string

// The invariants that a Watch checks.
const (
	// Quorum requires that a majority of etcd voters is running and agrees on the membership.
	Quorum Invariant = "quorum"

	// Disturbances limits how many nodes may be disrupted at once: unready, or removed from a control plane without a
	// replacement. An unhealthy node gets a grace period, which is the constant named election.
	Disturbances Invariant = "disturbances"

	// Bootstrap requires that the etcd bootstrap takes effect once and is called on only one node.
	Bootstrap Invariant = "bootstrap"

	// Hooks requires that control-plane Machines are created with the pre-terminate hook.
	Hooks Invariant = "hooks"

	// Leaves requires that, while a Machine exists, its etcd member leaves etcd only after the Machine's deletion has
	// begun and its Node has been drained.
	Leaves Invariant = "leaves"

	// Nodes requires that Ichor deletes a Node only while its host is reset, because a deleted Node cannot be drained. It
	// does so for a Node that was never linked. An etcd restore may also delete a Node that no machine runs. Cluster API
	// deletes all others.
	Nodes Invariant = "nodes"

	// Secrets requires that secret values appear only in Secrets.
	Secrets Invariant = "secrets"
)

// samplePeriod is the sampling interval, which is shorter than a simulated reboot.
const samplePeriod = 100 * time.Millisecond

// Fault is a violation of an invariant.
type Fault struct { //nolint:errname // A violated invariant, which is returned as an error.
	Invariant Invariant
	Text      string
}

func (f *Fault) Error() string { return fmt.Sprintf("invariant %s: %s", f.Invariant, f.Text) }

// Options configures a Watch.
type Options struct {
	// Client is an admin client for the management cluster. If it is nil, the Hooks, Leaves and Secrets invariants are not checked.
	Client client.WithWatch

	// Namespace contains the cluster's objects.
	Namespace string

	// Nodes returns the cluster's current simulated machines.
	Nodes func() []*talossim.Node

	// Transcript returns the simulator's log of what happened to those machines.
	Transcript func() string

	// Bootstraps returns the number of etcd clusters ever created.
	Bootstraps func() int

	// AuditLogs returns the paths of the audit logs of real API servers, and MemoryAudit has the requests to those in
	// memory. The Nodes invariant needs one of them.
	AuditLogs   func() ([]string, error)
	MemoryAudit *MemoryAudit

	// Search finds leaked secrets. Nil disables the Secrets invariant.
	Search *Search
}

// Watch checks the invariants of one cluster. It is safe for concurrent use.
type Watch struct {
	options Options
	ctx     context.Context //nolint:containedctx // MoveTo starts a goroutine that Stop must end.
	cancel  context.CancelFunc
	ended   sync.WaitGroup

	stopped   atomic.Bool
	testEnded func() bool

	mu       sync.Mutex
	current  client.Reader
	searches []*Search
	allowed  int
	paused   map[Invariant]int
	faults   []*Fault
	quorum   quorum
	planes   planes
	most     int
	born     map[string]bool
	members  map[uint64]string
	machines map[*talossim.Node]*machine
	observed map[*talossim.Node]bool
	left     map[string]bool
	deleted  map[string]string

	configCalls map[*talossim.Node][]configCall
}

// Start starts a Watch with the context of a test. The caller must call Finish or Stop.
func Start(test context.Context, options Options) *Watch {
	ctx, cancel := context.WithCancel(context.WithoutCancel(test))
	w := &Watch{
		options: options, ctx: ctx, cancel: cancel, allowed: 1, testEnded: func() bool { return test.Err() != nil },
		paused: map[Invariant]int{}, machines: map[*talossim.Node]*machine{}, born: map[string]bool{},
		members: map[uint64]string{}, observed: map[*talossim.Node]bool{}, left: map[string]bool{}, deleted: map[string]string{},
		configCalls: map[*talossim.Node][]configCall{},
	}

	if options.Client != nil {
		w.MoveTo(options.Client, options.Search)
	}

	w.ended.Go(func() { w.sampleUntil(ctx) })

	return w
}

// Stop ends the watch. Recorded violations remain available.
func (w *Watch) Stop() {
	w.cancel()
	w.ended.Wait()
	w.stopped.Store(true)
}

// Finish ends the watch and returns its violations, unless it has already ended. It makes no request, so it can follow
// the test's teardown.
func (w *Watch) Finish() error {
	if w.stopped.Load() {
		return nil
	}

	defer w.Stop()

	w.checkBootstrap()

	if err := w.checkNodes(); err != nil {
		return err
	}

	return w.violations()
}

// Allow sets how many nodes may be disrupted at once, including by the scenario itself.
func (w *Watch) Allow(disturbances int) {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.allowed = disturbances
}

// MoveTo names the management cluster that manages the Machines from now on, and a Search of it, which may be nil. The
// Hooks and Secrets invariants also keep checking the earlier management clusters.
func (w *Watch) MoveTo(management client.WithWatch, search *Search) {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.current = management

	if search != nil {
		w.searches = append(w.searches, search)
	}

	w.ended.Go(func() { w.followMachines(w.ctx, management) })
}

// management returns the management cluster that currently manages the Machines.
func (w *Watch) management() client.Reader {
	w.mu.Lock()
	defer w.mu.Unlock()

	return w.current
}

// Pause disables an invariant until resume is called. Use it when a scenario violates the invariant deliberately.
func (w *Watch) Pause(invariant Invariant) (resume func()) {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.paused[invariant]++

	return sync.OnceFunc(func() {
		w.mu.Lock()
		defer w.mu.Unlock()

		w.paused[invariant]--
	})
}

// Check evaluates all invariants and returns every violation since the watch started.
func (w *Watch) Check(ctx context.Context) error {
	w.sample(ctx)
	w.checkBootstrap()

	if err := w.checkNodes(); err != nil {
		return err
	}

	if err := w.checkAgreement(ctx); err != nil {
		return err
	}

	if err := w.checkSecrets(ctx); err != nil {
		return err
	}

	return w.violations()
}

func (w *Watch) violations() error {
	w.mu.Lock()
	defer w.mu.Unlock()

	errs := make([]error, len(w.faults))
	for i, fault := range w.faults {
		errs[i] = fault
	}

	return errors.Join(errs...)
}

// fault records a violation unless it is a duplicate, the invariant is paused, or the teardown stops the nodes. The
// caller holds the lock.
func (w *Watch) fault(invariant Invariant, format string, args ...any) {
	fault := &Fault{Invariant: invariant, Text: fmt.Sprintf(format, args...)}
	known := slices.ContainsFunc(w.faults, func(other *Fault) bool { return *other == *fault })
	byTeardown := w.testEnded() && (invariant == Quorum || invariant == Disturbances)

	if w.paused[invariant] == 0 && !known && !byTeardown {
		w.faults = append(w.faults, fault)
	}
}

func (w *Watch) sampleUntil(ctx context.Context) {
	ticker := time.NewTicker(samplePeriod)
	defer ticker.Stop()

	for {
		w.sample(ctx)

		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

func (w *Watch) sample(ctx context.Context) {
	w.sampleMembers()
	w.sampleDisturbances(ctx)
	w.sampleQuorum(ctx)
}
