// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/siderolabs/crypto/x509"

	"github.com/maesh-dev/ichor/test/framework/loopback"
	"github.com/maesh-dev/ichor/test/framework/scratch"
	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/sim/kubesim"
)

// Options are the settings shared by a world's nodes. The zero value suits most tests.
type Options struct {
	// Schematics maps Image Factory schematic IDs to their system extensions, such as siderolabs/iscsi-tools. An unlisted
	// schematic has none.
	Schematics map[string][]string

	// MissingImages are references that no registry has: pulling one fails with NotFound.
	MissingImages []string

	// Full gives control-plane nodes a real etcd member and API server, clusters a controller manager, and all nodes a
	// fake kubelet. Without it, etcd is a model and there is no Kubernetes. In virtual time, where no other process can
	// run, it stands for Kubernetes.
	Full bool

	// Kubernetes gives clusters without Full the in-memory API of package kubesim. Each control-plane node serves it while
	// its etcd has quorum, and each node has a fake kubelet.
	Kubernetes bool

	// NodeMonitorGrace is how long the in-memory Kubernetes waits for a kubelet's heartbeat before it sets the Node's
	// conditions to Unknown. Default: Kubernetes' 50 seconds.
	NodeMonitorGrace time.Duration

	// DrainTimeout is how long a full-fidelity node waits for the pods that it evicts. Default: Talos' five minutes.
	DrainTimeout time.Duration

	// Dir holds the data and logs of full-fidelity components, in one directory per node. Default: a temporary directory
	// that Close removes.
	Dir string

	// Hosts limits the number of machines. A new machine reuses the address and system UUID of a destroyed one. Zero means no limit.
	Hosts int

	// Keep stores each machine in Dir, so that Restore can recreate it in a later process. The data of a real etcd member
	// survives too, but the state of the in-process etcd model does not.
	Keep bool

	// Network replaces sockets, which would stop the clock of a testing/synctest bubble. The nodes then have the addresses
	// 127.1.0.1, 127.1.0.2 and so on. It works neither with Full nor with NewEndpoint.
	Network Network

	// WrapAPI changes how the in-memory API server of a node responds. It may be nil.
	WrapAPI func(node *Node, api http.Handler) http.Handler

	// KubeletTick is how often the fake kubelets sync their pods and retry failures. Default: half a second.
	KubeletTick time.Duration
}

// World is a simulation: a network of simulated Talos nodes. It is safe for concurrent use.
type World struct {
	// etcdKeys holds the result of etcdKey for each CA.
	etcdKeys sync.Map

	options   Options
	addresses loopback.Reservations
	ca        *x509.CertificateAuthority // trusted by no client
	temporary bool

	transcript transcript
	// bootstraps counts the etcd clusters created.
	bootstraps atomic.Int64
	// tickets counts how often nodes have entered the election for the virtual IP.
	tickets atomic.Int64
	// vipEndpoint is set if the endpoint is the virtual IP.
	vipEndpoint atomic.Bool
	// published holds the extra manifests, by URL.
	published sync.Map

	mu    sync.Mutex
	nodes []*Node
	// released are the hosts that are free for reuse.
	released []host

	// numbered counts the addresses in Options.Network.
	numbered int
	// clusters holds the etcd clusters, by etcd CA.
	clusters map[string]*etcdCluster
	// authorities holds the Talos CAs whose key a running control-plane node has, by certificate. A worker gets its
	// certificate from such a node, so it has no API until one exists.
	authorities map[string]*x509.CertificateAuthority
	// managers holds the boot that runs each cluster's controller manager, by cluster CA.
	managers map[string]*boot
	// memory is the in-memory Kubernetes API that Options.Kubernetes enables, or nil.
	memory  *memory
	changed chan struct{}
	closed  bool
	// observers are the OnRunning observers, and observerCount counts them.
	observers     map[int]func()
	observerCount int
}

// New returns a simulation without nodes. The caller must close it.
func New(options Options) (*World, error) {
	ca, err := x509.NewSelfSignedCertificateAuthority(x509.Organization("nobody knows"))
	if err != nil {
		return nil, fmt.Errorf("simulated nodes: %w", err)
	}
	w := &World{
		options: options, ca: ca, changed: make(chan struct{}), managers: map[string]*boot{},
		clusters: map[string]*etcdCluster{}, authorities: map[string]*x509.CertificateAuthority{}, observers: map[int]func(){},
	}
	if options.Keep && options.Dir == "" {
		return nil, errors.New("simulated nodes: Options.Keep wants Options.Dir, a directory that outlives the process")
	}
	if options.Full && options.Dir == "" {
		if w.options.Dir, err = scratch.Dir("talos"); err != nil {
			return nil, fmt.Errorf("simulated nodes: %w", err)
		}
		w.temporary = true
	}
	inMemory := kubesim.Options{NodeMonitorGrace: options.NodeMonitorGrace}
	if options.Full && tier.Virtual {
		w.options.Full = false
		w.options.Kubernetes = true
		if err := os.MkdirAll(w.auditDir(), 0o700); err != nil {
			return nil, fmt.Errorf("simulated nodes: %w", err)
		}
		inMemory.Audit = deletionLog(filepath.Join(w.auditDir(), "memory.log"))
	}
	if w.options.Kubernetes && !w.options.Full {
		w.memory = &memory{options: inMemory, servers: map[string]*kubesim.Server{}}
	}
	return w, nil
}

