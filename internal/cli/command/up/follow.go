// SPDX-License-Identifier: Apache-2.0

package up

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/cluster-api/util/secret"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/cli/upstate/local"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

const (
	busyInterval = 500 * time.Millisecond
	idleInterval = 5 * time.Second

	// pollTimeout lets a run notice that etcd has failed. The API server would hold each request for a minute.
	pollTimeout = 15 * time.Second
)

// errStopped is followed by the failure of the process, which Server.Stop returns.
var errStopped = errors.New("the management cluster stopped: run the command again to resume")

type follower struct {
	run *run

	started time.Time
	printed map[string]string

	// noted holds when each printed event last happened, by its name.
	noted map[string]time.Time

	// advised is the failure whose remedies were printed last.
	advised string

	board board

	// screen is nil unless a frame is on the terminal.
	screen *screen

	// forever is true if only ctx, a failed process or a declined question ends the run.
	forever bool

	// last is the latest progress, which has been the same since changed.
	last    progress
	changed time.Time

	// podsAwaited is since when only the system pods have been missing.
	podsAwaited time.Time

	// complete is true if the last two snapshots had nothing pending. One could mix data from before and after a change.
	complete bool
}

// follow shows progress until the cluster is up to date, or is blocked (a RefusalError). With forever, it keeps going.
func (r *run) follow(ctx context.Context, forever bool) error {
	f := &follower{run: r, started: time.Now(), changed: time.Now(), printed: map[string]string{}, forever: forever}
	f.noted = map[string]time.Time{}
	f.board.logged = map[string]line{}

	defer f.closeScreen()

	for {
		finished, err := f.poll(ctx)

		switch {
		case ctx.Err() != nil:
			return f.interrupted(ctx)
		case r.server.Failure() != nil:
			return errStopped
		case !forever && (finished || err != nil):
			return err
		}

		if err := f.askForPending(ctx); err != nil {
			return err
		}

		r.State.RotateLogs()

		interval := busyInterval
		if forever && f.complete {
			interval = idleInterval
		}

		select {
		case <-ctx.Done():
		case <-time.After(interval):
		}
	}
}

// askForPending prompts for the disruptions that the guard has rejected for lack of consent. The controllers retry.
func (f *follower) askForPending(ctx context.Context) error {
	wanted := f.run.guard.Wanted()
	if len(wanted) == 0 {
		return nil
	}

	f.closeScreen()
	wanted.AddResets(f.run.latest.machines, f.run.latest.hosts, f.run.latest.deleting())

	stored, err := manifest.LoadLive(ctx, f.run.client, f.run.Folder.Cluster.Namespace, func(string) {})
	if err != nil {
		stored = nil // The question then names no disks.
	}

	if err := f.run.askWithDisks(ctx, "\nTo continue, this run also:", wanted, stored); err != nil {
		return fmt.Errorf("stopped before that, and the next run asks again unless you remove its cause: %w", err)
	}

	f.changed = time.Now()

	return nil
}

// poll reads the cluster once, updates the display and the credential files, and reports whether the run is finished.
func (f *follower) poll(ctx context.Context) (finished bool, err error) {
	reading, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()

	s, err := f.run.observe(reading)
	if ctx.Err() != nil {
		return false, ctx.Err()
	}

	if err != nil {
		f.print(f.run.Folder.Cluster.Name, "Retrying: "+err.Error())

		return false, f.checkStalled(ctx)
	}

	deletionFinished := s.cluster == nil && f.run.latest.deleting() && !f.forever
	if f.run.latest = s; deletionFinished {
		return true, nil
	}

	// The run does not end here, because a clusterctl move in progress still needs this API server.
	if s.cluster == nil {
		f.last = nil
		f.complete = true
		f.print(f.run.Folder.Cluster.Name, "The Cluster was moved or deleted. Once that command has finished, press Ctrl-C")

		return false, f.checkStalled(ctx)
	}

	current, err := f.withSystemPods(reading, s, assessProgress(s))
	if err != nil {
		return false, err
	}

	for i := range current {
		l := &current[i]
		l.step = f.run.forFolder(l.step)
		l.detail = f.run.forFolder(l.detail)
		l.cause = f.run.forFolder(l.cause)
	}

	f.complete = len(current.pending()) == 0 && slices.Equal(current, f.last) // Two polls in a row must agree.

	if !slices.EqualFunc(current, f.last, line.sameState) {
		f.changed = time.Now()
	}

	f.last = current
	f.board.update(current, time.Now())

	f.printLostQuorum(s)
	f.showIfCurrent(s)

	if f.forever {
		f.printUnasked(reading, s)
	}

	if s.plan.CARotation != "" {
		f.print("Phase", s.plan.CARotation)
	}

	if err := f.writeCredentials(reading); err != nil {
		return false, err
	}

	return f.checkFinished(reading, s)
}

