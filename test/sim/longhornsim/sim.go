// SPDX-License-Identifier: Apache-2.0

package longhornsim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
)

// Defaults of Options.
const (
	DefaultNamespace = "longhorn-system"

	defaultDiskSize    = 100 << 30
	defaultRebuildRate = 100 << 20
)

// Options configures the simulation. Only Config is required.
type Options struct {
	// Config is an admin REST config for the cluster.
	Config *rest.Config

	// Namespace that Longhorn is installed in. Default: longhorn-system.
	Namespace string

	// NodeLabels selects the Kubernetes Nodes that Longhorn runs on. Default: all.
	NodeLabels map[string]string

	// Clock defaults to real time. A clock from k8s.io/utils/clock/testing moves only in Advance.
	Clock clock.PassiveClock

	// Pace sets how long Longhorn's work takes. Default: rebuilds copy 100 MiB a second, and everything else is instant.
	Pace model.Pace

	// Machines backs the Nodes with machines, such as a talossim.World. Without it, a node runs until its Ready condition
	// is Unknown, and has a disk of 100 GiB at every path.
	Machines Machines

	// Manual disables the watches, so that the Sim reconciles only in Settle and Advance.
	Manual bool

	// Workloads simulates the kubelet and the attach-detach controller for the pods on the Sim's nodes. Leave it off if
	// something else runs them.
	Workloads bool

	// Settings override Longhorn's defaults from the start, as Helm values do.
	Settings map[string]string

	// NoWebhook leaves out the webhook, whose socket would stop the clock of a testing/synctest bubble.
	NoWebhook bool

	// ExistingCRDs uses the Longhorn CRDs that are already installed in the cluster. A write by the simulator then fails
	// if it has a field that those CRDs lack.
	ExistingCRDs bool
}

// Sim is a running simulated Longhorn. It is safe for concurrent use.
type Sim struct {
	options Options
	// client is uncached and authenticates as Longhorn. user authenticates as the caller that started the simulator.
	client client.Client
	user   client.Client

	mu      sync.Mutex
	reality *model.Reality
	wake    time.Time

	// noting is the mutex for violations. It is separate from the Sim's main lock, so that a stopping machine does not
	// wait for a reconcile's API requests.
	noting     sync.Mutex
	violations []string
	// settled is the immutable result of the last reconcile.
	settled *model.State

	hook *webhook
	loop *loop
	// unwatch stops the notifications from the machines.
	unwatch func()
}

// NewScheme returns a scheme with Kubernetes' kinds and Longhorn's.
func NewScheme() *runtime.Scheme {
	scheme := runtime.NewScheme()
	utilruntime.Must(clientgoscheme.AddToScheme(scheme))
	utilruntime.Must(apiextensionsv1.AddToScheme(scheme))
	utilruntime.Must(lh.AddToScheme(scheme))

	return scheme
}

// scheme is shared and never modified. Building one would dominate the startup time.
var scheme = sync.OnceValue(NewScheme)

// Start installs Longhorn in a cluster and simulates it until Stop. ctx bounds only the start.
func Start(ctx context.Context, options Options) (*Sim, error) {
	s, err := newSim(options)
	if err != nil {
		return nil, err
	}

	if err := s.install(ctx); err != nil {
		return nil, errors.Join(fmt.Errorf("install Longhorn: %w", err), s.Stop())
	}

	if err := s.Settle(ctx); err != nil {
		return nil, errors.Join(err, s.Stop())
	}

	if !s.options.Manual {
		if s.loop, err = s.startLoop(ctx); err != nil {
			return nil, errors.Join(err, s.Stop())
		}
	}

	if s.options.Machines != nil {
		s.unwatch = s.options.Machines.OnRunning(s.machinesChanged)
	}

	return s, nil
}

func newSim(options Options) (*Sim, error) {
	if options.Config == nil {
		return nil, errors.New("longhornsim: Options.Config is missing: give an administrator's access to the cluster")
	}

	options.Namespace = cmp.Or(options.Namespace, DefaultNamespace)
	options.Pace.RebuildBytes = cmp.Or(options.Pace.RebuildBytes, defaultRebuildRate)

	if options.Clock == nil {
		options.Clock = clock.RealClock{}
	}

	s := &Sim{options: options}
	s.reality = model.NewReality(options.Pace, s.mounted)

	if options.Machines != nil {
		s.reality.Running = options.Machines.Running
	}

	var err error
	if s.user, err = client.New(options.Config, client.Options{Scheme: scheme()}); err != nil {
		return nil, err
	}

	// Longhorn writes as its own user, so that the webhook skips its requests and an audit can identify them.
	config := rest.CopyConfig(options.Config)
	config.Impersonate = rest.ImpersonationConfig{UserName: s.userName(), Groups: []string{"system:masters"}}
	config.QPS = -1

	s.client, err = client.New(config, client.Options{Scheme: scheme()})
	if options.ExistingCRDs {
		s.client = client.WithFieldValidation(s.client, "Strict")
	}

	return s, err
}

