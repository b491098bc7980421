// SPDX-License-Identifier: Apache-2.0

package share

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/cli/upstate/local"
	"github.com/maesh-dev/ichor/internal/cli/upstate/share/statekey"
)

const (
	// A run writes the copy at each interval. One that has not for the whole silence has been killed or cut off.
	interval = 5 * time.Second
	silence  = 30 * time.Second

	requestTimeout = 10 * time.Second

	// contactTimeout is how long an unreachable API server can delay each step of a repair, unless the link is slow.
	contactTimeout = 3 * time.Second
)

// HeldError reports that another manager or another run holds the cluster.
type HeldError struct{ error }

func heldf(format string, args ...any) error { return &HeldError{fmt.Errorf(format, args...)} }

// Session is one command's use of a cluster's copy.
type Session struct {
	State   *local.State
	Cluster *clusterv1.Cluster
	Scheme  *runtime.Scheme

	// Given is the key from the user's secrets file, or nil.
	Given *statekey.Key

	// Name tells other users which computer this is.
	Name string

	// TakeOver lets this state replace another manager.
	TakeOver bool

	// Connect returns a client for the workload cluster, and dials nothing.
	Connect func(*clusterv1.Cluster, statekey.CA) (client.Client, error)

	// Out receives notes.
	Out io.Writer

	// key is the one that the state directory holds, or nil.
	key      *statekey.Key
	position position

	// access reaches all API servers. It differs from the key's CA during a rotation, or if the key predates the last one.
	access statekey.CA

	// endpoint is the one that the nodes use, which differs from the folder's during a move. It is nil if that is unknown.
	endpoint atomic.Pointer[clusterv1.APIEndpoint]

	// found is what the cluster had before this command wrote to it. It is nil if that is unknown.
	found *workload.Holding

	// archive is the content of found, if a key opens it.
	archive *local.Archive

	// otherCA is true if the API server has a certificate that none of the keys trusts.
	otherCA bool

	// latency is how long it took to read found.
	latency time.Duration

	mu sync.Mutex
	holding
}

// Find reads the cluster's record and copy, if it can reach them. It writes nothing.
func (s *Session) Find(ctx context.Context) (err error) {
	if s.key, err = readKey(s.State); err != nil {
		return err
	}

	s.found = nil
	s.archive = nil
	s.otherCA = false

	s.readAtEitherEndpoint(ctx)

	if s.found == nil {
		if s.otherCA {
			s.notef("The Kubernetes API has a CA that this computer does not know. If a colleague has rotated it, pass the new secrets file with --secrets-file")
		}

		return nil
	}

	for _, key := range []*statekey.Key{s.Given, s.key} {
		if plaintext, ok := key.Open(s.found.State); ok {
			s.key = key
			s.archive, err = s.State.Decode(plaintext)

			return err
		}
	}

	return nil
}

func (s *Session) readWithEitherKey(ctx context.Context) {
	if first := cmp.Or(s.key, s.Given); first != nil {
		s.readFirst(ctx, first)

		// The cluster may have been created again, or another computer may have rotated its CA.
		tried := s.Given.IsFor(first.CA) && s.Given.SealsLike(first)

		if s.found == nil && s.Given != nil && !tried {
			s.readFirst(ctx, s.Given)
		}
	}
}

// readFirst sets found with the first of the key's CAs that works. It returns no error, because Hold reports that.
func (s *Session) readFirst(ctx context.Context, key *statekey.Key) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()

	for ca := range key.Generations(time.Now()) {
		begin := time.Now()

		_, found, err := s.read(ctx, ca, requestTimeout)
		if found != nil {
			s.found = found
			s.access = ca
			s.latency = time.Since(begin)

			return
		}

		if _, unknown := errors.AsType[x509.UnknownAuthorityError](err); unknown {
			s.otherCA = true
		}

		// No other CA helps if nothing responds.
		if failure, ok := errors.AsType[*net.OpError](err); (ok && failure.Op == "dial") || ctx.Err() != nil {
			return
		}
	}
}

func (s *Session) read(ctx context.Context, ca statekey.CA, timeout time.Duration) (client.Client, *workload.Holding, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	c, err := s.Connect(s.atEndpoint(), ca)
	if err != nil {
		return nil, nil, err
	}

	record, err := workload.ReadHolding(ctx, c)

	return c, record, err
}

// HasCopy reports whether Find has found a copy that this computer can continue from.
func (s *Session) HasCopy() bool { return s.archive != nil }

// IgnoreCopy discards the cluster's copy of the state that Find has read, so that a new state replaces it.
func (s *Session) IgnoreCopy() { s.archive = nil }

// CheckVacant returns an error if Find has found a holder, and the user does not want to take over.
func (s *Session) CheckVacant() error {
	if s.found == nil || s.found.ID == "" || s.found.Released || s.TakeOver {
		return nil
	}

	return s.otherManagerError(s.found)
}

