// SPDX-License-Identifier: Apache-2.0

package share

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"maps"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/util/retry"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/cli/upstate/local"
	"github.com/maesh-dev/ichor/internal/core/holder"
)

// commitTimeout is how long after its admission a write may still reach etcd.
const commitTimeout = time.Minute

// UnreachableError reports that the Kubernetes API did not store the copy.
type UnreachableError struct{ error }

func (e *UnreachableError) Unwrap() error { return e.error }

// IgnoreUnreachable returns nil for an UnreachableError.
func IgnoreUnreachable(err error) error {
	if _, unreachable := errors.AsType[*UnreachableError](err); unreachable {
		return nil
	}

	return err
}

// holding is the part of a Session that Hold starts. The Session's mutex guards it, except for the announcements.
type holding struct {
	export func(context.Context) (local.Objects, error)
	stop   func()

	// lose ends the run, and lost is why.
	lose func(error)
	lost error

	// announcements holds an *announcement for each key that a controller is about to write.
	announcements sync.Map

	// begun and ended are the times of the last attempt to write the copy, and failure is its result.
	begun, ended time.Time
	failure      error

	// attempt is the ID of this run's write whose result is unknown.
	attempt string

	keyChosen, claimed, wasAhead bool

	notes []string

	// gone is true once the Cluster has been moved or deleted.
	gone bool
}

// announcement is an object as a controller is about to store it.
type announcement struct {
	content []byte
	time    time.Time

	// replaced is what etcd had for the key at the first export.
	replaced []byte
}

// Hold starts a run that may change the state, and stores the state in the workload cluster periodically until Release.
// It calls lose if another holder appears. After an UnreachableError the run stays active, and the caller may continue.
func (s *Session) Hold(ctx context.Context, export func(context.Context) (local.Objects, error), lose func(error)) error {
	s.export = export
	s.lose = lose
	s.wasAhead = s.position.Ahead
	s.position.Ahead = true
	s.State.Settled = ""

	if err := errors.Join(s.State.Save(), s.position.save(s.State)); err != nil {
		return err
	}

	err := s.Push(ctx)

	ctx, cancel := context.WithCancel(ctx)

	var renewal sync.WaitGroup

	renewal.Go(func() {
		for ticker := time.Tick(interval); ctx.Err() == nil; {
			select {
			case <-ctx.Done():
			case <-ticker:
				_ = s.Push(ctx) // Release reports a lasting failure.
			}
		}
	})

	s.stop = func() { cancel(); renewal.Wait() }

	return err
}

// Abandon ends a run that has changed nothing. Unlike Release, it writes nothing to the workload cluster.
func (s *Session) Abandon() error {
	s.stop()
	s.stop = nil
	s.position.Ahead = s.wasAhead

	return s.position.save(s.State)
}

// Prevail records that the run installs or resets a host while offline, so this state wins over the cluster's copy.
func (s *Session) Prevail() error {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.position.Prevails = true

	return s.position.save(s.State)
}

// Standing is what a state directory knew about the cluster when a command began.
type Standing struct {
	// LastHolder is true if no other computer is known to have held the cluster after this one.
	LastHolder bool

	// Shared is true if the cluster has ever had a copy of the state.
	Shared bool

	// Confirmed is true if the cluster's record shows that no other computer has held it since.
	Confirmed bool

	// OtherCA is true if the API server has a CA that this computer does not know, as after a colleague's rotation.
	OtherCA bool
}

// Standing reports what is known about whether this state is the latest. It must be called between Join and Hold.
func (s *Session) Standing() Standing {
	shared := s.position.Version.Number > 0

	return Standing{
		LastHolder: s.position.Held || !shared, Shared: shared, OtherCA: s.otherCA,
		Confirmed: s.position.Held && s.found != nil && s.position.isAt(s.found.Record),
	}
}

// Announce stores the state in the workload cluster, including an object that a controller is about to write at key.
func (s *Session) Announce(ctx context.Context, key string, content []byte) error {
	s.announcements.Store(key, &announcement{content: content, time: time.Now()})

	err := s.Push(ctx)
	if IgnoreUnreachable(err) != nil {
		s.Retract(key)
	}

	return err
}

// Retract removes the announcement of a write that is rejected.
func (s *Session) Retract(key string) { s.announcements.Delete(key) }

