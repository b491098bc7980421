// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/siderolabs/talos/pkg/machinery/role"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
)

// Roles that Talos requires for each call. Source: Talos, internal/app/machined/pkg/system/services/machined.go, rules.
//
//	Version, ServiceList, List, EtcdStatus, EtcdMemberList, EtcdAlarmList, resources    os:reader
//	Bootstrap, EtcdForfeitLeadership, EtcdLeaveCluster, EtcdRemoveMemberByID            os:admin
//	Shutdown                                                                            os:operator
const (
	reader   = role.Reader
	operator = role.Operator
	admin    = role.Admin
)

// stagger is the delay before the next route is tried in parallel.
const stagger = time.Second

// session is a connection to a node whose identity has been verified.
type session struct {
	nodes *Nodes
	m     *Machine
	route candidate
	conn  *connection
	role  role.Role

	facts facts
	proof proof

	// reused is true if an earlier call has used the session, and failed if a call has lost its connection.
	reused bool
	failed atomic.Bool
}

// open returns a session, which the caller must close, on the first working route to a Machine's node.
func (n *Nodes) open(ctx context.Context, m *Machine, asRole role.Role) (*session, error) {
	routes, why := n.reach.candidates(m, n.shared)
	if len(routes) == 0 {
		return nil, &nodeError{ErrNoAddress, why}
	}

	// Try the last working route first.
	if last := n.cluster.lastRoute(m.Name); slices.Contains(routes, last) {
		routes = slices.Insert(slices.DeleteFunc(routes, func(route candidate) bool { return route == last }), 0, last)
	}

	s, err := n.race(ctx, m, routes, asRole)
	if err != nil {
		return nil, withUntriedRoutes(err, why)
	}

	n.cluster.recordRoute(m.Name, s.route)

	return s, nil
}

// withUntriedRoutes appends why, a note about routes that were not tried, to err if another route could have helped.
func withUntriedRoutes(err error, why string) error {
	fault, ok := errors.AsType[*nodeError](err)
	if why == "" || !ok || !slices.Contains(routeDependentErrors, fault.class) {
		return err
	}

	return &nodeError{fault.class, fault.message + "; " + why}
}

// routeDependentErrors lists the error classes after which another route may succeed.
var routeDependentErrors = []error{ErrUnreachable, ErrSlow, ErrForeign, ErrOtherCA, ErrAnotherNode, ErrNoAddress}

type attempt struct {
	session *session
	err     error
}

// race tries the routes with staggered starts, and returns the first success or else the most informative error.
func (n *Nodes) race(ctx context.Context, m *Machine, routes []candidate, asRole role.Role) (*session, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	results := make(chan attempt, len(routes))
	started := 0
	next := func() {
		if started < len(routes) {
			route := routes[started]
			started++

			go func() {
				s, err := n.try(ctx, m, route, asRole)
				results <- attempt{s, err}
			}()
		}
	}

	next()

	ticker := time.NewTicker(stagger)
	defer ticker.Stop()

	var failures []error

	for len(failures) < len(routes) {
		select {
		case <-ticker.C:
			next()
		case result := <-results:
			if result.err == nil {
				go discardOthers(results, started-len(failures)-1)

				return result.session, nil
			}

			failures = append(failures, result.err)

			next()
		}
	}

	return nil, mostRelevantError(failures)
}

func discardOthers(results <-chan attempt, pending int) {
	for range pending {
		if result := <-results; result.err == nil {
			result.session.close()
		}
	}
}

// errorsByRelevance ranks error classes, most informative first. A response outranks a timeout.
var errorsByRelevance = []error{
	ErrMaintenance, ErrAnotherNode, ErrClock, ErrRefused, ErrForeign, ErrNotReady, ErrFailed, ErrPrecondition, ErrUnsupported, ErrSlow, ErrUnreachable,
}

func mostRelevantError(failures []error) error {
	rank := func(err error) int {
		if at := slices.IndexFunc(errorsByRelevance, func(class error) bool { return errors.Is(err, class) }); at >= 0 {
			return at
		}

		return len(errorsByRelevance)
	}

	return slices.MinFunc(failures, func(a, b error) int { return rank(a) - rank(b) })
}