// kubernetes reports whether the nodes have Kubernetes, real or in memory.
func (w *World) kubernetes() bool { return w.options.Full || w.memory != nil }

// ForTest returns a simulation that is closed when the test ends.
func ForTest(t testing.TB, options Options) *World {
	t.Helper()
	w, err := New(options)
	if err != nil {
		t.Fatalf("%v", err)
	}
	t.Cleanup(func() {
		if err := w.Close(); err != nil {
			t.Errorf("close the simulated nodes: %v", err)
		}
	})
	return w
}

// NewNode creates a machine with its own address, without powering it on.
func (w *World) NewNode(options NodeOptions) (*Node, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.closed {
		return nil, errors.New("new node: the world is closed")
	}
	claimed, err := w.claimHost(options.Address)
	if err != nil {
		return nil, fmt.Errorf("new node %s: %w", options.Name, err)
	}
	n, err := newNode(w, claimed, options)
	if err == nil && w.options.Keep {
		// Remove the files of an earlier machine with the same name.
		err = os.RemoveAll(n.dir())
	}
	if err != nil {
		return nil, fmt.Errorf("new node %s: %w", options.Name, err)
	}
	w.nodes = append(w.nodes, n)
	return n, nil
}

// Start creates a machine and boots it with user data, which may be nil. Like PowerOn, it returns when the node has booted.
func (w *World) Start(ctx context.Context, options NodeOptions, userData []byte) (*Node, error) {
	n, err := w.NewNode(options)
	if err != nil {
		return nil, err
	}
	n.SetUserData(userData)
	return n, n.PowerOn(ctx)
}

// Nodes returns all machines in creation order.
func (w *World) Nodes() []*Node {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.nodes)
}

// AuditLogs returns the audit log files of the full-fidelity API servers. Those of destroyed machines are kept, as if
// shipped elsewhere.
func (w *World) AuditLogs() ([]string, error) {
	if w.options.Dir == "" {
		return nil, nil
	}
	return filepath.Glob(filepath.Join(w.auditDir(), "*.log"))
}

// auditDir returns the directory for the API servers' audit logs. Its name is not a valid node name, so it cannot
// collide with a node's directory.
func (w *World) auditDir() string { return filepath.Join(w.options.Dir, ".audit") }

func (w *World) auditLog(n *Node) string { return filepath.Join(w.auditDir(), n.Name()+".log") }

// Close powers all machines off.
func (w *World) Close() error {
	w.mu.Lock()
	w.closed = true
	nodes := slices.Clone(w.nodes)
	w.mu.Unlock()
	var stopping sync.WaitGroup
	for _, n := range nodes {
		stopping.Go(n.PowerOff)
	}
	stopping.Wait()
	if w.memory != nil {
		w.memory.close()
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	err := w.addresses.Release()
	if w.temporary {
		err = errors.Join(err, scratch.Remove(w.options.Dir))
	}
	return err
}

// Dir returns the directory for full-fidelity components, with one subdirectory per node.
func (w *World) Dir() string { return w.options.Dir }

// claimManager makes a boot run its cluster's controller manager, waiting until that is possible or ctx is done.
func (w *World) claimManager(ctx context.Context, key string, b *boot) bool {
	for {
		w.mu.Lock()
		if w.managers[key] == nil {
			w.managers[key] = b
		}
		mine := w.managers[key] == b
		changed := w.changed
		w.mu.Unlock()
		if mine {
			return true
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}

// releaseManager lets another node run the controller manager.
func (w *World) releaseManager(b *boot) {
	w.mu.Lock()
	for key, holder := range w.managers {
		if holder == b {
			delete(w.managers, key)
		}
	}
	w.mu.Unlock()
	w.wake()
}

// cluster returns the etcd cluster for a CA.
func (w *World) cluster(key string) *etcdCluster {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.clusters[key] == nil {
		w.clusters[key] = newEtcdCluster()
	}
	return w.clusters[key]
}

// wake wakes all goroutines that wait for a change in the simulation.
func (w *World) wake() {
	w.mu.Lock()
	defer w.mu.Unlock()
	close(w.changed)
	w.changed = make(chan struct{})
	for _, c := range w.clusters {
		c.mu.Lock()
		c.notify()
		c.mu.Unlock()
	}
}

// announce makes a Talos CA's key available for signing workers' certificates, which simulates trustd starting on a
// control-plane node.
func (w *World) announce(ca *x509.CertificateAuthority) {
	w.mu.Lock()
	w.authorities[fingerprint(ca.CrtPEM)] = ca
	w.mu.Unlock()
	w.wake()
}

// knows reports whether a control-plane node has published the key of a CA certificate.
func (w *World) knows(certificate []byte) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.authorities[fingerprint(certificate)] != nil
}

// authority waits until a control-plane node has published a CA's key.
func (w *World) authority(ctx context.Context, certificate []byte) (*x509.CertificateAuthority, error) {
	for {
		w.mu.Lock()
		ca := w.authorities[fingerprint(certificate)]
		changed := w.changed
		w.mu.Unlock()
		if ca != nil {
			return ca, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func fingerprint(data []byte) string {
	sum := sha256.Sum256(data)
	return string(sum[:])
}