// Push stores the state in the workload cluster. Concurrent callers share one write, or the error of a failed one.
func (s *Session) Push(ctx context.Context) error {
	called := time.Now()

	s.mu.Lock()
	defer s.mu.Unlock()

	if shared := s.begun.After(called) || (s.failure != nil && s.ended.After(called)); !shared {
		s.begun = time.Now()
		s.failure = s.push(ctx, true)
		s.ended = time.Now()
	}

	return s.failure
}

// Release stores the final state and marks the run as ended, for other computers. The controllers must have stopped.
func (s *Session) Release(ctx context.Context) {
	if s.stop == nil {
		return
	}

	s.stop()
	s.announcements.Clear()

	s.mu.Lock()
	defer s.mu.Unlock()

	lostBefore := s.lost != nil

	if err := s.push(context.WithoutCancel(ctx), false); err != nil && !s.gone && s.position.Version.Number > 0 && !lostBefore {
		s.deferNotef("Only this computer has the latest state, because the cluster's copy could not be updated: %v. "+
			"Run 'clusterctl-ichor up' here again before another computer does", err)
	}

	for _, note := range s.notes {
		s.notef("%s", note)
	}
}

// push calls write, and retries a conflict with the control-plane manager. If another holder appears, it calls lose.
func (s *Session) push(ctx context.Context, active bool) error {
	if s.lost != nil {
		return s.lost
	}

	raced := func(err error) bool { return apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) }

	err := retry.OnError(retry.DefaultRetry, raced, func() error { return s.write(ctx, active) })
	if _, heldByOther := errors.AsType[*HeldError](err); heldByOther {
		s.lost = err
		s.position.Held = false
		s.lose(err)

		return errors.Join(err, s.position.save(s.State))
	}

	return err
}

// write stores this state in the workload cluster, unless another manager holds that. active marks the run as still in
// progress. It does nothing before the cluster has a key and an API server, or after the Cluster has moved away.
func (s *Session) write(ctx context.Context, active bool) error {
	archive, cluster, err := s.snapshot(ctx)
	if err != nil || !s.keyChosen || s.awaitsFirstAPIServer(ctx, archive, cluster) {
		return err
	}

	self := holder.ManagerOf(cluster, s.Name)

	if s.position.Manager == "" {
		s.position.Manager = self.ID

		if err := s.position.save(s.State); err != nil {
			return err
		}
	}

	c, record, err := s.read(ctx, s.access, max(contactTimeout, 2*s.latency))
	if err != nil {
		return &UnreachableError{err}
	}

	if s.gone = self.ID == ""; s.gone && record.ID != s.position.Manager {
		return nil
	}

	if err := s.admit(record, self); err != nil {
		// A move may have removed the local Cluster since the snapshot. Another holder is then expected.
		if _, cluster, failure := s.snapshot(ctx); failure == nil && cluster.UID == "" {
			return nil
		}

		return err
	}

	if record.State, err = s.seal(archive); err != nil {
		return err
	}

	return s.store(ctx, c, record, active)
}

// store writes the record's next version. It first saves the write's ID locally, to recognize it if the reply is lost.
func (s *Session) store(ctx context.Context, c client.Writer, record *workload.Holding, active bool) error {
	s.attempt = cmp.Or(s.attempt, rand.Text())
	s.position.Pending = s.attempt
	record.Name = s.Name
	record.Run = holder.Run{Version: holder.Version{Number: max(record.Run.Number, s.position.Version.Number) + 1, ID: s.attempt}, Active: active, Time: time.Now()}

	if err := s.position.save(s.State); err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()

	if err := record.Write(ctx, c); err != nil {
		return &UnreachableError{err}
	}

	s.position = position{Manager: record.ID, Version: record.Run.Version, Held: true, Ahead: active, Ended: s.position.Ended}
	s.attempt = ""
	s.claimed = true

	return s.position.save(s.State)
}

