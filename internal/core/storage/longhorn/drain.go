// SPDX-License-Identifier: Apache-2.0

package longhorn

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/core/storage"
)

// This file predicts whether Longhorn removes the PodDisruptionBudgets of a node's instance managers once the workloads
// are drained. It follows canDeleteInstanceManagerPDB in longhorn-manager, controller/instance_manager_controller.go.

// The values of node-drain-policy, except the default, which keeps the budget for a last replica.
const (
	policyAlwaysAllow      = "always-allow"
	policyAllowIfStopped   = "allow-if-replica-is-stopped"
	policyEvict            = "block-for-eviction"
	policyEvictLastReplica = "block-for-eviction-if-contains-last-replica"
)

// The types of attachment tickets. Any other type belongs to a task that ends by itself, such as a backup.
const (
	ticketCSI          = "csi-attacher"
	ticketShareManager = "share-manager-controller"
	ticketManual       = "longhorn-api"
	ticketSnapshot     = "snapshot-controller"
	ticketRestore      = "volume-restore-controller"
	ticketEviction     = "volume-eviction-controller"
	ticketRebuild      = "volume-rebuilding-controller"
)

func indexTickets(o *Objects, volumes map[string]*volumeState) {
	for i := range o.Attachments {
		if v := volumes[o.Attachments[i].Name]; v != nil {
			v.tickets = slices.SortedFunc(maps.Values(o.Attachments[i].Spec.Tickets), func(a, b Ticket) int { return cmp.Compare(a.ID, b.ID) })
		}
	}
}

func (t Ticket) forWorkload() bool { return t.Type == ticketCSI || t.Type == ticketShareManager }

// runsOn reports whether the volume is attached to the node, or has its engine there.
func (v *volumeState) runsOn(node string) bool {
	hasEngine := slices.ContainsFunc(v.engines, func(e *Engine) bool { return e.Spec.NodeID == node })

	return v.attached() && (v.Status.CurrentNodeID == node || hasEngine)
}

// lastingTickets returns the tickets that keep the volume attached to the node after its cordon and drain.
func (v *volumeState) lastingTickets(node string) []Ticket {
	if !v.runsOn(node) {
		return nil
	}

	return xslices.Filter(v.tickets, func(t Ticket) bool {
		endsWithCordon := t.Type == ticketManual && v.settings.enabled(settingDetachOnCordon, "")

		return t.NodeID == node && !t.forWorkload() && !endsWithCordon
	})
}

// checkEngine blocks a volume that the drain will not detach from the node, unless its engine may stop with the node.
func checkEngine(s *State, v *volumeState, node string) storage.VolumeVerdict {
	if !s.Reachable(node) {
		return pass()
	}

	if v.Spec.DataEngine == dataEngineV2 && v.runsOn(node) && v.Status.CurrentNodeID != node && v.operation() == pass() {
		return needUser(storage.ReasonVolumeAttached, "serves node %s from an engine on this node, so move the engine %s",
			v.Status.CurrentNodeID, s.commands.specAdvice(v, "engineNodeID", ""))
	}

	result := pass()

	for _, t := range v.lastingTickets(node) {
		switch t.Type {
		case ticketManual:
			return needUser(storage.ReasonVolumeAttached, "was attached to this node in Longhorn's UI or API, which no drain undoes, so %s", s.commands.detachAdvice(v, t))
		case ticketRestore, ticketEviction, ticketRebuild:
			// These can last forever, and resume after a reboot. A restore that is copying data blocks as an operation.
		default:
			result = t.wait()
		}
	}

	return result
}

func (t Ticket) wait() storage.VolumeVerdict {
	task := strings.TrimSuffix(strings.TrimPrefix(t.Type, "volume-"), "-controller")

	return pending(storage.ReasonVolumeBusy, fmt.Sprintf("waiting for its %s to finish (attachment ticket %s)", task, t.ID))
}

// lastReplica checks Longhorn's own drain rule. Unless its node-drain-policy allows it, Longhorn blocks the drain of a
// node with a volume's last usable replica. The volume must then be permitted to go offline, or get another replica.
func (b reboot) lastReplica(v *volumeState) storage.VolumeVerdict {
	policy := b.state.settings.v1[settingDrainPolicy]
	released := policy == policyAlwaysAllow || (policy == policyAllowIfStopped && v.detached())

	usedHere := slices.ContainsFunc(v.replicas, func(r *Replica) bool { return r.Spec.NodeID == b.request.Node && !r.empty() })
	protectedElsewhere := slices.ContainsFunc(v.replicas, func(r *Replica) bool {
		h := b.state.hosts.get(r.Spec.NodeID)

		return r.intact() && h.name != b.request.Node && !h.cordoned() && h.runs(v.Spec.DataEngine)
	})

	switch {
	case released || !usedHere || protectedElsewhere:
		return pass()
	case v.Spec.NumberOfReplicas <= 1 || b.state.kubernetesNodes == 1 || v.faulted():
		return b.offline(v, storage.ReasonOnlyReplicaOnNode)
	}

	return b.redundancy.require(v, b.redundancy.copies(v), 1)
}

// intact reports whether Longhorn's records show all data on the replica.
func (r *Replica) intact() bool { return r.Spec.HealthyAt != "" && r.Spec.FailedAt == "" }

// KeptBudget returns why Longhorn will keep the PodDisruptionBudget of the node's instance managers during a drain, or
// "". It omits one cause, which the verdict reports: the last replica of a volume that goes down with the node.
func (s *State) KeptBudget(request storage.Request) string {
	policy := s.settings.v1[settingDrainPolicy]

	for _, v := range s.hosts.get(request.Node).volumes {
		cause := keepsBudget(s.hosts, policy, v, request.Node)
		if cause == "" {
			continue
		}

		// The cordon starts an eviction, for which the drain waits.
		if policy == policyEvict && s.Evacuation(request).Eviction == storage.EvictionFeasible {
			return ""
		}

		return "volume " + v.Name + " " + cause
	}

	return ""
}

// keepsBudget returns why a volume would keep Longhorn's PodDisruptionBudget on the node, or "".
func keepsBudget(hosts hostIndex, policy string, v *volumeState, node string) string {
	switch {
	case v.Spec.Standby && v.runsOn(node):
		return "is a standby volume, which stays attached to the node"
	case len(v.lastingTickets(node)) > 0:
		return "stays attached to the node without a workload"
	case policy == policyAlwaysAllow || !v.hasReplicaOn(node):
		return ""
	case policy == policyEvict:
		return "has a replica on the node, which cannot be emptied as " + settingDrainPolicy + " " + policyEvict + " requires"
	case slices.ContainsFunc(v.replicas, func(r *Replica) bool { return r.intact() && hosts.get(r.Spec.NodeID).kubernetes == nil }):
		// Longhorn's ListVolumePDBProtectedHealthyReplicasRO then fails.
		return "has a replica on a deleted Node"
	}

	return ""
}
