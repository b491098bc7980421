// SPDX-License-Identifier: Apache-2.0

package machines

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// DefaultPort is the default port of control-plane endpoints.
const DefaultPort = 6443

// Options are the settings shared by all machines of a provider.
type Options struct {
	// Full gives control-plane machines a real etcd member and API server, and all machines a Node; see talossim.Options.
	// Cluster.Fidelity overrides this default for one cluster. Without either, the machines run no Kubernetes.
	Full bool

	// Dir holds the data and logs of full-fidelity machines, in NAMESPACE/CLUSTER/MACHINE. A cluster's files from an
	// earlier run are removed when its first machine is created. The default is a temporary directory per cluster.
	Dir string

	// Keep preserves the files of machines with real etcd and API servers when the process exits, so that a later process
	// with the same Dir can bring them back with Restore.
	Keep bool

	// NodeMonitorGrace, Schematics and WrapAPI are passed to talossim.Options.
	NodeMonitorGrace time.Duration
	Schematics       map[string][]string
	WrapAPI          func(*talossim.Node, http.Handler) http.Handler
}

// Farm holds the simulated machines of all clusters. It is safe for concurrent use.
type Farm struct {
	options Options

	mu       sync.Mutex
	clusters map[client.ObjectKey]*cluster
	machines map[string]*Machine // by provider ID
}

// Cluster names a Cluster.
type Cluster struct {
	client.ObjectKey

	// Fidelity is read only when the farm first sees the Cluster. If it is empty, Options.Full decides.
	Fidelity infrav1.Fidelity

	// Hosts is passed to talossim.Options.
	Hosts int
}

// cluster is a network that the machines of a Cluster share.
type cluster struct {
	world    *talossim.World
	endpoint *talossim.Endpoint
	dir      string
}

// New returns an empty farm. The caller must call Close.
func New(options Options) *Farm {
	return &Farm{options: options, clusters: map[client.ObjectKey]*cluster{}, machines: map[string]*Machine{}}
}

// Close powers off all machines and stops all load balancers.
func (f *Farm) Close() error {
	f.mu.Lock()
	defer f.mu.Unlock()

	var errs []error
	for key := range f.clusters {
		errs = append(errs, f.closeCluster(key))
	}

	return errors.Join(errs...)
}

// CloseCluster stops a cluster's load balancer and any remaining machines.
func (f *Farm) CloseCluster(key client.ObjectKey) error {
	f.mu.Lock()
	defer f.mu.Unlock()

	err := f.closeCluster(key)
	if f.options.Dir != "" {
		// Removing the directory also deletes stored machines that were never restored.
		err = errors.Join(err, os.RemoveAll(f.dir(key)))
	}

	return err
}

func (f *Farm) closeCluster(key client.ObjectKey) error {
	c := f.clusters[key]
	if c == nil {
		return nil
	}

	delete(f.clusters, key)

	for id, machine := range f.machines {
		if machine.cluster == c {
			delete(f.machines, id)
		}
	}

	var err error
	if c.endpoint != nil {
		err = c.endpoint.Close()
	}

	return errors.Join(err, c.world.Close())
}

// dir returns a cluster's directory.
func (f *Farm) dir(key client.ObjectKey) string {
	return filepath.Join(f.options.Dir, key.Namespace, key.Name)
}

// cluster returns a Cluster's network, creating it on first use. The caller holds the lock.
func (f *Farm) cluster(of Cluster) (*cluster, error) {
	key := of.ObjectKey
	if c := f.clusters[key]; c != nil {
		return c, nil
	}

	full := of.Fidelity == infrav1.FidelityFull || (of.Fidelity == "" && f.options.Full)

	c := &cluster{}
	if full && f.options.Dir != "" {
		c.dir = f.dir(key)

		var err error
		if !f.options.Keep {
			err = os.RemoveAll(c.dir)
		}

		if err = errors.Join(err, os.MkdirAll(c.dir, 0o700)); err != nil {
			return nil, fmt.Errorf("directory of the machines: %w", err)
		}
	}

	var err error

	c.world, err = talossim.New(talossim.Options{
		Full: full, Kubernetes: of.Fidelity == infrav1.FidelityInMemory, Dir: c.dir, Keep: c.dir != "" && f.options.Keep,
		Schematics: f.options.Schematics, NodeMonitorGrace: f.options.NodeMonitorGrace, Hosts: of.Hosts, WrapAPI: f.options.WrapAPI,
	})
	if err != nil {
		return nil, err
	}

	f.clusters[key] = c

	return c, nil
}

