// SPDX-License-Identifier: Apache-2.0

package hosts_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/hosts"
)

// hardware is the state of the machine behind a TalosHost.
type hardware int

const (
	unconfigured hardware = iota
	accepting             // it has a config, but still reports maintenance mode
	installing
	running
	resetting
)

// model is one host with Cluster API, a user and an unreliable network around it.
type model struct {
	hosts.Snapshot

	random *rand.Rand
	verify func(hosts.Decision)

	hardware hardware

	// off is true while the machine is unreachable, and swapped while another machine has its address.
	off, swapped bool

	// everDrained is true if Cluster API has finished draining the current Machine.
	everDrained bool

	resets, configs, failedInstalls int
}

func (m *model) chance(oneIn int) bool { return m.random.IntN(oneIn) == 0 }

func (m *model) observe() hosts.Node {
	node := hosts.Node{Mode: hosts.Member, SystemUUID: ownUUID, Installed: m.hardware != installing, Busy: m.hardware != running}
	node.Boot = fmt.Sprint(m.resets + m.failedInstalls)

	switch {
	case m.off:
		return hosts.Node{}
	case m.swapped:
		node.SystemUUID = otherUUID
		node.Installed = true
		node.Busy = false
		node.Mode = []hosts.Mode{hosts.Maintenance, hosts.Member}[m.random.IntN(2)]
	case m.hardware == unconfigured || m.hardware == accepting:
		node.Mode = hosts.Maintenance
	}

	if node.Mode == hosts.Member && !m.Record.MayBeNode() {
		return hosts.Node{Mode: hosts.Foreign}
	}

	return node
}

const withFaults, withoutFaults = true, false

// reconcile runs one reconcile of the host. With faults enabled, its status record or the Talos call after it may be lost.
func (m *model) reconcile(faults bool) {
	m.Node = m.observe()

	decision := hosts.Next(m.Snapshot)
	if faults && m.chance(5) {
		return
	}

	m.verify(decision)
	m.Record = decision.Record

	if decision.Call == "" || (faults && m.chance(5)) {
		return
	}

	if decision.Call == hosts.ApplyConfig {
		m.hardware = accepting
		m.configs = m.configs + 1
	} else {
		m.hardware = resetting
		m.resets = m.resets + 1
	}
}

// advance lets time pass, and lets the machine and Cluster API make progress.
func (m *model) advance() {
	m.Now = m.Now.Add(time.Duration(1+m.random.IntN(20)) * time.Second)

	if m.hardware == accepting || m.chance(2) {
		m.hardware = map[hardware]hardware{accepting: installing, installing: running, running: running}[m.hardware]
	}

	switch c := &m.Claimant; {
	case c.Machine == hosts.Present:
		c.Host, c.HasBootstrapData = "h", c.Host != ""
	case c.Machine == hosts.Deleting && !c.Drained && m.chance(3):
		c.Drained = true
		c.HostMachine = min(c.HostMachine*2, hosts.Deleting)
		m.everDrained = true
	case c.Drained && c.HostMachine == hosts.Missing:
		*c = hosts.Claimant{}
	}

	if m.Claimant.HostMachine == hosts.Deleting && m.Record.ClaimedBy() == "" {
		m.Claimant.HostMachine = hosts.Missing
	}
}

// disturb makes a random change, as a user or the network would.
func (m *model) disturb() {
	c := &m.Claimant

	switch m.random.IntN(40) {
	case 0, 1, 2, 3:
		if m.Record.Phase == infrastructurev1.HostAvailable && c.Machine == hosts.Missing {
			m.Record.Phase = infrastructurev1.HostClaimed
			m.Record.Claim = claim
			m.everDrained = false
			*c = hosts.Claimant{HostMachine: hosts.Present, Machine: hosts.Present}
		}
	case 4:
		m.deleteMachine(m.chance(4))
	case 5:
		if c.HostMachine == hosts.Present && m.chance(3) {
			c.HostMachine = hosts.Deleting
		}
	case 6:
		m.off = true
	case 7:
		m.swapped = true
	case 8:
		m.Duplicate = "TalosHost ns/twin"
	case 9:
		m.Spec.Release.Policy = []infrastructurev1.ReleasePolicy{"", infrastructurev1.ReleaseReset, infrastructurev1.ReleaseRetain}[m.random.IntN(3)]
	case 10:
		if m.Record.Phase == infrastructurev1.HostRetained {
			m.hardware = unconfigured
		}
	case 11, 12, 13, 14, 15, 16, 17, 18:
		m.off = false
		m.swapped = false
		m.Duplicate = ""
	case 19, 20, 21:
		if m.hardware == installing {
			m.hardware = unconfigured
			m.failedInstalls = m.failedInstalls + 1
		}
	}
}

const keepingTheCluster = false

func (m *model) deleteMachine(teardown bool) {
	if m.Claimant.Machine == hosts.Present {
		m.Claimant.Machine = hosts.Deleting
		m.Claimant.Teardown = teardown
	}
}

// A model of one host goes through random events and failed calls. Each decision must respect the invariants in verify,
// whose map values are true if the invariant is broken. Afterward, deleting the Machine must complete.
func TestRandomHostEventsNeverCauseAnUnsafeInstallOrResetOrBlockDeletion(t *testing.T) {
	var configs, resets int

	for seed := range uint64(500) {
		m := &model{Snapshot: hostIn(infrastructurev1.HostAvailable), random: rand.New(rand.NewPCG(seed, 0))}
		m.Record.Claim = infrastructurev1.HostClaim{}
		m.Claimant = hosts.Claimant{}
		m.verify = func(decision hosts.Decision) {
			policy := m.Spec.Release.Policy
			policyResets := policy == infrastructurev1.ReleaseReset || (policy != infrastructurev1.ReleaseRetain && !m.Claimant.Teardown)
			freed := decision.Record.Phase == infrastructurev1.HostAvailable && m.Record.Phase != infrastructurev1.HostAvailable

			for invariant, broken := range map[string]bool{
				"no call reaches another machine":          decision.Call != "" && (m.swapped || (m.Duplicate != "" && m.Node.Mode != hosts.Member)),
				"a config reaches only an empty host":      decision.Call == hosts.ApplyConfig && m.hardware != unconfigured,
				"a config is sent only for a live Machine": decision.Call == hosts.ApplyConfig && m.Claimant.Machine != hosts.Present,
				"a failed install is not repeated at once": decision.Call == hosts.ApplyConfig && m.Now.Sub(decision.Record.Attempts.LastFailure) < time.Minute,
				"a reset follows the drain and the policy": decision.Call == hosts.Reset && (!m.everDrained || !policyResets),
				"a host with secrets is never freed":       freed && m.hardware != unconfigured,
			} {
				if broken {
					t.Fatalf("seed %d: broken: %s\n%+v\n%+v", seed, invariant, m.Snapshot, decision)
				}
			}
		}

		for range 300 {
			m.disturb()
			m.reconcile(withFaults)
			m.advance()
		}

		// A Machine's deletion completes whatever state its host is in, even if the host stays unreachable.
		m.deleteMachine(keepingTheCluster)

		for range 200 {
			m.reconcile(withoutFaults)
			m.advance()
		}

		if m.Claimant.Machine != hosts.Missing {
			t.Fatalf("seed %d: the deletion never ends: %+v", seed, m.Snapshot)
		}

		configs = configs + m.configs
		resets = resets + m.resets
	}

	if configs < 500 || resets < 200 {
		t.Errorf("the sequences made only %d configs and %d resets, too few to test them", configs, resets)
	}
}