func (s *Sim) userName() string {
	return "system:serviceaccount:" + s.options.Namespace + ":" + model.ServiceAccount
}

// Stop ends the simulation and removes the webhook; Longhorn's objects stay.
func (s *Sim) Stop() error {
	var errs []error

	if s.unwatch != nil {
		s.unwatch()
	}

	if s.loop != nil {
		errs = append(errs, s.loop.stop())
	}

	if s.hook != nil {
		errs = append(errs, s.hook.stop(s.client))
	}

	return errors.Join(errs...)
}

// Settle reconciles until nothing is left to do at the current time.
func (s *Sim) Settle(ctx context.Context) error {
	return s.change(ctx, func(*model.State) error { return nil })
}

// Advance moves a fake clock forward, and runs each timed event when it is due.
func (s *Sim) Advance(ctx context.Context, d time.Duration) error {
	fake, ok := s.options.Clock.(interface{ SetTime(t time.Time) })
	if !ok {
		return errors.New("longhornsim: Advance wants Options.Clock to be a fake clock")
	}

	if err := s.Settle(ctx); err != nil {
		return err
	}

	for until := s.options.Clock.Now().Add(d); ; {
		s.mu.Lock()
		next := s.wake
		s.mu.Unlock()

		if next.IsZero() || next.After(until) {
			fake.SetTime(until)

			return s.Settle(ctx)
		}

		fake.SetTime(next)

		if err := s.Settle(ctx); err != nil {
			return err
		}
	}
}

// change lets a function modify the state, and reconciles the result. It restarts on a conflict.
func (s *Sim) change(ctx context.Context, change func(*model.State) error) error {
	s.mu.Lock()
	defer s.mu.Unlock()

	var (
		state *model.State
		again bool
	)

	// Repeat, because a change to a Kubernetes object, such as a terminated pod, may in turn affect Longhorn.
	for range maxRounds {
		var err error
		for range maxAttempts {
			if state, again, err = s.round(ctx, change); err == nil || !mayTryAgain(err) {
				break
			}
		}

		if err != nil {
			return err
		}

		if !again {
			break
		}

		change = func(*model.State) error { return nil }
	}

	s.wake = state.Wake
	s.watch(state)

	return nil
}

// maxRounds bounds how often Longhorn's and Kubernetes' objects are reconciled against each other at one simulated instant.
const maxRounds = 20

// maxAttempts bounds how often a reconcile is retried after a write conflict.
const maxAttempts = 10

// round reads the objects, runs the model and writes the result, once. It reports whether another round may be needed.
func (s *Sim) round(ctx context.Context, change func(*model.State) error) (*model.State, bool, error) {
	read, err := s.read(ctx)
	if err != nil {
		return nil, false, fmt.Errorf("read Longhorn's objects: %w", err)
	}

	state := s.state(read)

	linger := s.reality.Faults.DeletionsLinger
	if err := errors.Join(syncFinalizers(ctx, s.client, state.Replicas, linger), syncFinalizers(ctx, s.client, state.Nodes, linger)); err != nil {
		return nil, false, err
	}

	before := state.Clone()
	cluster := s.wanted(read, state)

	if err := change(state); err != nil {
		return nil, false, err
	}

	if !state.Settle() {
		return nil, false, errors.New("longhornsim: the model comes to no end: two of its rules undo each other")
	}

	// Copy the state first, because save overwrites the objects with the server's responses, which have the old status.
	settled := state.Clone()
	if err := s.save(ctx, before, state); err != nil {
		return nil, false, fmt.Errorf("write Longhorn's objects: %w", err)
	}

	again, err := s.writeKubernetes(ctx, settled, cluster)

	return settled, again, err
}

func mayTryAgain(err error) bool {
	return apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) || apierrors.IsNotFound(err)
}

// State returns the current state of Longhorn's objects, for reading only.
func (s *Sim) State(ctx context.Context) (*model.State, error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	read, err := s.read(ctx)
	if err != nil {
		return nil, err
	}

	return s.state(read).Clone(), nil
}

// Client returns a client for the caller that started the Sim, including Longhorn's kinds. The webhook validates its writes.
func (s *Sim) Client() client.Client { return s.user }

// Namespace is where Longhorn is installed.
func (s *Sim) Namespace() string { return s.options.Namespace }
