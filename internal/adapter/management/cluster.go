// SPDX-License-Identifier: Apache-2.0

package management

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/siderolabs/gen/xslices"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/process"
)

const (
	// Loopback is the address of all listeners.
	Loopback = "127.0.0.1"

	readyInterval = 50 * time.Millisecond

	// stopGrace is the time between SIGTERM and SIGKILL for components that keep their state in etcd. The API server would
	// otherwise spend seconds draining watches.
	stopGrace = 200 * time.Millisecond
)

// Binary is an executable with additional flags and environment variables.
type Binary struct {
	Path      string
	Args, Env []string

	// Subcommand precedes all flags.
	Subcommand []string
}

// Options configures a Cluster. All directories except DataDir must exist.
type Options struct {
	// Dir receives certificates and kubeconfigs, and LogDir one file for each process.
	Dir, LogDir string

	// DataDir holds etcd's data. A cluster that starts on an existing one has its objects.
	DataDir string

	Etcd, APIServer Binary

	// EtcdStarted, if set, is called before the API server starts.
	EtcdStarted func(*Cluster) error

	// APIServerPort defaults to a free port.
	APIServerPort int

	// FreePort defaults to a port that the kernel selects.
	FreePort func() (int, error)

	// Existing is the admin config of a running local cluster with a controller manager. If set, Start runs no server.
	Existing *rest.Config
}

// Cluster is a running management cluster. Its methods may be called from several goroutines.
type Cluster struct {
	options Options
	ca      *certificateAuthority

	serverURL, etcdURL string

	admin  *rest.Config
	client client.Client

	// aggregatesRoles is true once a controller manager runs.
	aggregatesRoles bool

	mu        sync.Mutex
	processes []*process.Process
}

// Start starts etcd and the API server, and waits until they are ready. ctx bounds only the start. The cluster runs
// until Stop, or until this process exits.
func Start(ctx context.Context, options Options) (*Cluster, error) {
	if options.FreePort == nil {
		options.FreePort = reservePort
	}

	c := &Cluster{options: options, aggregatesRoles: options.Existing != nil}
	if err := c.start(ctx); err != nil {
		return nil, errors.Join(err, c.Stop())
	}

	return c, nil
}

func (c *Cluster) start(ctx context.Context) (err error) {
	if c.ca, err = newCertificateAuthority(); err != nil {
		return err
	}

	if err := c.writeCredentials(); err != nil {
		return err
	}

	if c.options.Existing == nil {
		if err := c.startEtcd(ctx); err != nil {
			return err
		}

		if err := c.startAPIServer(ctx); err != nil {
			return err
		}
	}

	if err := c.connect(); err != nil {
		return err
	}

	return c.awaitNamespaces(ctx)
}

// run starts a process that stops with the cluster.
func (c *Cluster) run(ctx context.Context, program process.Program) (*process.Process, error) {
	started, err := process.Start(ctx, c.options.LogDir, program)
	if err != nil {
		return nil, err
	}

	c.mu.Lock()
	defer c.mu.Unlock()

	c.processes = append(c.processes, started)

	return started, nil
}

// Processes returns all processes that were started, in order.
func (c *Cluster) Processes() []*process.Process {
	c.mu.Lock()
	defer c.mu.Unlock()

	return slices.Clone(c.processes)
}

// Failure returns an error for each process that has exited unexpectedly.
func (c *Cluster) Failure() error {
	return errors.Join(xslices.Map(c.Processes(), (*process.Process).Failure)...)
}

// Stop stops all processes in reverse order. It returns an error if one had exited unexpectedly.
func (c *Cluster) Stop() error {
	var errs []error
	for _, each := range slices.Backward(c.Processes()) {
		errs = append(errs, each.Stop())
	}

	return errors.Join(errs...)
}

// LogDir returns the directory of the log files.
func (c *Cluster) LogDir() string { return c.options.LogDir }

func (c *Cluster) path(name string) string { return filepath.Join(c.options.Dir, name) }
