// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// keptLife is how long polls reuse a connection. Talos checks the client's certificate only in the handshake.
const keptLife = readerLife / 2

// keptPoll is the connection of a poll that found its node ready, and what only a reboot or a new name can change.
type keptPoll struct {
	conn  *connection
	route candidate
	until time.Time

	// node lacks the configs and the volumes.
	node nodeops.Node
}

// Poll is Probe for a node that nothing is changing. While that stays ready and does not reboot, Poll reuses a connection,
// and reads only what can change within a boot. Any other result, and every error, comes from a new connection.
func (n *Nodes) Poll(ctx context.Context, machine string) (nodeops.Node, error) {
	if kept := n.cluster.takePoll(machine); kept != nil {
		if node, confirmed := n.pollAgain(ctx, n.machines[machine], kept); confirmed {
			n.cluster.keepPoll(machine, kept)

			return node, nil
		}

		kept.conn.release()
	}

	var node nodeops.Node

	err := n.operate(ctx, machine, admin, func(ctx context.Context, s *session) (err error) {
		if node, err = s.probe(ctx); err == nil && node.NotReady == "" && s.proof == byNodeName {
			n.cluster.keepPoll(machine, s.keep(node))
		}

		return err
	})

	return node, err
}

// keep returns what the next poll needs, with a reference of its own to the connection.
func (s *session) keep(node nodeops.Node) *keptPoll {
	s.conn.retain()

	node.Active = nil
	node.Persistent = nil
	node.Volumes = nil

	return &keptPoll{conn: s.conn, route: s.route, until: s.nodes.cluster.clock.Now().Add(keptLife), node: node}
}

// pollAgain reads a node over its kept connection. confirmed is true if it is ready, and still in the same boot.
func (n *Nodes) pollAgain(ctx context.Context, m *Machine, kept *keptPoll) (_ nodeops.Node, confirmed bool) {
	if m == nil || m.NodeName != kept.node.NodeName || !n.cluster.clock.Now().Before(kept.until) {
		return nodeops.Node{}, false
	}

	if routes, _ := n.reach.candidates(m, n.shared); !slices.Contains(routes, kept.route) {
		return nodeops.Node{}, false
	}

	// A NAT or a load balancer may have dropped the connection silently, so leave time for a new one.
	ctx, cancel := context.WithTimeout(ctx, n.cluster.timeout/5)
	defer cancel()

	s := &session{nodes: n, m: m, route: kept.route, conn: kept.conn, role: admin}
	node := kept.node

	var (
		status facts
		reads  errgroup.Group
	)

	reads.Go(func() error { return s.readStatus(ctx, &status) })
	reads.Go(func() (err error) { node.Active, node.Persistent, err = s.configs(ctx); return err })
	reads.Go(func() error { return s.readVolumes(ctx, &node) })

	err := s.readBootID(ctx, &s.facts)
	if err == nil {
		node.BootID, err = s.bootID(ctx)
	}

	if reads.Wait() != nil || err != nil {
		return nodeops.Node{}, false
	}

	s.facts = status
	node.KubeletCertificateExpires = s.kubeletCertificateExpires(ctx)

	return node, node.BootID == kept.node.BootID && status.notReady() == "" && ctx.Err() == nil
}

// takePoll removes a Machine's kept poll, and returns it or nil. The caller must keep it again, or release its connection.
func (c *Cluster) takePoll(machine string) *keptPoll {
	c.mu.Lock()
	defer c.mu.Unlock()

	kept := c.polls[machine]
	delete(c.polls, machine)

	return kept
}

// keepPoll stores a poll for the next one, or releases its connection if it is not needed.
func (c *Cluster) keepPoll(machine string, kept *keptPoll) {
	c.mu.Lock()

	needed := !c.closed && c.polls[machine] == nil
	if needed {
		c.polls[machine] = kept
	}

	c.mu.Unlock()

	if !needed {
		kept.conn.release()
	}
}

// releasePolls closes the kept connections of all Machines but the given ones.
func (c *Cluster) releasePolls(except map[string]*Machine) {
	var released []*keptPoll

	c.mu.Lock()

	for name, kept := range c.polls {
		if except[name] == nil {
			released = append(released, kept)
			delete(c.polls, name)
		}
	}

	c.mu.Unlock()

	for _, kept := range released {
		kept.conn.release()
	}
}
