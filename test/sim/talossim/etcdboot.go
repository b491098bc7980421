// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"context"
	"fmt"

	"github.com/siderolabs/talos/pkg/machinery/api/machine"
)

// prepareEtcd gives a control-plane node its etcd. What the disk holds of a cluster stays while the authority does.
func (n *Node) prepareEtcd(config *nodeConfig) error {
	if !config.controlPlane() {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.etcd, n.etcdKey = nil, ""
		return nil
	}
	ca := config.etcdCA()
	if ca == nil {
		return nil // Bootstrap answers with an error
	}
	key := fingerprint(ca.Crt)
	n.mu.Lock()
	known, same := n.etcd, n.etcd != nil && n.etcdKey == key
	n.mu.Unlock()
	if same {
		if existing, ok := known.(*realEtcd); ok {
			// What the configuration says of etcd's arguments counts when etcd starts.
			existing.args = config.Cluster().Etcd().ExtraArgs()
		}
		return nil
	}
	var etcd etcdMember = newModelEtcd(n.world.cluster(ca.Crt), config.hostname(n), n.address, n.Faults)
	if n.world.options.Full {
		path, err := etcdTool(context.Background())
		if err != nil {
			return err
		}
		etcd = &realEtcd{
			path: path, dir: n.dir(), name: config.hostname(n), address: n.address, ca: ca,
			args: config.Cluster().Etcd().ExtraArgs(), faults: n.Faults, peers: func() []string { return n.world.peers(n, key) },
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.etcd, n.etcdKey = etcd, key
	return nil
}

// startEtcd runs the member that the disk holds, or waits for a cluster to join. A node without etcd has booted.
func (b *boot) startEtcd() {
	etcd := b.node.member()
	if b.stalled {
		return
	}
	if etcd == nil {
		b.booted()
		return
	}
	if b.etcdRefuses() {
		b.booted()
		return
	}
	b.tasks.Go(func() { b.watchEtcd(etcd) })
	b.tasks.Go(func() {
		err := b.awaitTime()
		if err == nil && etcd.exists() {
			err = etcd.start(b.ctx)
		}
		if err == nil && !etcd.running() {
			err = etcd.join(b.ctx)
		}
		if err != nil || b.ctx.Err() != nil {
			return
		}
		b.serviceIs("etcd", machine.ServiceStateEvent_RUNNING, "Started service")
		b.campaign()
		b.booted()
		if b.control != nil {
			b.tasks.Go(b.claimManager)
			b.tasks.Go(b.runManifests)
			b.runKubernetes()
		}
	})
}

// awaitTime waits until the node knows the time: etcd does not start before. Source: Talos, internal/app/machined/pkg/system/services/etcd.go,
// Condition.
func (b *boot) awaitTime() error {
	return b.node.awaitNo(b.ctx, func(f Faults) bool { return f.TimeUnsynced })
}

// awaitNo waits until the node does not have a fault.
func (n *Node) awaitNo(ctx context.Context, fault func(Faults) bool) error {
	w := n.world
	for {
		w.mu.Lock()
		changed := w.changed
		w.mu.Unlock()
		if !fault(n.Faults()) {
			return ctx.Err()
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// etcdRefuses tells whether the node's etcd does not run for its arguments or its version, and shows it.
func (b *boot) etcdRefuses() bool {
	action, fault := b.etcdFault()
	if err := b.selectEtcdVersion(); err != nil {
		action, fault = machine.ServiceStateEvent_WAITING, err
	}
	if fault == nil {
		return false
	}
	b.mu.Lock()
	b.etcdService = serviceStates[action]
	b.mu.Unlock()
	b.serviceIs(etcdService, action, fault.Error())
	return true
}

// watchEtcd shows what becomes of the health of the node's etcd, with which its static pods come and go.
func (b *boot) watchEtcd(etcd etcdMember) {
	var runs, healthy bool
	for {
		changed := etcd.watch()
		if runsNow, healthyNow := etcd.running(), etcd.consents(); runsNow != runs || healthyNow != healthy {
			runs, healthy = runsNow, healthyNow
			b.publish()
			if b.control != nil {
				b.control.changed.send()
			}
		}
		select {
		case <-changed:
		case <-b.ctx.Done():
			return
		}
	}
}

// peers are the other control-plane nodes of an etcd cluster that are on.
func (w *World) peers(self *Node, key string) []string {
	var addresses []string
	for _, n := range w.Nodes() {
		n.mu.Lock()
		if n != self && n.etcdKey == key && n.boot != nil && n.etcd != nil && n.etcd.running() {
			addresses = append(addresses, n.address)
		}
		n.mu.Unlock()
	}
	return addresses
}

// EtcdMemberID is the ID of the node's etcd member, or zero.
func (n *Node) EtcdMemberID() uint64 {
	if etcd := n.member(); etcd != nil {
		return etcd.id()
	}
	return 0
}

func (n *Node) member() etcdMember {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.etcd
}

// etcdAuthority is what the members of the node's etcd cluster have in common.
func (n *Node) etcdAuthority() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.etcdKey
}

// RaiseEtcdAlarm sets an alarm on the node's etcd member. A real one without space takes no writes until it is disarmed.
func (n *Node) RaiseEtcdAlarm(alarm machine.EtcdMemberAlarm_AlarmType) error {
	etcd := n.member()
	if etcd == nil {
		return fmt.Errorf("node %s: %w", n.Name(), errNotRunning)
	}
	return etcd.raise(context.Background(), alarm)
}

// CrashEtcd ends the process of the node's etcd member, which Talos starts again. The model has none.
func (n *Node) CrashEtcd() error {
	etcd, ok := n.member().(*realEtcd)
	if !ok {
		return fmt.Errorf("node %s: has no process of etcd", n.Name())
	}
	return etcd.crash()
}
