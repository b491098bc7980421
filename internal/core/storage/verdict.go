// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Result is the outcome of a check. Only ResultOK permits a disruption.
type Result string

// The results of a check.
const (
	ResultOK      Result = "ok"
	ResultBlocked Result = "blocked"
	ResultUnknown Result = "unknown"
)

// Eviction reports whether moving data off a node can turn a blocked verdict into ok.
type Eviction string

// The outcomes of the feasibility check.
const (
	EvictionNotNeeded  Eviction = "NotNeeded"
	EvictionFeasible   Eviction = "Feasible"
	EvictionInfeasible Eviction = "Infeasible"
)

// Reason identifies the cause of a result. The values appear in CLI output and in status, and are stable.
type Reason string

// Reasons about Longhorn or the node as a whole.
const (
	ReasonNotInstalled    Reason = "LonghornNotInstalled"
	ReasonUnreadable      Reason = "LonghornUnreadable"
	ReasonUnknownVersion  Reason = "LonghornVersionUnknown"
	ReasonDataIncomplete  Reason = "DataIncomplete"
	ReasonManagerDown     Reason = "LonghornManagerDown"
	ReasonDiskChanged     Reason = "DiskChanged"
	ReasonStorageNotReady Reason = "StorageNotReady"
)

// Reasons about the health of a volume.
const (
	ReasonVolumeFaulted             Reason = "VolumeFaulted"
	ReasonVolumeMigrating           Reason = "VolumeMigrating"
	ReasonVolumeBusy                Reason = "VolumeBusy"
	ReasonVolumeAttached            Reason = "VolumeAttached"
	ReasonVolumeDegraded            Reason = "VolumeDegraded"
	ReasonShardGroupNotTolerant     Reason = "ShardGroupNotTolerant"
	ReasonStrictLocal               Reason = "StrictLocal"
	ReasonOnlyReplicaOnNode         Reason = "OnlyReplicaOnNode"
	ReasonNoHealthyReplicaElsewhere Reason = "NoHealthyReplicaElsewhere"
	ReasonColocatedReplicas         Reason = "ColocatedReplicas"
	ReasonReplicaNodeNotReady       Reason = "ReplicaNodeNotReady"
	ReasonReplicaNodeUnschedulable  Reason = "ReplicaNodeUnschedulable"
	ReasonReplicaNodeDisrupted      Reason = "ReplicaNodeDisrupted"
	ReasonReplicaEvicting           Reason = "ReplicaEvicting"
	ReasonRebuildInProgress         Reason = "RebuildInProgress"
	ReasonWaitingForRebuild         Reason = "WaitingForRebuild"
)

// Reasons about eviction.
const (
	ReasonReplicaOnNode           Reason = "ReplicaOnNode"
	ReasonBackingImageOnNode      Reason = "BackingImageOnNode"
	ReasonReplicaStranded         Reason = "ReplicaStranded"
	ReasonLocalReplicaUnscheduled Reason = "LocalReplicaUnscheduled"
	ReasonNoNodeLeft              Reason = "NoNodeLeft"
	ReasonNoSpace                 Reason = "NoSpace"
	ReasonTagMismatch             Reason = "TagMismatch"
	ReasonTopologyMismatch        Reason = "TopologyMismatch"
	ReasonZoneAntiAffinity        Reason = "ZoneAntiAffinity"
	ReasonRebuildLimitZero        Reason = "RebuildLimitZero"
	ReasonLinkedCloneSource       Reason = "LinkedCloneSource"
	ReasonDataLossAccepted        Reason = "DataLossAccepted"
)

// Reasons about other systems than Longhorn.
const (
	ReasonLocalVolume       Reason = "LocalVolume"
	ReasonReplicasHidden    Reason = "ReplicasHidden"
	ReasonVolumesUnreadable Reason = "VolumesUnreadable"
	ReasonCephUnknown       Reason = "CephUnknown"
	ReasonCephDaemonDown    Reason = "CephDaemonDown"
	ReasonCephRecovering    Reason = "CephRecovering"
	ReasonCephDaemonNeeded  Reason = "CephDaemonNeeded"
	ReasonOSDNotEmpty       Reason = "OSDNotEmpty"
)

// Verdict is the result of a check of one node. The zero value is not ok.
type Verdict struct {
	Node   string
	Result Result

	// Reasons are the distinct causes of the result, sorted.
	Reasons []Reason

	// Detail explains a cause that concerns no single volume.
	Detail string

	// Volumes are the volumes that use the node, sorted by name, followed by the backing images that block it.
	Volumes []VolumeVerdict

	// StrandedOSDs are those whose data no other node can take.
	StrandedOSDs []string

	Eviction Eviction
	Warnings []string

	// Progress is the sum of the rebuild percentages of the blocking volumes. It changes while data is being copied.
	Progress int

	// KeepsPods is true if the system will not release its pods on the node to the drain.
	KeepsPods bool
}

// VolumeVerdict is the result for one volume.
type VolumeVerdict struct {
	Name      string `json:"name"`
	Namespace string `json:"namespace"`
	PVC       string `json:"pvc"`
	Result    Result `json:"verdict"`
	Reason    Reason `json:"reason"`

	// Detail states the problem and the remedy. For an ok result it is a warning.
	Detail string `json:"detail"`

	// Evictable is true if the volume stops blocking once eviction is requested.
	Evictable bool `json:"-"`

	// Offline is true if the volume is permitted to go down with the node.
	Offline bool `json:"-"`

	// NeedsUser is true if only the user can remove the cause.
	NeedsUser bool `json:"-"`
}