// Balance starts the load balancer for a cluster's API servers if necessary, and returns its address. An empty host
// selects a free loopback address, and port zero selects DefaultPort.
func (f *Farm) Balance(of Cluster, host string, port int32) (string, int32, error) {
	f.mu.Lock()
	defer f.mu.Unlock()

	c, err := f.cluster(of)
	if err != nil {
		return "", 0, err
	}

	port = cmp.Or(port, DefaultPort)

	if c.endpoint == nil {
		text := strconv.Itoa(int(port))
		if host == "" {
			c.endpoint, err = c.world.NewEndpoint(text)
		} else {
			c.endpoint, err = c.world.NewEndpointAt(host, text)
		}

		if err != nil {
			return "", 0, err
		}
	}

	at, text := c.endpoint.Address()
	if (host != "" && host != at) || text != strconv.Itoa(int(port)) {
		return "", 0, fmt.Errorf("the load balancer listens at %s:%s already", at, text)
	}

	return at, port, nil
}

// World returns the network of a cluster's machines, or nil before it exists. It can still be inspected after it is closed.
func (f *Farm) World(key client.ObjectKey) *talossim.World {
	f.mu.Lock()
	defer f.mu.Unlock()

	if c := f.clusters[key]; c != nil {
		return c.world
	}

	return nil
}

// Machine returns the machine with the provider ID, or nil.
func (f *Farm) Machine(providerID string) *Machine {
	f.mu.Lock()
	defer f.mu.Unlock()

	return f.machines[providerID]
}

// Below returns the machines whose provider IDs start with prefix, keyed by provider ID.
func (f *Farm) Below(prefix string) map[string]*Machine {
	f.mu.Lock()
	defer f.mu.Unlock()

	found := map[string]*Machine{}

	for id, machine := range f.machines {
		if strings.HasPrefix(id, prefix) {
			found[id] = machine
		}
	}

	return found
}

// Machines returns all machines of a cluster.
func (f *Farm) Machines(key client.ObjectKey) []*Machine {
	f.mu.Lock()
	defer f.mu.Unlock()

	var machines []*Machine

	for _, machine := range f.machines {
		if machine.cluster == f.clusters[key] {
			machines = append(machines, machine)
		}
	}

	return machines
}

// Make creates a machine in a cluster without powering it on. The options have the provider ID only if the Node gets it at once.
func (f *Farm) Make(of Cluster, providerID string, options talossim.NodeOptions) (*Machine, error) {
	f.mu.Lock()
	defer f.mu.Unlock()

	if providerID == "" || f.machines[providerID] != nil {
		return nil, fmt.Errorf("machine %s: has no provider ID, or is there already: %q", options.Name, providerID)
	}

	c, err := f.cluster(of)
	if err != nil {
		return nil, err
	}

	node, err := c.world.NewNode(options)
	if err != nil {
		return nil, err
	}

	machine := &Machine{Node: node, cluster: c}
	f.machines[providerID] = machine

	return machine, nil
}

// Recreate boots a machine's config on a fresh disk at a new address, as when a VM's pod is recreated. The provider
// then reports that address. Source: cluster-api-provider-kubevirt, KubevirtMachineReconciler.reconcileNormal.
func (f *Farm) Recreate(ctx context.Context, providerID, image string) error {
	old := f.Machine(providerID)

	// Claim the new address before the old one is free.
	node, err := old.cluster.world.NewNode(talossim.NodeOptions{Name: old.Node.Name(), ProviderID: providerID, Image: image})
	if err != nil {
		return err
	}

	node.SetUserData(old.Node.Config())

	f.mu.Lock()
	f.machines[providerID] = &Machine{Node: node, cluster: old.cluster, provisioned: true}
	f.mu.Unlock()

	return errors.Join(old.Node.Destroy(), node.PowerOn(ctx))
}

// Restore boots a machine that an earlier process kept, with its disk intact, as after a power failure. It returns nil
// if no machine has that name and provider ID.
func (f *Farm) Restore(ctx context.Context, of Cluster, name, providerID string) (*Machine, error) {
	if !f.options.Keep {
		return nil, nil //nolint:nilnil // there is none
	}

	f.mu.Lock()
	c, err := f.cluster(of)
	f.mu.Unlock()

	if err != nil || c.dir == "" {
		return nil, err
	}

	node, err := c.world.Restore(ctx, name, providerID)
	if node == nil {
		return nil, err
	}

	machine := &Machine{Node: node, cluster: c, provisioned: node.Configured()}

	f.mu.Lock()
	defer f.mu.Unlock()
	f.machines[providerID] = machine

	return machine, err
}

// Destroy powers a machine off and removes it with its disk. A missing machine is not an error.
func (f *Farm) Destroy(providerID string) error {
	machine := f.Machine(providerID)
	if machine == nil {
		return nil
	}

	err := machine.Node.Destroy()

	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.machines, providerID)

	return err
}

// Start waits until ctx is done and then closes the farm, which ties the farm to a manager's lifetime.
func (f *Farm) Start(ctx context.Context) error {
	<-ctx.Done()

	return f.Close()
}
