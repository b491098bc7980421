// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"context"
	"errors"
	"sync"
	"time"
)

// fullTimeoutInterval is how often an unreachable node gets the full timeout. In between, its query is canceled shortly
// after the others respond, so that a powered-off machine does not delay every rollout step. The periodic full timeout
// lets a high-latency node be detected when it returns.
const fullTimeoutInterval = 30 * time.Second

type timedOutObservation struct {
	since time.Time
	node  Node
}

// recentTimeout returns the node's last observation if it timed out less than fullTimeoutInterval ago.
func (c *Cluster) recentTimeout(machine string) (Node, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()

	last, ok := c.timeouts[machine]
	if !ok || !c.clock.Now().Before(last.since.Add(fullTimeoutInterval)) {
		return Node{}, false
	}

	return last.node, true
}

// recordDuration records whether an observation timed out. Fast failures cause no delay and do not count.
func (c *Cluster) recordDuration(machine string, node Node, took time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if took > stagger && (errors.Is(node.Err, ErrUnreachable) || errors.Is(node.Err, ErrSlow)) {
		c.timeouts[machine] = timedOutObservation{c.clock.Now(), node}
	} else {
		delete(c.timeouts, machine)
	}
}

// queryAll queries the nodes concurrently. So that nodes which recently timed out do not delay the result again, their
// queries are canceled shortly after the others finish. If there are no others, they get the full timeout.
func (n *Nodes) queryAll(ctx context.Context, names []string, query func(context.Context, string) Node) map[string]Node {
	var (
		mu                  sync.Mutex
		others, unreachable sync.WaitGroup
		allUnreachable      = true
	)

	cancelable, cancelUnreachable := context.WithCancel(ctx)
	defer cancelUnreachable()

	found := make(map[string]Node, len(names))
	slots := make(chan struct{}, maxConcurrentQueries)

	for _, name := range names {
		group := &others
		queryCtx := ctx

		last, timedOut := n.cluster.recentTimeout(name)
		if timedOut {
			group = &unreachable
			queryCtx = cancelable
		} else {
			allUnreachable = false
		}

		group.Go(func() {
			slots <- struct{}{}
			defer func() { <-slots }()

			begun := time.Now()
			node := query(queryCtx, name)

			// A query canceled early keeps its previous result and does not count as a timeout.
			if node.Err != nil && queryCtx.Err() != nil && ctx.Err() == nil {
				node = last
			} else {
				n.cluster.recordDuration(name, node, time.Since(begun))
			}

			mu.Lock()
			defer mu.Unlock()

			found[name] = node
		})
	}

	others.Wait()

	if !allUnreachable {
		defer time.AfterFunc(stagger, cancelUnreachable).Stop()
	}

	unreachable.Wait()

	return found
}
