// SPDX-License-Identifier: Apache-2.0

package model_test

import (
	"slices"
	"testing"
	"time"
)

// TestDeletingAHarmfulPatchRestoresTheCluster applies one harmful patch while nodes and the manager restart and calls fail. In some runs
// the user forces the patch after it was reverted. Deleting the patch must be enough to restore the cluster.
func TestDeletingAHarmfulPatchRestoresTheCluster(t *testing.T) { runSeeds(t, runHarmfulSequence) }

func runHarmfulSequence(seed uint64) *cluster {
	s := newSequence(seed)
	if s.IntN(4) == 0 {
		s.keepOneControlPlane()
	}

	s.applyHarmfulPatch()

	if s.IntN(3) == 0 {
		s.insistOnChange()
	}

	for range s.IntN(5) {
		s.runFor(time.Duration(1+s.IntN(100)) * tick)
		pick(s,
			func() { s.restart(pick(s, s.nodes...).name) },
			func() { s.restart(pick(s, s.controlPlanes()...).name) },
			func() { s.breakCluster(managerDown, pick(s, 20*time.Second, 2*time.Minute)) },
		)()
	}

	s.runFor(time.Duration(1+s.IntN(100)) * tick)
	s.edit("", "deletes the patch", func(n *node) { n.wantConfig = machineConfig{} })
	s.runUntil("converged", func() bool {
		s.checkNoReturnIsUndone()

		return s.converged()
	})

	return s.cluster
}

func (s sequence) applyHarmfulPatch() {
	nodes := pick(s, "", "cp", "w")

	pick(s,
		// Pick one harmful change. This first one makes the API server crash.
		func() { s.setAPIServer(pick(s, harmful, unstable)) },
		func() { s.setFiles(nodes, harmful) },
		func() { s.setFiles("cp", stopsEtcd) },
		// This firewall change drops traffic to the virtual IP, which shows only once the last control-plane node has it.
		func() { s.setFirewall("cp", dropsVIP) },
		// This firewall change blocks new etcd connections, but not established ones.
		func() { s.setFirewall(pick(s, "", "cp"), blocksEtcd) },
		// The firewall blocks only pod traffic.
		func() { s.setFirewall(nodes, blocksPods) },
		func() { s.setSysctl(nodes, evictsPods) },
		// The sysctl stops the kubelet only after a reboot.
		func() { s.setSysctl(nodes, stopsKubelet) },
	)()
}

// checkNoReturnIsUndone verifies that no revert to the previous config is itself undone after the patch has been deleted.
func (c *cluster) checkNoReturnIsUndone() {
	undone := slices.IndexFunc(c.nodes, func(n *node) bool { return n.audit.returned && n.persistent.doesHarm() })
	if undone >= 0 {
		c.never(true, "%s has the harmful config again", c.nodes[undone].name)
	}

	for _, n := range c.nodes {
		n.audit.returned = !n.persistent.doesHarm() && !n.state.Running()
	}
}