// awaitsFirstAPIServer reports whether a new cluster has no API server yet, so that a write would only time out.
func (s *Session) awaitsFirstAPIServer(ctx context.Context, archive *local.Archive, cluster *clusterv1.Cluster) bool {
	reader := local.Reader{Objects: archive.Objects, Scheme: s.Scheme}
	tcp := &controlplanev1.TalosControlPlane{}
	_ = reader.Get(ctx, client.ObjectKey{Namespace: cluster.Namespace, Name: cluster.Spec.ControlPlaneRef.Name}, tcp) // A missing one counts as not running.

	running := tcp.Spec.Origin == controlplanev1.OriginAdopted || conditions.IsTrue(tcp, controlplanev1.InitializedCondition)

	return !running && s.position.Version.Number == 0
}

// admit makes self the holder in a record, or returns a HeldError if the record has another manager or a newer state.
func (s *Session) admit(record *workload.Holding, self holder.Manager) error {
	self.ID = cmp.Or(self.ID, s.position.Manager)
	neverShared := record.ID == self.ID && record.Run.Number == 0
	vacant := record.ID == "" || (record.ID != self.ID && record.Released)

	switch {
	case record.ID == self.ID && s.position.isAt(record.Record):
		if record.Run.ID == s.attempt {
			s.attempt = "" // The write whose result was unknown has succeeded.
		}

		s.position.Version = record.Run.Version
	case neverShared, vacant, s.position.covers(record.Record):
	case s.takesOver(record, self):
		if record.ID != self.ID {
			s.position.Ended = termOf(record.Record) // An etcd restore can bring the replaced record back.
		}
	case record.ID != self.ID || !s.canDecrypt(record):
		return s.otherManagerError(record)
	default:
		return heldf("%s has taken Cluster %s over, so this run has stopped: run the command again to continue from its state", record.Name, s.Cluster.Name)
	}

	record.Record = record.HeldBy(self)

	return nil
}

// takesOver reports whether --take-over applies to the record: it is another manager's, or its state cannot be
// decrypted. The flag works once in a run, and never discards a newer state that this computer could resume.
func (s *Session) takesOver(record *workload.Holding, self holder.Manager) bool {
	unreadable := s.found != nil && !s.HasCopy() && record.Run.Version == s.found.Run.Version

	return s.TakeOver && !s.claimed && (record.ID != self.ID || unreadable)
}

func (s *Session) canDecrypt(record *workload.Holding) bool {
	_, ok := s.key.Open(record.State)

	return ok
}

// snapshot returns the state with the announced writes. The Cluster is empty if it does not exist.
func (s *Session) snapshot(ctx context.Context) (*local.Archive, *clusterv1.Cluster, error) {
	// Read the record before the objects, so that it never lists a manifest as applied that the objects lack.
	record, recordErr := s.State.Saved()
	objects, err := s.export(ctx)

	if err := cmp.Or(recordErr, err); err != nil {
		return nil, nil, err
	}

	maps.Copy(objects, s.announced(objects))

	reader := local.Reader{Objects: objects, Scheme: s.Scheme}
	cluster := &clusterv1.Cluster{}
	err = reader.Get(ctx, client.ObjectKeyFromObject(s.Cluster), cluster)

	return &local.Archive{Record: record, Objects: objects}, cluster, cmp.Or(client.IgnoreNotFound(err), s.chooseKey(ctx, reader), s.followEndpoint(cluster))
}

// announced returns the writes that the webhook has passed to Announce, and that have not reached etcd yet. It forgets
// each once the stored object changes, or after commitTimeout.
func (s *Session) announced(stored local.Objects) local.Objects {
	pending := local.Objects{}

	for untyped, value := range s.announcements.Range {
		key := untyped.(string)
		a := value.(*announcement)
		if a.replaced == nil {
			a.replaced = stored[key]
		}

		if stored[key] != nil && bytes.Equal(a.replaced, stored[key]) && time.Since(a.time) < commitTimeout {
			pending[key] = a.content
		} else {
			s.announcements.CompareAndDelete(key, a)
		}
	}

	return pending
}

// seal encrypts the state. It returns nil if the Cluster is gone or the result is too large for a Secret.
func (s *Session) seal(archive *local.Archive) ([]byte, error) {
	encoded, err := archive.Encode()
	if err != nil || s.gone {
		return nil, err
	}

	sealed := s.key.Seal(encoded)
	if len(sealed) <= corev1.MaxSecretSize {
		return sealed, nil
	}

	s.deferNotef("The state has outgrown a Secret, so only this computer can manage the cluster. Back up %s, or move to a management cluster", s.State.Dir)

	return nil, nil
}
