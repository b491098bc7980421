// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"context"
	"fmt"
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/maesh-dev/ichor/test/framework/process"
)

const (
	// etcdRestart is how long a process of etcd that has ended is left alone, as by Talos.
	etcdRestart = 5 * time.Second
	// A member is asked often until it answers, and now and then afterwards.
	etcdAsksSoon  = 250 * time.Millisecond
	etcdAsksLater = 10 * time.Second
	// etcdLost is how long a member that runs may answer nobody before its service is not healthy. Talos asks every 20 seconds, and waits for 15. Sooner
	// would be a trap: on a machine that is busy, each slow answer would cost an API server that then has to start again.
	etcdLost = 35 * time.Second
)

// keep starts the process again whenever it has ended, for ever, and asks the member whether the cluster agrees, until ctx is done. Source: Talos,
// internal/app/machined/pkg/system/services/etcd.go, Runner.
func (e *realEtcd) keep(ctx context.Context, proc *process.Process) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	var answered time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-proc.Done():
			answered = time.Time{}
			e.learn(proc, false)
			if proc = e.restart(ctx); proc == nil {
				return
			}
			e.learn(proc, false)
			timer.Reset(0)
		case <-timer.C:
			next := etcdAsksSoon
			if e.asked(ctx, proc) == nil {
				answered, next = time.Now(), etcdAsksLater
			}
			e.learn(proc, time.Since(answered) < etcdLost)
			timer.Reset(next)
		}
	}
}

// restart tries until the process runs again. It is nil if ctx is done before.
func (e *realEtcd) restart(ctx context.Context) *process.Process {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(etcdRestart):
		}
		if proc, err := e.launch(ctx, "existing", e.alone()); err == nil {
			return proc
		}
	}
}

// asked reads any key at the member, unless its process ends meanwhile.
func (e *realEtcd) asked(ctx context.Context, proc *process.Process) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		select {
		case <-proc.Done():
			cancel()
		case <-ctx.Done():
		}
	}()
	return e.with(ctx, []string{e.address}, func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.Get(ctx, "health")
		return err
	})
}

// learn notes what is known of the member.
func (e *realEtcd) learn(proc *process.Process, agrees bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.proc == proc && e.agrees == agrees {
		return
	}
	e.proc, e.agrees = proc, agrees
	if e.changed != nil {
		close(e.changed)
		e.changed = nil
	}
}

func (e *realEtcd) consents() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.agrees && e.proc != nil && !e.proc.Ended()
}

func (e *realEtcd) watch() <-chan struct{} {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.changed == nil {
		e.changed = make(chan struct{})
	}
	return e.changed
}

// stop ends the member's process for good, or waits until it has given up to start.
func (e *realEtcd) stop() {
	e.starting.Lock()
	defer e.starting.Unlock()
	if !e.started() {
		return
	}
	e.release()
	<-e.kept
	e.mu.Lock()
	proc := e.proc
	e.mu.Unlock()
	// A member that was removed ends by itself, which is no news here.
	_ = proc.Kill()
	e.learn(nil, false)
}

// crash ends the process as a failure of its own does.
func (e *realEtcd) crash() error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.proc == nil {
		return errNotRunning
	}
	if err := e.proc.Signal(syscall.SIGKILL); err != nil {
		return fmt.Errorf("etcd: %w", err)
	}
	<-e.proc.Done()
	return nil
}
