// SPDX-License-Identifier: Apache-2.0

package up

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/cluster-api/util/secret"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/cli/local"
	"github.com/maesh-dev/ichor/internal/secrets"
	"github.com/maesh-dev/ichor/internal/text/prose"
)

const (
	busyInterval = 500 * time.Millisecond
	idleInterval = 5 * time.Second

	// printDelay hides the statuses that pass within moments.
	printDelay = 2 * time.Second

	// blockedPeriod is how long a blocker must last. A status can be from the previous run, or can precede the first probe of a host.
	blockedPeriod = 20 * time.Second

	// stuckPeriod applies during an operation. One that passed its deadline between two runs is stuck until its node has proved stable.
	stuckPeriod = time.Minute
)

// errStopped is followed by the failure of the process, which Server.Stop returns.
var errStopped = errors.New("the management cluster stopped: run the command again to resume")

// follower prints the progress of a cluster.
type follower struct {
	*run

	started time.Time
	printed map[string]string

	// since holds when each line of the latest progress appeared.
	since map[line]time.Time

	// last is the latest progress, which has been the same since changed.
	last    progress
	changed time.Time

	// complete is true if the last two snapshots had nothing pending. One could combine objects from before and after a change.
	complete bool
}

// follow returns once the cluster is up to date, or with a RefusalError if it is blocked. With forever, only ctx or a failed process ends it.
func (r *run) follow(ctx context.Context, forever bool) error {
	f := &follower{run: r, started: time.Now(), changed: time.Now(), printed: map[string]string{}}

	for {
		finished, err := f.poll(ctx)

		switch {
		case ctx.Err() != nil:
			return f.interrupted()
		case r.server.Failure() != nil:
			return errStopped
		case !forever && (finished || err != nil):
			return err
		}

		interval := busyInterval
		if forever {
			interval = idleInterval
		}

		select {
		case <-ctx.Done():
		case <-time.After(interval):
		}
	}
}

func (f *follower) poll(ctx context.Context) (finished bool, err error) {
	s, err := f.observe(ctx)
	if ctx.Err() != nil {
		return false, ctx.Err()
	}

	if err != nil {
		f.print(line{name: f.Folder.Cluster.Name, text: "Retrying: " + err.Error()})

		return false, f.checkStalled()
	}

	// This continues, because clusterctl move still needs the API server.
	if s.cluster == nil {
		f.last, f.complete = nil, true
		f.print(line{name: f.Folder.Cluster.Name, text: "The Cluster was moved or deleted. Once that command has finished, press Ctrl-C"})

		return false, f.checkStalled()
	}

	current := assess(s)
	f.complete = len(current.pending()) == 0 && slices.Equal(current, f.last)

	if !slices.Equal(current, f.last) {
		f.last, f.changed = current, time.Now()
	}

	// Before the first plan, the statuses are those of the previous run.
	if s.plan.Reason != "" {
		f.printLasting(current)
	}

	if err := f.writeCredentials(ctx); err != nil {
		return false, err
	}

	return f.conclude(s)
}

func (f *follower) conclude(s snapshot) (finished bool, err error) {
	watchEnds := s.lastConfigChange().Add(f.WatchPeriod)
	blockers, period := f.last.blockers(), blockedPeriod

	if len(s.lease) > 0 {
		period = stuckPeriod
	}

	isBlocked := len(blockers) > 0 && time.Since(f.changed) >= period

	switch {
	case (f.complete || isBlocked) && time.Now().Before(watchEnds):
		f.print(line{name: f.Folder.Cluster.Name, text: fmt.Sprintf(
			"Watching the config change until %s, to take it back if the cluster suffers. Ctrl-C skips that", watchEnds.Local().Format(time.TimeOnly))})

		return false, nil
	case f.complete:
		f.print(line{name: f.Folder.Cluster.Name, text: s.plan.Message})

		return true, nil
	case isBlocked:
		return false, refusef("Cluster %s is blocked:%s", f.Folder.Cluster.Name, blockers)
	default:
		return false, f.checkStalled()
	}
}

func (f *follower) checkStalled() error {
	if time.Since(f.changed) < f.Timeout {
		return nil
	}

	return refusef("Cluster %s has made no progress for %s; run the command again to continue:%s", f.Folder.Cluster.Name, f.Timeout, f.last.pending())
}

func (f *follower) interrupted() error {
	if f.complete {
		return nil
	}

	return refusef("interrupted. Until you run the command again, a node stays cordoned if it is, and Talos undoes an unconfirmed config change. "+
		"Unfinished:%s", f.last.pending())
}

func (f *follower) printLasting(current progress) {
	since := map[line]time.Time{}

	for _, l := range current {
		if since[l] = cmp.Or(f.since[l], time.Now()); l.activity == done || time.Since(since[l]) >= printDelay {
			f.print(l)
		}
	}

	f.since = since
}

// print writes the lines that have changed.
func (f *follower) print(lines ...line) {
	for _, l := range lines {
		if l.text != "" && f.printed[l.name] != l.text {
			f.printed[l.name] = l.text
			f.printf("%7s  %s: %s\n", time.Since(f.started).Round(time.Second), l.name, prose.Printable(l.text))
		}
	}
}

// writeCredentials does not wait for the cluster: without a CNI, its Nodes are ready only after the user has installed one.
func (f *follower) writeCredentials(ctx context.Context) error {
	cluster := f.Folder.Cluster

	for _, credentials := range []struct{ file, secret, key string }{
		{local.KubeconfigFile, secret.Name(cluster.Name, secret.Kubeconfig), secret.KubeconfigDataName},
		{local.TalosconfigFile, secrets.TalosconfigName(cluster.Name), secrets.TalosconfigKey},
	} {
		stored := &corev1.Secret{}
		if f.client.Get(ctx, client.ObjectKey{Namespace: cluster.Namespace, Name: credentials.secret}, stored) != nil {
			continue
		}

		path := f.State.Path(credentials.file)
		if written, _ := os.ReadFile(path); bytes.Equal(written, stored.Data[credentials.key]) {
			continue
		}

		if err := f.State.Write(credentials.file, stored.Data[credentials.key]); err != nil {
			return err
		}

		f.print(line{name: credentials.file, text: "Wrote " + path})
	}

	return nil
}
