// SPDX-License-Identifier: Apache-2.0

package machines

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// ErrRefused is returned by Provision if the node rejects the config. It omits the node's message, which may quote the
// config. Node.Maintenance returns that message if the config was passed as user data.
var ErrRefused = errors.New("the node refuses the machine config")

// Machine is a simulated machine in a Farm.
type Machine struct {
	// Node is the simulated node. Tests may change it freely: the provider sets its faults only when the SimMachine's faults change.
	Node *talossim.Node

	// Initialized is set once a cloud controller in the pod network has initialized the Node.
	Initialized atomic.Bool

	cluster *cluster

	mu          sync.Mutex
	faults      talossim.Faults
	provisioned bool
	bootID      string
	booted      time.Time
}

// Uptime returns the time since the first call during the current boot, or zero if the machine is down.
func (m *Machine) Uptime() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()

	if id := m.Node.BootID(); id == "" || id != m.bootID {
		m.bootID = id
		m.booted = time.Now()

		return 0
	}

	return time.Since(m.booted)
}

// Provisioned reports whether the machine has received its config.
func (m *Machine) Provisioned() bool {
	m.mu.Lock()
	defer m.mu.Unlock()

	return m.provisioned
}

// SetFaults sets the node's faults if they differ from those of the previous call.
func (m *Machine) SetFaults(faults talossim.Faults) {
	m.mu.Lock()
	defer m.mu.Unlock()

	if m.faults != faults {
		m.faults = faults
		m.Node.SetFaults(faults)
	}
}

// Provision gives the machine its config, once. The config is passed as user data before boot or, if maintenance is
// true, applied through the Talos API in maintenance mode. Like talossim's PowerOn, Provision returns when the machine
// has booted.
func (m *Machine) Provision(ctx context.Context, config []byte, maintenance bool) error {
	m.mu.Lock()
	defer m.mu.Unlock()

	if m.provisioned {
		return nil
	}

	if !maintenance {
		m.provisioned = true
		m.Node.SetUserData(config)

		return m.Node.PowerOn(ctx)
	}

	if err := m.Node.PowerOn(ctx); err != nil {
		return err
	}

	if err := m.apply(ctx, config); err != nil {
		return err
	}

	m.provisioned = true

	return nil
}

// applyTimeout bounds the call to a node in maintenance mode.
const applyTimeout = 30 * time.Second

func (m *Machine) apply(ctx context.Context, config []byte) error {
	ctx, cancel := context.WithTimeout(ctx, applyTimeout)
	defer cancel()

	c, err := talossim.MaintenanceClient(ctx, m.Node)
	if err != nil {
		return err
	}
	defer c.Close() //nolint:errcheck // The call has been answered.

	_, err = c.ApplyConfiguration(ctx, &machine.ApplyConfigurationRequest{Data: config, Mode: machine.ApplyConfigurationRequest_AUTO})

	switch code := status.Code(err); code {
	case codes.OK:
		return nil
	case codes.InvalidArgument:
		return ErrRefused
	default:
		return fmt.Errorf("apply the machine config in maintenance mode: the node at %s answers %s", m.Node.Address(), code)
	}
}