// checkFinished reports whether the run is done, and fails if it is blocked or stalled. A watch period delays both.
func (f *follower) checkFinished(ctx context.Context, s snapshot) (finished bool, err error) {
	watchEnds := f.run.watchEnds(s)
	blockers := f.last.blockers()
	isBlocked := f.board.blockedFor(s.blockedPeriod(), time.Now())

	switch {
	case (f.complete || isBlocked) && time.Now().Before(watchEnds) && s.lostQuorum() == "":
		f.print(f.run.Folder.Cluster.Name, fmt.Sprintf(
			"Watching the config change until %s, to take it back if the cluster suffers. Ctrl-C skips that", watchEnds.Local().Format(time.TimeOnly)))

		return false, nil
	case f.complete:
		f.advised = ""
		f.print(f.run.Folder.Cluster.Name, s.closingLine())

		return true, nil
	case isBlocked && f.forever:
		f.printRemedies(s)

		return false, nil
	case isBlocked:
		if f.screen != nil {
			f.board.omitDetails(blockers)
			f.show(watchEnds)
		}

		return false, refusef("Cluster %s is blocked:%s", f.run.Folder.Cluster.Name, f.explain(ctx, blockers))
	default:
		return false, f.checkStalled(ctx)
	}
}

// printLostQuorum prints how to restore etcd before any line that follows from its loss, and only once.
func (f *follower) printLostQuorum(s snapshot) {
	message := s.lostQuorum()
	f.printChange("Quorum", message)

	if message != "" {
		f.board.omitDetails(progress{{name: s.controlPlane.Name}})
	}
}

// printRemedies prints the cause and the remedies of a failure, once. A lost quorum comes before any other remedy.
func (f *follower) printRemedies(s snapshot) {
	m, state := s.stoppedMachine()
	if m == nil || state.Record.Stuck || s.lostQuorum() != "" {
		return
	}

	if cause := s.hostNamer()(m.Name + ": " + state.Failure.Message); cause != f.advised {
		f.advised = cause
		f.print(f.run.Folder.Cluster.Name, f.run.forFolder(cause)+". "+f.remedies(m, state))
	}
}

func (f *follower) checkStalled(ctx context.Context) error {
	if f.forever || time.Since(f.changed) < f.run.Timeout {
		return nil
	}

	return refusef("Cluster %s has made no progress for %s; run the command again to continue:%s", f.run.Folder.Cluster.Name, f.run.Timeout, f.explain(ctx, f.last.pending()))
}

// showIfCurrent shows the board, unless its data may be from the previous run: there is no plan yet, or a failed node
// has not reported its version. Such a node may be unreachable, so it delays the board by at most blockedPeriod.
func (f *follower) showIfCurrent(s snapshot) {
	unconfirmed := time.Since(f.started) < blockedPeriod && slices.ContainsFunc(s.plan.Nodes, func(row schedule.Row) bool {
		return row.Reason == controlplanev1.OperationFailedReason && row.Current.Version == ""
	})

	if (s.plan.Reason != "" && !unconfirmed) || s.deleting() {
		f.show(f.run.watchEnds(s))
	}
}

// show draws the board on a terminal, and otherwise logs its changes.
func (f *follower) show(watchEnds time.Time) {
	for _, failure := range f.board.newFailures() {
		f.print(failure.name, failure.text())
	}

	f.printWarnings()

	if !f.run.Live {
		if !f.forever {
			f.board.omitDetails(f.last.blockers())
		}

		for _, l := range f.board.unloggedLines(time.Now()) {
			f.print(l.name, l.text())
		}

		return
	}

	if f.screen == nil {
		f.screen = newScreen(f.run.Out)
	}

	f.screen.draw(newFrame(f.board.rows, f.started, watchEnds, time.Now()))
}

func (f *follower) printWarnings() {
	for _, warning := range f.run.newWarnings() {
		f.print("Warning", f.run.forFolder(warning))
	}
}

func (f *follower) closeScreen() {
	if f.screen != nil {
		f.screen.close()
		f.screen = nil
	}
}

// print writes a line with the elapsed time, unless the text repeats the last one printed for that name.
func (f *follower) print(name, text string) {
	if f.printed[name] == text {
		return
	}

	out := f.run.Out
	if f.screen != nil {
		out = f.screen
	}

	f.printed[name] = text
	_, _ = fmt.Fprintf(out, "%7s  %s: %s\n", time.Since(f.started).Round(time.Second), name, prose.Printable(text))
}

// writeCredentials saves the kubeconfig and talosconfig once they exist. A user may need them to install a CNI.
func (f *follower) writeCredentials(ctx context.Context) error {
	cluster := f.run.Folder.Cluster

	for _, credentials := range []struct{ file, secret, key string }{
		{local.KubeconfigFile, secret.Name(cluster.Name, secret.Kubeconfig), secret.KubeconfigDataName},
		{local.TalosconfigFile, secrets.TalosconfigName(cluster.Name), secrets.TalosconfigKey},
	} {
		stored := &corev1.Secret{}
		if f.run.reader.Get(ctx, client.ObjectKey{Namespace: cluster.Namespace, Name: credentials.secret}, stored) != nil {
			continue
		}

		path := f.run.State.Path(credentials.file)
		if written, _ := os.ReadFile(path); bytes.Equal(written, stored.Data[credentials.key]) {
			continue
		}

		if err := f.run.State.Write(credentials.file, stored.Data[credentials.key]); err != nil {
			return err
		}

		f.print(credentials.file, "Wrote "+path+f.run.validity(credentials.file))
	}

	return nil
}
