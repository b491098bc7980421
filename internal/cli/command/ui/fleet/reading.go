// SPDX-License-Identifier: Apache-2.0

package fleet

import (
	"context"
	"maps"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

const (
	// readTimeout limits a read from a cluster or a node. Listing 10,000 Longhorn volumes takes a fraction of it.
	readTimeout = 2 * time.Minute

	// grace is how long a value may be overdue before it is marked as stale.
	grace = 5 * time.Second
)

// NoticeKind classifies a Notice.
type NoticeKind string

// The kinds of notices.
const (
	// Loading means that the first read has not finished.
	Loading NoticeKind = "Loading"

	// Unavailable means that there is no data.
	Unavailable NoticeKind = "Unavailable"

	// Stale means that the data is from an earlier read.
	Stale NoticeKind = "Stale"

	// Note is a remark on data that is current.
	Note NoticeKind = "Note"
)

// Notice explains why data is missing or may be wrong. It contains no secrets.
type Notice struct {
	Kind    NoticeKind
	Message string

	// AsOf is when stale data was last known to be current.
	AsOf time.Time
}

// failure describes a failed read. asOf is zero if no read has ever succeeded.
func failure(what string, err error, asOf time.Time) Notice {
	notice := Notice{Kind: Stale, Message: "Failed to read " + what + ": " + prose.Shorten(err.Error()), AsOf: asOf}
	if asOf.IsZero() {
		notice.Kind = Unavailable
	}

	if apierrors.IsForbidden(err) {
		notice.Message += ". Grant this RBAC permission to see the data"
	}

	return notice
}

// Reading is a value with the notices about it. Value is the zero value unless Known is set.
type Reading[T any] struct {
	Value   T
	Known   bool
	Notices []Notice
}

func note[T any](message string) Reading[T] {
	return Reading[T]{Notices: []Notice{{Kind: Note, Message: message}}}
}

// poll caches a value that is slow to read, and refreshes it in the background for as long as it is requested.
type poll[T any] struct {
	// ctx ends the reads. They outlive the request that starts them.
	ctx      context.Context
	what     string
	interval time.Duration

	mu            sync.Mutex
	value         T
	err           error
	read, checked time.Time

	// running is closed when the current read ends. It is nil if there is none.
	running chan struct{}
}

// get returns the cached value, and starts a refresh once the interval has passed. It waits for that refresh, at most
// until ctx is done, only if the value is missing or overdue.
func (p *poll[T]) get(ctx context.Context, read func(context.Context) (T, error)) Reading[T] {
	if running, overdue := p.start(read); overdue {
		select {
		case <-running:
		case <-ctx.Done():
		}
	}

	p.mu.Lock()
	defer p.mu.Unlock()

	result := Reading[T]{Value: p.value, Known: !p.read.IsZero()}

	switch {
	case p.err != nil:
		result.Notices = []Notice{failure(p.what, p.err, p.read)}
	case !result.Known:
		result.Notices = []Notice{{Kind: Loading, Message: "Reading " + p.what}}
	case p.overdue():
		result.Notices = []Notice{{Kind: Stale, Message: "Still reading " + p.what, AsOf: p.read}}
	}

	return result
}

func (p *poll[T]) overdue() bool { return time.Since(p.checked) > p.interval+grace }

// start begins a refresh if one is due. It returns a channel that closes when the current refresh ends.
func (p *poll[T]) start(read func(context.Context) (T, error)) (running <-chan struct{}, overdue bool) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if p.running == nil && time.Since(p.checked) >= p.interval {
		p.running = make(chan struct{})

		go p.refresh(read)
	}

	return p.running, p.overdue()
}

func (p *poll[T]) refresh(read func(context.Context) (T, error)) {
	ctx, cancel := context.WithTimeout(p.ctx, readTimeout)
	defer cancel()

	value, err := read(ctx)

	p.mu.Lock()
	defer p.mu.Unlock()

	p.err = err
	p.checked = time.Now()

	if err == nil {
		p.value = value
		p.read = p.checked
	}

	close(p.running)
	p.running = nil
}

// polls holds one poll for each object, and forgets those that are no longer requested.
type polls[T any] struct {
	ctx      context.Context
	interval time.Duration

	mu    sync.Mutex
	byKey map[string]*poll[T]
}

func newPolls[T any](ctx context.Context, interval time.Duration) *polls[T] {
	return &polls[T]{ctx: ctx, interval: interval, byKey: map[string]*poll[T]{}}
}

// of returns the poll with the key what, which must name one object. Creating a poll also drops the idle ones.
func (p *polls[T]) of(what string) *poll[T] {
	p.mu.Lock()
	defer p.mu.Unlock()

	if p.byKey[what] == nil {
		maps.DeleteFunc(p.byKey, func(_ string, each *poll[T]) bool { return each.idle() })

		p.byKey[what] = &poll[T]{ctx: p.ctx, what: what, interval: p.interval}
	}

	return p.byKey[what]
}

func (p *poll[T]) idle() bool {
	p.mu.Lock()
	defer p.mu.Unlock()

	return p.running == nil && !p.checked.IsZero() && time.Since(p.checked) > idleTimeout
}