// String names the volume by its claim and explains its result.
func (v VolumeVerdict) String() string {
	if v.PVC == "" {
		return v.Name + ": " + v.Detail
	}

	return fmt.Sprintf("claim %s/%s (volume %s): %s", v.Namespace, v.PVC, v.Name, v.Detail)
}

// Because puts a problem before the remedy that the Detail holds. It leaves an ok result unchanged.
func (v VolumeVerdict) Because(problem string) VolumeVerdict {
	if v.Result != ResultOK {
		v.Detail = problem + ", so " + v.Detail
	}

	return v
}

// OK reports whether the disruption is safe.
func (v Verdict) OK() bool { return v.Result == ResultOK }

// MayStart reports whether an operation may begin: the verdict is ok, or eviction can make it so.
func (v Verdict) MayStart() bool { return v.OK() || v.Eviction == EvictionFeasible }

// Immovable marks eviction as infeasible unless the verdict is ok. It is for systems whose data Ichor cannot move.
func (v Verdict) Immovable() Verdict {
	if !v.OK() {
		v.Eviction = EvictionInfeasible
	}

	return v
}

// Has reports whether any of the reasons is a cause of the result.
func (v Verdict) Has(reasons ...Reason) bool {
	return slices.ContainsFunc(reasons, func(r Reason) bool { return slices.Contains(v.Reasons, r) })
}

// NeedsNode reports whether eviction lacks a target, which an additional node could provide.
func (v Verdict) NeedsNode() bool {
	return v.Has(ReasonNoNodeLeft, ReasonNoSpace, ReasonTagMismatch, ReasonTopologyMismatch, ReasonZoneAntiAffinity)
}

// NeedsUser reports whether a volume blocks until the user acts.
func (v Verdict) NeedsUser() bool {
	return slices.ContainsFunc(v.Volumes, func(volume VolumeVerdict) bool { return volume.NeedsUser })
}

// Transient reports whether the storage system is expected to remove every cause by itself.
func (v Verdict) Transient() bool {
	transient := []Reason{
		ReasonVolumeDegraded, ReasonRebuildInProgress, ReasonWaitingForRebuild, ReasonVolumeBusy, ReasonVolumeMigrating, ReasonCephRecovering, ReasonCephDaemonDown,
		ReasonNoHealthyReplicaElsewhere, ReasonDiskChanged, ReasonReplicaOnNode,
	}

	return !v.NeedsUser() && !slices.ContainsFunc(v.Reasons, func(r Reason) bool { return !slices.Contains(transient, r) })
}

// Blocking returns the volumes that are not ok. If eviction is infeasible, it returns only those that make it so.
func (v Verdict) Blocking() []VolumeVerdict {
	return slices.DeleteFunc(slices.Clone(v.Volumes), func(volume VolumeVerdict) bool {
		return volume.Result == ResultOK || (volume.Evictable && v.Eviction == EvictionInfeasible)
	})
}

// Message explains the verdict and names up to five volumes, first those that need the user. It contains no times, and
// progress is rounded to 10%.
func (v Verdict) Message() string {
	if v.OK() || len(v.Blocking()) == 0 {
		return cmp.Or(v.Detail, "No volume blocks node "+v.Node)
	}

	var urgent, others []string

	for _, volume := range v.Blocking() {
		if volume.NeedsUser {
			urgent = append(urgent, volume.String())
		} else {
			others = append(others, volume.String())
		}
	}

	parts := slices.Concat(urgent, others)

	subject := "1 volume blocks"
	if len(parts) != 1 {
		subject = fmt.Sprintf("%d volumes block", len(parts))
	}

	return prose.JoinNonEmpty(". ", fmt.Sprintf("%s node %s: %s", subject, v.Node, prose.InOrder(parts)), v.Detail)
}

// Add records the result for a volume. An unknown result takes precedence over a blocked one.
func (v *Verdict) Add(volume VolumeVerdict) {
	v.Volumes = append(v.Volumes, volume)

	if volume.Result == ResultOK {
		if volume.Detail != "" {
			v.Warnings = append(v.Warnings, volume.String())
		}

		return
	}

	if v.Result != ResultUnknown {
		v.Result = volume.Result
	}

	if i, found := slices.BinarySearch(v.Reasons, volume.Reason); !found {
		v.Reasons = slices.Insert(v.Reasons, i, volume.Reason)
	}
}

// Permit returns an ok verdict.
func Permit(node string) Verdict {
	return Verdict{Node: node, Result: ResultOK, Eviction: EvictionNotNeeded}
}

// NodeVerdict returns a verdict whose cause concerns no single volume.
func NodeVerdict(node string, result Result, reason Reason, detail string) Verdict {
	return Verdict{Node: node, Result: result, Reasons: []Reason{reason}, Detail: detail, Eviction: EvictionNotNeeded}
}

// LossAccepted is the result for a volume that the user has given up.
func LossAccepted() VolumeVerdict {
	return VolumeVerdict{Result: ResultOK, Reason: ReasonDataLossAccepted, Detail: "the loss of its data on this node was accepted"}
}