// try connects over one route, and returns a session if the responding node is the Machine's.
func (n *Nodes) try(ctx context.Context, m *Machine, route candidate, asRole role.Role) (*session, error) {
	conn, err := n.cluster.connect(route.dial, n.behindEndpoints, asRole)
	if err != nil {
		return nil, err
	}

	s := &session{nodes: n, m: m, route: route, conn: conn, role: asRole}

	if err := s.verifyIdentity(ctx); err != nil {
		s.close()

		if m.fallback().has(route) {
			return nil, explainFallback(err, route)
		}

		return nil, n.explain(ctx, err, route)
	}

	return s, nil
}

// verifyIdentity reads the node's facts, and fails unless they show that it is the Machine's node. A node at a last
// known address must also match the recorded identity.
func (s *session) verifyIdentity(ctx context.Context) error {
	recorded := s.m.fallback()
	nameSuffices := s.m.NodeName != "" && !recorded.has(s.route)

	var err error

	// A reader observes the node, and needs the details anyway.
	s.facts, err = s.readFacts(ctx, s.role == reader || !nameSuffices)
	if err == nil && s.facts.nodeName == "" {
		err = s.readDetails(ctx, &s.facts.details)
	}

	if err != nil {
		return err
	}

	if recorded.has(s.route) {
		if err := recorded.verify(s.facts); err != nil {
			return err
		}
	}

	s.proof, err = s.nodes.identify(s.m, s.facts)

	return err
}

// explain returns ErrMaintenance in place of err if a node with an untrusted certificate is in maintenance mode.
func (n *Nodes) explain(ctx context.Context, err error, route candidate) error {
	if isUntrusted(err) && route.node == "" && n.cluster.inMaintenance(ctx, route) {
		return &nodeError{ErrMaintenance, "its node at " + route.String() + " is in maintenance mode: it has no configuration or rejected it; check its console"}
	}

	return err
}

func isUntrusted(err error) bool { return errors.Is(err, ErrForeign) || errors.Is(err, errStarting) }

func (s *session) close() { s.conn.release() }

// outgoing adds the target node to the context's gRPC metadata if the route goes through a proxying endpoint.
func (s *session) outgoing(ctx context.Context) context.Context {
	if s.route.node == "" {
		return ctx
	}

	return metadata.AppendToOutgoingContext(ctx, "node", s.route.node)
}

// readTimeout is half the node timeout, so that a hung read leaves time for the next.
func (s *session) readTimeout() time.Duration { return s.nodes.cluster.timeout / 2 }

func (s *session) query(ctx context.Context, call func(context.Context) error) error {
	return s.call(ctx, s.readTimeout(), call)
}

// call makes one call with a timeout and classifies its error. It discards the connection after a transport failure,
// but not after an error response such as PermissionDenied.
func (s *session) call(ctx context.Context, timeout time.Duration, call func(context.Context) error) error {
	bounded, cancel := context.WithTimeout(s.outgoing(ctx), timeout)
	defer cancel()

	err := call(bounded)
	if err == nil {
		return nil
	}

	failed := classify(ctx, err, s.conn.trace.failure(), s.route)
	certificateRejected := errors.Is(failed, ErrRefused) && codeOf(err) != codes.PermissionDenied

	broken := slices.ContainsFunc([]error{ErrUnreachable, ErrSlow, ErrForeign, ErrClock, ErrNotReady}, func(class error) bool { return errors.Is(failed, class) })
	if certificateRejected || broken {
		s.failed.Store(true)
		s.nodes.cluster.discard(s.conn, s.route.dial)
	}

	return failed
}

// unary is a Talos API method with one request and one response.
type unary[Request, Response any] func(context.Context, Request, ...grpc.CallOption) (Response, error)

// invoke is session.call for a unary method.
func invoke[Request, Response any](ctx context.Context, s *session, timeout time.Duration, method unary[Request, Response], request Request,
) (response Response, err error) {
	err = s.call(ctx, timeout, func(ctx context.Context) error {
		response, err = method(ctx, request)

		return err
	})

	return response, err
}

// send is invoke for a call whose response is not needed.
func send[Request, Response any](ctx context.Context, s *session, timeout time.Duration, method unary[Request, Response], request Request) error {
	_, err := invoke(ctx, s, timeout, method, request)

	return err
}
