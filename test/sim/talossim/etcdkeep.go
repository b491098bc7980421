// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"context"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/maesh-dev/ichor/internal/adapter/process"
)

const (
	// etcdRestart is Talos' delay before it restarts an exited etcd.
	etcdRestart = 5 * time.Second
	// These are the intervals of the health probes of an etcd member: short until the member responds, and longer afterwards.
	etcdAsksSoon  = 250 * time.Millisecond
	etcdAsksLater = 10 * time.Second
	// etcdLost is how long a running etcd member may be unresponsive before its Talos service is unhealthy. Talos probes
	// every 20 seconds with a 15-second timeout. With a shorter limit, every slow response on a busy host would restart an
	// API server.
	etcdLost = 35 * time.Second
)

// keep restarts the process whenever it exits, and probes the member with linearizable reads, until ctx is done.
// Source: Talos, internal/app/machined/pkg/system/services/etcd.go, Runner.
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
				answered = time.Now()
				next = etcdAsksLater
			}
			e.learn(proc, time.Since(answered) < etcdLost)
			timer.Reset(next)
		}
	}
}

// restart retries until the process runs again. It returns nil if ctx is done first.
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

// asked probes the etcd member by reading a key, and gives up if its process exits.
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

// learn records the result of probing the etcd member.
func (e *realEtcd) learn(proc *process.Process, agrees bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.proc == proc && e.agrees == agrees {
		return
	}
	e.proc = proc
	e.agrees = agrees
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

// stop stops the member's process without restarting it, or waits until a pending start is abandoned.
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
	// Ignore the error: the process of a removed etcd member may already have exited.
	_ = proc.Kill()
	e.learn(nil, false)
}
