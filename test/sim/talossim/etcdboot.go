// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"context"
	"encoding/pem"
	"errors"
	"fmt"

	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// prepareEtcd sets up a control-plane node's etcd member for a boot. The member's data on disk is kept as long as the
// config's etcd CA belongs to the same cluster.
func (n *Node) prepareEtcd(config *nodeConfig) error {
	if !config.controlPlane() {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.etcd = nil
		n.etcdKey = ""
		return nil
	}
	ca := config.etcdCA()
	if ca == nil {
		return nil // Bootstrap returns an error
	}
	key := n.world.etcdKey(ca.Crt)
	n.mu.Lock()
	known := n.etcd
	same := n.etcd != nil && n.etcdKey == key
	n.mu.Unlock()
	if same {
		if existing, ok := known.(*realEtcd); ok {
			// Pass on the config's current etcd arguments, which the existing member uses at its next start.
			existing.args = config.Cluster().Etcd().ExtraArgs()
			existing.ca = ca
		}
		return nil
	}
	var etcd etcdMember = newModelEtcd(n.world.cluster(key), config.hostname(n), n.address, n.Faults)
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
	n.etcd = etcd
	n.etcdKey = key
	n.clusterKey = config.Machine().Security().Token()

	if identity := config.DiscoveryIdentityConfig(); identity != nil && identity.ClusterID() != "" { // the token can be rotated
		n.clusterKey = identity.ClusterID()
	}
	return nil
}

// etcdKey identifies the etcd cluster of some CAs. Talos writes all certificates of a config to the file of trusted
// CAs, so those that were ever trusted together are of one cluster. Source: Talos, controllers/etcd/pki.go.
func (w *World) etcdKey(certificates []byte) (key string) {
	var cas []string

	for block, rest := pem.Decode(certificates); block != nil; block, rest = pem.Decode(rest) {
		cas = append(cas, fingerprint(pem.EncodeToMemory(block)))
	}

	key = fingerprint(certificates)

	for _, ca := range cas {
		if known, found := w.etcdKeys.Load(ca); found {
			key, _ = known.(string)
		}
	}

	for _, ca := range cas {
		w.etcdKeys.Store(ca, key)
	}

	return key
}

// startEtcd runs the etcd member whose data is on disk, or waits for a cluster to join. A node without etcd finishes
// booting at once.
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
		err := b.awaitEtcdPrerequisites()
		if err != nil {
			return
		}
		b.openEtcdData()
		if etcd.exists() {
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

// awaitEtcdPrerequisites waits until the node knows the time and has an address to advertise. Source: Talos,
// internal/app/machined/pkg/system/services/etcd.go, Condition. A member that is cut off also waits here; a real one
// would run without joining the quorum.
func (b *boot) awaitEtcdPrerequisites() error {
	return b.node.awaitNo(b.ctx, func(Faults) bool { return !b.timeSynced() || !b.met.etcdAddress.Load() || b.etcdCutOff() })
}

// awaitNo waits until an injected fault is cleared.
func (n *Node) awaitNo(ctx context.Context, fault func(Faults) bool) error {
	for {
		changed := n.world.nextChange()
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

// etcdRefuses reports whether etcd's image, arguments or version keep it from running. If so, it publishes the error in
// the etcd service's state. Source: Talos, internal/app/machined/pkg/system, services/etcd.go and runner/restart.
func (b *boot) etcdRefuses() bool {
	const exits = 3
	action, fault := b.etcdFault()
	_, versionErr := b.etcdRelease()
	pullErr := b.node.pull(systemImages, b.etcdImage(), b.initial)
	switch faults := b.node.Faults(); {
	case status.Code(pullErr) == codes.NotFound, imageMatches(b.image, faults.EtcdFails):
		action = machine.ServiceStateEvent_FAILED
		fault = fmt.Errorf("failed to run pre stage: failed to pull image %q", b.etcdImage())
	case imageMatches(b.image, faults.EtcdExits):
		action = machine.ServiceStateEvent_WAITING
		fault = errors.New("exec format error")
	case versionErr != nil:
		action = machine.ServiceStateEvent_WAITING
		fault = versionErr
	case fault == nil:
		return false
	}
	b.mu.Lock()
	b.etcdService = serviceStates[action]
	b.mu.Unlock()
	if action == machine.ServiceStateEvent_FAILED {
		b.serviceIs(etcdService, action, fault.Error())
		return true
	}
	for range exits {
		b.serviceIs(etcdService, machine.ServiceStateEvent_RUNNING, "Started task etcd")
		b.serviceIs(etcdService, action, fmt.Sprintf(`Error running Containerd(etcd), going to restart forever: task "etcd" failed: exit code 1 (last log %q)`, fault))
	}
	return true
}

// watchEtcd publishes changes in etcd's health, which start and stop the static pods.
func (b *boot) watchEtcd(etcd etcdMember) {
	var runs, healthy bool
	for {
		changed := etcd.watch()
		if runsNow, healthyNow := etcd.running(), etcd.consents(); runsNow != runs || healthyNow != healthy {
			runs = runsNow
			healthy = healthyNow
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

// peers returns the etcd cluster's other control-plane nodes that are powered on.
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

// EtcdMemberID returns the ID of the node's etcd member, or zero.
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

// etcdAuthority returns the etcd CA, which identifies the node's etcd cluster.
func (n *Node) etcdAuthority() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.etcdKey
}

// RaiseEtcdAlarm sets an alarm on the node's etcd member. A real member that is out of space rejects writes until it is disarmed.
func (n *Node) RaiseEtcdAlarm(alarm machine.EtcdMemberAlarm_AlarmType) error {
	etcd := n.member()
	if etcd == nil {
		return fmt.Errorf("node %s: %w", n.Name(), errNotRunning)
	}
	return etcd.raise(context.Background(), alarm)
}