func (s *Session) otherManagerError(record *workload.Holding) error {
	const (
		managed  = "Cluster %s is managed by %q: "
		takeOver = ". To manage it from here instead, add --take-over"
	)

	if s.HasCopy() {
		return heldf(managed+"to continue from its state, move %s away"+takeOver, s.Cluster.Name, record.Name, s.State.Dir)
	}

	if record.Run.Number == 0 {
		return heldf(managed+"apply the folder there with kubectl"+takeOver, s.Cluster.Name, record.Name)
	}

	return heldf(managed+"to share its state, pass the secrets file that is used there, which is also %s in its state directory"+takeOver,
		s.Cluster.Name, record.Name, local.SecretsFile)
}

// Join updates a locked state from the copy that Find has found. If writes is set, it first waits for any other run.
func (s *Session) Join(ctx context.Context, writes bool) error {
	if err := s.position.load(s.State); err != nil {
		return err
	}

	// The key opens the copy, but another manager wrote it, as when a cluster was adopted twice with the same key.
	if s.HasCopy() && s.State.Created && cmp.Or(s.position.Manager, s.found.ID) != s.found.ID {
		if s.TakeOver || s.position.covers(s.found.Record) {
			return nil
		}

		return s.otherManagerError(s.found)
	}

	if err := s.checkOtherRun(ctx, writes); err != nil {
		return err
	}

	if !s.HasCopy() || (s.State.Created && s.position.covers(s.found.Record)) {
		return nil
	}

	return s.pull()
}

func (s *Session) checkOtherRun(ctx context.Context, writes bool) error {
	switch otherRun := s.HasCopy() && s.found.Run.Active && !s.Standing().Confirmed; {
	case s.deletedElsewhere() && !s.TakeOver:
		return heldf("Cluster %s was deleted by %q: to start again from hosts in maintenance mode or with adopt, delete %s", s.Cluster.Name, s.found.Name, s.State.Dir)
	case otherRun && writes:
		return s.awaitTurn(ctx)
	case otherRun:
		s.notef("The run of %s has not ended, so the cluster may be changing", s.found.Name)
	case s.found == nil && !writes && s.Standing().Shared:
		s.notef("The Kubernetes API is unreachable, so another computer may have a newer state than this one")
	}

	return nil
}

// deletedElsewhere reports whether another computer with this state has deleted the Cluster, and so removed the copy.
func (s *Session) deletedElsewhere() bool {
	deleted := s.found != nil && s.found.Released && len(s.found.State) == 0

	return deleted && s.found.ID == s.position.Manager && !s.position.covers(s.found.Record)
}

// awaitTurn watches another computer's unfinished run for a while, and fails if its record still changes. The record's
// timestamp cannot tell an active run from a killed one, because the computers' clocks may differ.
func (s *Session) awaitTurn(ctx context.Context) error {
	last := s.found.Record
	s.notef("The run of %s has not ended. Waiting up to %s to see whether it is still active", last.Name, silence)

	for begin := time.Now(); time.Since(begin) < silence; {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(time.Second):
		}

		switch err := s.Find(ctx); {
		case err != nil:
			return err
		case !s.HasCopy():
			return heldf("Cluster %s stopped responding or changed hands while %s may still be running: try again", s.Cluster.Name, last.Name)
		case !s.found.Run.Active:
			return nil
		case s.found.Run.Version != last.Run.Version:
			return heldf("Cluster %s is in use by %s: wait for that run, or stop it. The next run then takes over from any computer", s.Cluster.Name, s.found.Name)
		}
	}

	s.notef("That run was killed or cut off at %s. If the Kubernetes API was unreachable then, what it did afterwards is unknown here",
		last.Run.Time.Local().Format(time.DateTime))

	return nil
}

func (s *Session) pull() error {
	s.notef("Continuing from the state that %s stored in the cluster at %s", s.found.Name, s.found.Run.Time.Local().Format(time.DateTime))

	if s.position.Ahead {
		s.notef("This computer's last run had not stored its final state there. Repeat any request that you made then, such as a reboot")
	}

	pulled := *s.archive
	pulled.Record.Foreign = true
	s.position = position{Manager: s.found.ID, Version: s.found.Run.Version, Held: !s.found.Run.Active}

	if err := errors.Join(s.State.Replace(&pulled), writeKey(s.State, s.key, s.Cluster)); err != nil {
		return fmt.Errorf("replace state %s: %w", s.State.Dir, err)
	}

	return s.position.save(s.State)
}

// Current returns the state's objects and a client for the workload cluster, if its copy is known to equal the state.
func (s *Session) Current() (objects local.Objects, cluster client.Client, known bool) {
	if !s.HasCopy() || s.found.Run.Active || s.position.Ahead || !s.position.isAt(s.found.Record) {
		return nil, nil, false
	}

	cluster, err := s.Connect(s.atEndpoint(), s.access)

	return s.archive.Objects, cluster, err == nil
}

// deferNotef keeps a note until the run ends, because the progress may be on the terminal.
func (s *Session) deferNotef(format string, args ...any) {
	if note := fmt.Sprintf(format, args...); !slices.Contains(s.notes, note) {
		s.notes = append(s.notes, note)
	}
}

func (s *Session) notef(format string, args ...any) {
	_, _ = fmt.Fprintf(s.Out, "Note: "+format+"\n", args...)
}
