// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
)

// TalosControlPlaneFinalizer keeps a TalosControlPlane until its Machines are gone.
const TalosControlPlaneFinalizer = "controlplane.ichor.maesh.dev/taloscontrolplane"

// BootstrapAnnotation records which Machine bootstraps etcd. It is written to the TalosControlPlane and the Secret
// <cluster>-talos before the call, as JSON: {"machine":"cp-x7k2p"}. "done":true is added once the Kubernetes API server
// has responded. A consent allows a second bootstrap if that Machine is gone and no control-plane machine has etcd data.
const BootstrapAnnotation = "controlplane.ichor.maesh.dev/bootstrap"

// ServedElsewhereAnnotation on the TalosControlPlane records an endpoint, such as "10.0.0.10:6443", at which an API
// server signed by the cluster CA responded before etcd was bootstrapped. It blocks bootstrap while the Cluster has
// that endpoint, even if it is unreachable, until you accept that the server is permanently gone. Do not edit it.
const ServedElsewhereAnnotation = "controlplane.ichor.maesh.dev/served-elsewhere"

// AdoptedAnnotation on a TalosControlPlane with origin Adopted records that every etcd member has had a Machine. Ichor
// sets it, and from then on manages the control plane like any other.
const AdoptedAnnotation = "controlplane.ichor.maesh.dev/adopted"

// PreTerminateHookAnnotation keeps a Machine's infrastructure until its etcd member has left. Every control-plane
// Machine is created with it. Removing it manually may leave a stale etcd member.
const PreTerminateHookAnnotation = clusterv1.PreTerminateDeleteHookAnnotationPrefix + "/ichor-etcd"

// EtcdMembersAnnotation on a Machine lists the etcd member IDs that its node has reported, as comma-separated hex,
// newest last. It identifies the member to remove when the node is unreachable.
const EtcdMembersAnnotation = "controlplane.ichor.maesh.dev/etcd-members"

// HadAddressAnnotation, with any value, records that a Machine once had an address and so may hold etcd data. Bootstrap
// waits until every such Machine reports no data, even after a move drops its status.
const HadAddressAnnotation = "controlplane.ichor.maesh.dev/had-address"

// InfrastructureTemplateAnnotation on a control-plane Machine is NAME/DIGEST: the last infrastructure template that it
// matched, and a digest of that template's content. A template with another name and the same content does not make the
// Machine outdated.
const InfrastructureTemplateAnnotation = "controlplane.ichor.maesh.dev/infrastructure-template"

// BlockMoveAnnotation is clusterctl's. Ichor sets it to BlockMoveValue on a Machine whose node operation runs, and
// removes it once the Cluster is paused and no call to the node is in flight.
const (
	BlockMoveAnnotation = "clusterctl.cluster.x-k8s.io/block-move"
	BlockMoveValue      = "ichor"
)

// DrainAllowedAnnotation, with any value, records that Ichor has let Cluster API drain a deleted Machine. A move drops
// the deletion but not the annotation, which then makes Ichor uncordon the Node.
const DrainAllowedAnnotation = "controlplane.ichor.maesh.dev/drain-allowed"

// SkipsPreflightChecksAnnotation, with any value, records that Ichor has set Cluster API's skip-preflight-checks
// annotation on a MachineSet while a Kubernetes upgrade waits. Ichor removes both when the wait ends.
const SkipsPreflightChecksAnnotation = "controlplane.ichor.maesh.dev/skips-preflight-checks"

// Annotations that follow a remediation, as JSON: {"machine":"cp-x7k2p","timestamp":"2026-01-02T03:04:05Z","retryCount":1}.
const (
	// RemediationInProgressAnnotation on the TalosControlPlane specifies which Machine is being replaced because it was
	// unhealthy. It is written before the Machine is deleted and removed when its replacement exists.
	RemediationInProgressAnnotation = "controlplane.ichor.maesh.dev/remediation-in-progress"

	// RemediationForAnnotation on a Machine specifies which unhealthy Machine it replaces.
	RemediationForAnnotation = "controlplane.ichor.maesh.dev/remediation-for"
)

// FormerMembersAnnotation on the TalosControlPlane lists the nodes that may still have etcd data although their Machine
// is gone, as JSON. Ichor shuts such a node down when it responds. Do not edit it.
const FormerMembersAnnotation = "controlplane.ichor.maesh.dev/former-members"

// SecondClusterAnnotation on the TalosControlPlane says what serves the data from before an etcd restore, while
// something does. Do not edit it.
const SecondClusterAnnotation = "controlplane.ichor.maesh.dev/second-cluster"
