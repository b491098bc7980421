// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/siderolabs/talos/pkg/machinery/client/dialer"
	"github.com/siderolabs/talos/pkg/machinery/role"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/clock"
	"k8s.io/utils/lru"

	"github.com/maesh-dev/ichor/internal/adapter/talos/nodeaddress"
)

// DefaultTimeout limits the observation of one node. Nodes are observed concurrently.
const DefaultTimeout = 10 * time.Second

// Options of a Pool. The zero value is right for a manager.
type Options struct {
	// Clock dates and verifies certificates. It defaults to the real clock.
	Clock clock.PassiveClock

	// Timeout for one node, connecting included. Unset: DefaultTimeout.
	Timeout time.Duration

	// Dial defaults to TCP, through the proxy that the environment variables specify.
	Dial Dialer
}

// Pool holds all clusters' node connections, and is safe for concurrent use. Add it to the manager, which closes it.
type Pool struct {
	dial    Dialer
	clock   clock.PassiveClock
	timeout time.Duration

	// accepted caches the accepted CAs by the version of their Secret.
	accepted *lru.Cache

	mu       sync.Mutex
	closed   bool
	clusters map[types.NamespacedName]*Cluster
}

// NewPool returns an empty Pool.
func NewPool(options Options) *Pool {
	p := &Pool{
		dial: options.Dial, clock: options.Clock, timeout: options.Timeout,
		accepted: lru.New(maxAcceptedCASecrets), clusters: map[types.NamespacedName]*Cluster{},
	}

	if p.dial == nil {
		p.dial = dialer.DynamicProxyDialer
	}

	if p.clock == nil {
		p.clock = clock.RealClock{}
	}

	if p.timeout <= 0 {
		p.timeout = DefaultTimeout
	}

	return p
}

// open returns a cluster's client, reusing it while the credentials are unchanged and otherwise closing the old
// connections. Errors never quote the credentials.
func (p *Pool) open(key types.NamespacedName, credentials Credentials) (*Cluster, error) {
	fingerprint, err := credentials.fingerprint()
	if err != nil {
		return nil, fmt.Errorf("cluster %s: %w", key.Name, err)
	}

	p.mu.Lock()
	defer p.mu.Unlock()

	if p.closed {
		return nil, fmt.Errorf("cluster %s: %w: the connections to all nodes are closed", key.Name, ErrStopped)
	}

	existing := p.clusters[key]
	if existing != nil && existing.fingerprint == fingerprint {
		return existing, nil
	}

	issuer, err := newAuthority(key.Name, credentials, p.clock)
	if err != nil {
		return nil, fmt.Errorf("cluster %s: %w", key.Name, err)
	}

	if existing != nil {
		existing.close()
	}

	cluster := &Cluster{
		dial: p.dial, clock: p.clock, timeout: p.timeout, fingerprint: fingerprint, authority: issuer,
		connections: map[string]*connection{}, last: map[string]candidate{}, timeouts: map[string]timedOutObservation{},
		images: map[string]bootedImage{},
	}
	p.clusters[key] = cluster

	return cluster, nil
}

// Forget closes the connections to a cluster's nodes. Call it when the cluster is gone.
func (p *Pool) Forget(key types.NamespacedName) {
	p.mu.Lock()
	cluster := p.clusters[key]
	delete(p.clusters, key)
	p.mu.Unlock()

	if cluster != nil {
		cluster.close()
	}
}

// Start implements manager.Runnable. It closes the Pool when ctx is done.
func (p *Pool) Start(ctx context.Context) error {
	<-ctx.Done()
	p.Close()

	return nil
}

// NeedLeaderElection returns false, because every manager process has its own connections to close.
func (p *Pool) NeedLeaderElection() bool { return false }

// Close closes all connections. The Pool cannot be reused.
func (p *Pool) Close() {
	p.mu.Lock()
	p.closed = true
	clusters := p.clusters
	p.clusters = map[types.NamespacedName]*Cluster{}
	p.mu.Unlock()

	for _, cluster := range clusters {
		cluster.close()
	}
}

// Cluster is the client of a cluster's nodes. Its methods may be called from several goroutines.
type Cluster struct {
	dial        Dialer
	clock       clock.PassiveClock
	timeout     time.Duration
	fingerprint [sha256.Size]byte
	authority   *authority

	mu     sync.Mutex
	closed bool
	// connections holds the reader connections by dialed address.
	connections map[string]*connection
	// last holds each Machine's last working route.
	last map[string]candidate
	// timeouts holds the Machines whose last observation timed out.
	timeouts map[string]timedOutObservation
	// images holds what each Machine has booted.
	images map[string]bootedImage
	// concealed holds the values of Conceal.
	concealed map[string]bool
	// lastLeave is when a member last left etcd.
	lastLeave time.Time
}

// connect returns a connection for a role, which the caller must release. Only reader connections are shared.
func (c *Cluster) connect(address string, backends []string, asRole role.Role) (*connection, error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if c.closed {
		return nil, &nodeError{ErrStopped, "request not sent: the cluster's connections are closed"}
	}

	if cached := c.connections[address]; cached != nil && asRole == role.Reader {
		if c.clock.Now().Before(cached.until) && cached.acquire() {
			return cached, nil
		}

		cached.drop()
	}

	cert, err := c.authority.certificate(asRole)
	if err != nil {
		return nil, &nodeError{ErrFailed, err.Error()}
	}

	conn, err := dial(c.dial, address, c.authority.config(cert, nodeaddress.HostOf(address), backends), cert.until, c.timeout)
	if err != nil {
		return nil, &nodeError{ErrNoAddress, fmt.Sprintf("%q cannot be dialed", address)}
	}

	conn.acquire()

	if asRole == role.Reader {
		c.connections[address] = conn
	} else {
		conn.drop() // closes on release
	}

	return conn, nil
}

// discard drops a failed connection, so that the next probe redials without waiting for gRPC's backoff.
func (c *Cluster) discard(failed *connection, address string) {
	c.mu.Lock()
	if c.connections[address] == failed {
		delete(c.connections, address)
	}
	c.mu.Unlock()

	failed.drop()
}

// keep retains the connections and state of the given addresses and Machines, and drops all others.
func (c *Cluster) keep(addresses map[string]bool, machines map[string]*Machine) {
	c.mu.Lock()

	var stale []*connection

	for address, conn := range c.connections {
		if !addresses[address] {
			stale = append(stale, conn)
			delete(c.connections, address)
		}
	}

	maps.DeleteFunc(c.last, func(name string, _ candidate) bool { return machines[name] == nil })
	maps.DeleteFunc(c.timeouts, func(name string, _ timedOutObservation) bool { return machines[name] == nil })
	maps.DeleteFunc(c.images, func(name string, _ bootedImage) bool { return machines[name] == nil })
	c.mu.Unlock()

	for _, conn := range stale {
		conn.drop()
	}
}

// lastRoute returns the zero value if no route has worked yet.
func (c *Cluster) lastRoute(machine string) candidate {
	c.mu.Lock()
	defer c.mu.Unlock()

	return c.last[machine]
}

func (c *Cluster) recordRoute(machine string, route candidate) {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.last[machine] = route
}

func (c *Cluster) close() {
	c.mu.Lock()
	c.closed = true
	connections := c.connections
	c.connections = map[string]*connection{}
	c.mu.Unlock()

	for _, conn := range connections {
		conn.drop()
	}
}
