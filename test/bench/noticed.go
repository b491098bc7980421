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
	"github.com/maesh-dev/ichor/internal/workload"
	"github.com/maesh-dev/ichor/test/sim/infrastructure/machines"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const (
	// maxNoticed is how long it may take the manager to notice what has come true on a cluster that comes up, in seconds.
	maxNoticed = 2

	noticedPoll = 50 * time.Millisecond

	// greeting is the call with which each look at a node begins, also at one without etcd.
	greeting = "Version"
)

// noticed measures how long it takes the manager to notice what comes true on a cluster that comes up: that a node answers, starts etcd, is ready;
// that the API server answers. A node is noticed with the manager's next call to it.
type noticed struct {
	world *clusters
	key   client.ObjectKey

	nodes map[string]*newNode

	// serves is since when the API server answers.
	serves time.Time

	mu      sync.Mutex
	longest time.Duration
	what    string
}

// newNode is a node until it is ready and that is noticed.
type newNode struct {
	// state is how it is, and since when nobody has noticed that; zero when the manager has.
	state string
	since time.Time
}

// follow measures until the control plane has all its machines, or ctx is done.
func (n *noticed) follow(ctx context.Context) error {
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

// look notes what has changed on the nodes. One can be asked once its Machine has an address.
func (n *noticed) look(ctx context.Context) error {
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

func (n *noticed) note(machine *machines.Machine) {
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

	// What happens to one that was ready is another matter.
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

// heard notes that the manager looks at a node.
func (n *noticed) heard(name string) {
	n.mu.Lock()
	defer n.mu.Unlock()

	if known := n.nodes[name]; !known.since.IsZero() {
		n.took(time.Since(known.since), fmt.Sprintf("node %s is %s", name, known.state))
		known.since = time.Time{}
	}
}

func (n *noticed) took(late time.Duration, what string) {
	if late > n.longest {
		n.longest, n.what = late, what
	}
}

// lookAtAPI notes since when the API server answers, and when the manager has found that out.
func (n *noticed) lookAtAPI(ctx context.Context, initialized bool) {
	if initialized {
		if !n.serves.IsZero() {
			n.mu.Lock()
			n.took(time.Since(n.serves), "the API server answers")
			n.mu.Unlock()
		}

		n.serves = time.Time{}

		return
	}

	if n.serves.IsZero() && workload.Answers(ctx, n.world.Client, n.key) == nil {
		n.serves = time.Now()
	}
}
