// SPDX-License-Identifier: Apache-2.0

package scenario

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"path"
	"sync"
	"sync/atomic"

	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/util/sets"
	apirequest "k8s.io/apiserver/pkg/endpoints/request"

	"github.com/maesh-dev/ichor/test/framework/installation"
)

// Request is a request of a manager to the management cluster.
type Request struct {
	// Method is the HTTP method. Resource includes the subresource, as in "machines/status".
	Method, Resource, Name string
	Body                   []byte

	// Status is the HTTP status of the reply, or 0 before the request is sent.
	Status int
}

// Writes reports whether the request changes an object.
func (r Request) Writes() bool { return r.Method != http.MethodGet }

// Answered reports whether the API server has handled the request.
func (r Request) Answered() bool { return r.Status != 0 }

// Stored reports whether the API server has stored a write.
func (r Request) Stored() bool {
	return r.Writes() && r.Answered() && r.Status < http.StatusMultipleChoices
}

// Fate is what happens to a request or to its reply.
type Fate int

const (
	// Pass delivers it.
	Pass Fate = iota
	// Drop loses it.
	Drop
	// Kill loses it, and everything else that the manager sends.
	Kill
)

// Victim is a manager whose requests a scenario can drop, and which it can kill. A killed manager reaches no API
// server, but keeps running until it is restarted.
type Victim struct {
	scenario *Scenario
	provider installation.Provider

	// dead belongs to the current process.
	dead atomic.Pointer[atomic.Bool]

	judging sync.Mutex
	judge   func(Request) Fate
}

// Intercept restarts a manager as a Victim, until the test ends. judge sees each write and each read of one object,
// except for Events: before it is sent, and again with its reply. Its calls do not overlap. All scenarios share the
// managers, so the test cannot be parallel.
func (s *Scenario) Intercept(provider installation.Provider, judge func(Request) Fate) *Victim {
	v := &Victim{scenario: s, provider: provider, judge: judge}

	s.t.Cleanup(v.Release)
	v.Restart()

	return v
}

// Restart replaces a manager with a new process, which has nothing in memory.
func (s *Scenario) Restart(provider installation.Provider) {
	s.t.Helper()
	s.Expect(s.RestartManager(context.WithoutCancel(s.Ctx), provider, nil)).To(Succeed())
}

// Restart replaces the manager, dead or alive, with another victim.
func (v *Victim) Restart() {
	dead := &atomic.Bool{}
	wrap := func(next http.RoundTripper) http.RoundTripper { return interceptor{v, dead, next} }

	// The old process must not finish its work while it stops.
	if old := v.dead.Swap(dead); old != nil {
		old.Store(true)
	}

	v.scenario.Expect(v.scenario.RestartManager(context.WithoutCancel(v.scenario.Ctx), v.provider, wrap)).To(Succeed())
}

// Release replaces the victim with an ordinary manager.
func (v *Victim) Release() { v.scenario.Restart(v.provider) }

// Kill kills the manager.
func (v *Victim) Kill() { v.dead.Load().Store(true) }

// Dead reports whether the manager was killed since its last start.
func (v *Victim) Dead() bool { return v.dead.Load().Load() }

var (
	errDropped = errors.New("the test dropped the request or its reply")

	requestParser = apirequest.RequestInfoFactory{APIPrefixes: sets.NewString("api", "apis"), GrouplessAPIPrefixes: sets.NewString("api")}
)

// interceptor is the transport of one process of a Victim.
type interceptor struct {
	victim *Victim
	dead   *atomic.Bool
	next   http.RoundTripper
}

func (i interceptor) RoundTrip(sent *http.Request) (*http.Response, error) {
	info, err := requestParser.NewRequestInfo(sent)
	if err != nil {
		return nil, err
	}

	// A manager that is killed as it starts must still fill its cache, or the start would fail.
	fillsCache := !info.IsResourceRequest || info.Verb == "list" || info.Verb == "watch"
	if fillsCache || info.Resource == "events" {
		return i.next.RoundTrip(sent)
	}

	request := Request{Method: sent.Method, Resource: path.Join(info.Resource, info.Subresource), Name: info.Name}

	if sent.Body != nil {
		if request.Body, err = io.ReadAll(sent.Body); err != nil {
			return nil, err
		}

		sent.Body = io.NopCloser(bytes.NewReader(request.Body))
	}

	if !i.passes(request) {
		return nil, errDropped
	}

	response, err := i.next.RoundTrip(sent)
	if err != nil {
		return nil, err
	}

	if request.Status = response.StatusCode; !i.passes(request) {
		return nil, errors.Join(errDropped, response.Body.Close())
	}

	return response, nil
}

func (i interceptor) passes(request Request) bool {
	i.victim.judging.Lock()
	defer i.victim.judging.Unlock()

	if i.dead.Load() {
		return false
	}

	fate := i.victim.judge(request)
	if fate == Kill {
		i.dead.Store(true)
	}

	return fate == Pass
}
