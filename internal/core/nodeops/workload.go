// SPDX-License-Identifier: Apache-2.0

package nodeops

import (
	"slices"
	"time"

	"github.com/siderolabs/gen/xslices"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Kinds of workloads. They are stored in annotations: never rename one.
const (
	KindDeployment  = "Deployment"
	KindStatefulSet = "StatefulSet"
	KindReplicaSet  = "ReplicaSet"
	KindDaemonSet   = "DaemonSet"
	KindStaticPod   = "static Pod"

	// KindPod is a Pod with no controller, or with one that Ichor cannot read.
	KindPod = "Pod"
)

// Workload is something that was available on a node before an operation, and must be available after it.
type Workload struct {
	Kind      string `json:"kind"`
	Namespace string `json:"namespace"`
	Name      string `json:"name"`

	// Available counts its available replicas, and OnNode its ready pods on the node. Earlier releases stored no OnNode.
	Available int32 `json:"available"`
	OnNode    int32 `json:"onNode,omitempty"`

	// Operator is the UID of the custom resource that controls a long-running Pod. Available then counts that resource's pods.
	Operator types.UID `json:"operator,omitempty"`

	// Generation is the metadata.generation of the workload's controller, or zero if that is unknown.
	Generation int64 `json:"generation,omitempty"`

	// Updating is true if its controller was in a rolling update.
	Updating bool `json:"updating,omitempty"`

	// Seen is when all this was read, in Unix seconds, or zero if that is unknown.
	Seen int64 `json:"seen,omitempty"`

	// InManifests is true if the operation updates the workload from Talos' manifests, and so replaces its pods on all nodes.
	InManifests bool `json:"inManifests,omitempty"`

	// New is true if a workload with InManifests had no available pod before the change, so that the operation can do it no harm.
	New bool `json:"new,omitempty"`

	// Unavailable counts the replicas that a workload with InManifests lacked before its update.
	Unavailable int32 `json:"unavailable,omitempty"`
}

func (w Workload) String() string { return w.Kind + " " + w.Namespace + "/" + w.Name }

// Outage is a Workload that is less available than it was.
type Outage struct {
	Workload

	Cause string

	// MayBeFromOperation is false if the workload is being updated, or only fails on other nodes.
	MayBeFromOperation bool

	// Stalled is true if no pod is starting that could end the outage.
	Stalled bool

	// Unreadable is true if the workload's state is unknown.
	Unreadable bool
}

// UnreadOutage stands for a workload that could not be read.
func UnreadOutage(w Workload) Outage {
	return Outage{Workload: w, Cause: "failed to read it", Unreadable: true}
}

func (o Outage) String() string { return o.Workload.String() + " is no longer available: " + o.Cause }

// NeedsNoInvestigation reports whether the change is blamed for the outage at once. Applications also fail by
// themselves, but system DaemonSets and workloads that the config defines seldom do.
func (o Outage) NeedsNoInvestigation() bool {
	nodeAgent := o.Kind == KindDaemonSet && o.Namespace == metav1.NamespaceSystem
	inConfig := o.InManifests || o.Kind == KindStaticPod
	endedForGood := o.Kind == KindPod && o.Operator == "" && o.Stalled // no controller recreates it, so an undo would show nothing

	return o.MayBeFromOperation && (nodeAgent || inConfig || endedForGood)
}

// Outages are the outages of one node's workloads.
type Outages []Outage

// Workloads returns what is unavailable.
func (o Outages) Workloads() []Workload {
	return xslices.Map(o, func(outage Outage) Workload { return outage.Workload })
}

// Names returns the names of what is unavailable.
func (o Outages) Names() []string { return xslices.Map(o.Workloads(), Workload.String) }

// Readable leaves out the workloads that could not be read.
func (o Outages) Readable() Outages {
	return slices.DeleteFunc(slices.Clone(o), func(outage Outage) bool { return outage.Unreadable })
}

// Worst returns the first outage that is stalled, or else the first one.
func (o Outages) Worst() (worst Outage, found bool) {
	for _, outage := range o {
		if !found || (outage.Stalled && !worst.Stalled) {
			worst = outage
			found = true
		}
	}

	return worst, found
}

// Awaited is a workload that was not yet available when its operation ended. Ichor keeps checking it between operations.
type Awaited struct {
	Workload

	// Cause is the first reason that was found for the outage. It is empty until a new workload has had time to start.
	Cause string `json:"cause,omitempty"`
}

// Awaiting returns the state with the workloads of the outages added to History.Awaited, which is checked between operations.
func (s State) Awaiting(outages Outages) State {
	for _, outage := range outages {
		if !slices.ContainsFunc(s.History.Awaited, func(a Awaited) bool { return a.String() == outage.Workload.String() }) {
			s.History.Awaited = append(slices.Clip(s.History.Awaited), Awaited{outage.Workload, prose.Shorten(outage.Cause)})
		}
	}

	return s
}

// Warnings returns what operations could not verify, and the workloads that are still unavailable.
func (h *History) Warnings() string {
	var unavailable []string

	for _, awaited := range h.Awaited {
		if awaited.Cause != "" {
			unavailable = append(unavailable, awaited.String()+" is not available: "+awaited.Cause)
		}
	}

	return prose.JoinNonEmpty("; ", h.Warning, prose.Named(unavailable))
}

// unverifiedPeriod is how long a node runs with a change before it no longer matters what the operation could not verify.
const unverifiedPeriod = 24 * time.Hour

// WarningExpired reports whether History.Warning is older than unverifiedPeriod.
func (h *History) WarningExpired(now time.Time) bool {
	return !h.WarnedAt.IsZero() && now.Sub(h.WarnedAt) > unverifiedPeriod
}
