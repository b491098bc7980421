// SPDX-License-Identifier: Apache-2.0

package controlplane

import (
	"fmt"
	"slices"
	"strings"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// holdPrefix marks a value of EtcdRestoreAnnotation that holds the control plane.
const holdPrefix = "hold:"

// RestoreHold returns the value of EtcdRestoreAnnotation while the etcd restore command deletes the Machines. Once they
// are gone, the value is the checksum alone.
func RestoreHold(checksum string) string { return holdPrefix + checksum }

// IsRestoreHold reports whether a value of EtcdRestoreAnnotation holds the control plane.
func IsRestoreHold(value string) bool { return strings.HasPrefix(value, holdPrefix) }

// restoreHold blocks all actions while etcd restore deletes the Machines, so the annotation alone destroys nothing. The
// command starts only on the reason HeldForRestore, which is given only if a new first Machine can be created.
func restoreHold(p *planner) *Decision {
	if !p.ControlPlane.HeldForRestore {
		return nil
	}

	if d := firstUnmet(p, firstMachine, nil); d != nil {
		return d
	}

	return wait(controlplanev1.PlanHeldForRestoreReason,
		"Waiting for clusterctl ichor etcd restore to delete the control-plane Machines. If it was interrupted, run it again. "+
			"To cancel the restore and continue with the remaining Machines, if they have quorum, run %s",
		p.ControlPlane.restoreCanceled().Command())
}

// waitForOneCluster blocks every action while a second cluster has recently responded in place of this one.
func waitForOneCluster(p *planner) *Decision {
	if p.ControlPlane.SecondCluster == "" {
		return nil
	}

	return wait(controlplanev1.PlanSecondClusterReason, "%s", p.ControlPlane.SecondCluster)
}

// explainLostQuorum replaces a wait for unhealthy Machines or members with a lost-quorum message, if that is the cause.
func explainLostQuorum(p *planner, d Decision) Decision {
	symptoms := []string{controlplanev1.PlanMachineUnhealthyReason, controlplanev1.PlanEtcdUnknownReason}
	if _, waits := d.Action.(Wait); !waits || !slices.Contains(symptoms, d.Reason) {
		return d
	}

	lost := membersThatCostQuorum(p)
	if len(lost) == 0 {
		return d
	}

	return *wait(controlplanev1.PlanEtcdQuorumLostReason, "%s", LostQuorumMessage(p.Cluster.Name, lost))
}

// LostQuorumMessage names the Machines that have cost etcd its quorum, and how to restore it.
func LostQuorumMessage(cluster string, lost []string) string {
	return fmt.Sprintf(
		"Etcd has lost its quorum, because these Machines are unreachable or have lost their data: %s. Start them again if you can. "+
			"Otherwise, save the data that is left, and restore it. Begin with %s",
		prose.Names(lost), prose.Command("etcd", "snapshot", "--cluster", cluster))
}

// membersThatCostQuorum returns the Machines whose loss has cost etcd its quorum, or nil. At least one surviving member
// must respond and report no leader. Otherwise, the manager's own network could be the cause.
func membersThatCostQuorum(p *planner) (lost []string) {
	var members, survivors int

	for _, m := range p.ours {
		hasLeftEtcd := m.Deletion != nil && !m.Hook

		switch view := &m.Etcd; {
		case len(m.RecordedMembers) == 0 || hasLeftEtcd:
			continue
		case view.Leader != 0:
			return nil
		case view.Answered && view.Data != etcd.DataAbsent:
			survivors++
		case m.Operation == "": // An operation reports its own node.
			lost = append(lost, m.Name)
		}

		members++
	}

	if survivors == 0 || !etcd.LosesQuorum(members, len(lost)) {
		return nil
	}

	return lost
}
