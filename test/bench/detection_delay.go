// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/test/sim/infrastructure/machines"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const (
	// maxNoticed limits the seconds that the manager takes to detect progress in a starting cluster.
	maxNoticed = 2

	noticedPoll = 50 * time.Millisecond

	// greeting is the Talos API method that the manager calls first in every probe of a node, so a call to it marks a probe.
	greeting = "Version"
)

// detectionDelay measures how long the manager takes to detect that a node responds, starts etcd or becomes ready, or
// that the API server responds. A node change counts as detected at the manager's next probe.
type detectionDelay struct {
	world *clusters
	key   client.ObjectKey

	nodes map[string]*newNode

	// serves is when the API server first responded.
	serves time.Time

	mu      sync.Mutex
	longest time.Duration
	what    string
}

// newNode tracks a node until the manager detects that it is ready.
type newNode struct {
	// state is the simulated node's latest state. since is when it first changed after the manager's last probe, or zero
	// if it has not changed.
	state string
	since time.Time
}

// follow measures until the control plane has all its machines, or ctx is done.
func (n *detectionDelay) follow(ctx context.Context) error {
	ticker := time.NewTicker(noticedPoll)
	defer ticker.Stop()

	for {
		tcp := &controlplanev1.TalosControlPlane{}
		if err := n.world.Client.Get(ctx, n.key, tcp); err != nil {
			return err
		}

		if err := n.look(ctx); err != nil {
			return err
		}

		n.lookAtAPI(ctx, ptr.Deref(tcp.Status.Initialization.ControlPlaneInitialized, false))

		if settled(tcp) {
			return nil
		}

		select {
		case <-ctx.Done():
			return fmt.Errorf("control plane %s: %w: %s: %s", n.key.Name, ctx.Err(), tcp.Status.Plan.Reason, tcp.Status.Plan.Message)
		case <-ticker.C:
		}
	}
}

// look records node state changes. It skips Machines without an address, which the manager cannot probe.
func (n *detectionDelay) look(ctx context.Context) error {
	for _, each := range n.world.Machines(n.key) {
		machine := &clusterv1.Machine{}
		if err := n.world.Client.Get(ctx, client.ObjectKey{Namespace: n.key.Namespace, Name: each.Node.Name()}, machine); err != nil {
			return client.IgnoreNotFound(err)
		}

		if len(machine.Status.Addresses) > 0 {
			n.note(each)
		}
	}

	return nil
}

func (n *detectionDelay) note(machine *machines.Machine) {
	n.mu.Lock()
	defer n.mu.Unlock()

	name := machine.Node.Name()

	known := n.nodes[name]
	if known == nil {
		known = &newNode{}
		n.nodes[name] = known

		machine.Node.OnCall(func(_ context.Context, method string, _ any) {
			if method == greeting {
				n.heard(name)
			}
		})
	}

	// Ignore changes after the node has first become ready.
	if known.state == string(talossim.NodeReady) {
		return
	}

	state := string(machine.Node.State())
	if state != string(talossim.NodeReady) && machine.Node.EtcdMemberID() != 0 {
		state += ", with etcd"
	}

	if state != known.state {
		known.state = state
		known.since = cmp.Or(known.since, time.Now())
	}
}

// heard records that the manager has probed a node.
func (n *detectionDelay) heard(name string) {
	n.mu.Lock()
	defer n.mu.Unlock()

	if known := n.nodes[name]; !known.since.IsZero() {
		n.took(time.Since(known.since), fmt.Sprintf("node %s is %s", name, known.state))
		known.since = time.Time{}
	}
}

func (n *detectionDelay) took(late time.Duration, what string) {
	if late > n.longest {
		n.longest = late
		n.what = what
	}
}

// lookAtAPI records when the API server first responds and when the manager detects it.
func (n *detectionDelay) lookAtAPI(ctx context.Context, initialized bool) {
	if initialized {
		if !n.serves.IsZero() {
			n.mu.Lock()
			n.took(time.Since(n.serves), "the API server responds")
			n.mu.Unlock()
		}

		n.serves = time.Time{}

		return
	}

	if n.serves.IsZero() && workload.CheckReady(ctx, n.world.Client, n.key) == nil {
		n.serves = time.Now()
	}
}
