// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"cmp"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/consents"
)

const defaultStallTimeout = 30 * time.Minute

// Policy holds the protection settings of a TalosStorage, with defaults applied.
type Policy struct {
	Namespace                string
	Reboot                   bootstrapv1.StorageRebootPolicy
	Delete                   bootstrapv1.StorageDeletePolicy
	MaxConcurrentDisruptions int
}

// PolicyOf returns the policy of a TalosStorage, or the default policy for nil.
func PolicyOf(storage *bootstrapv1.TalosStorage) Policy {
	var spec bootstrapv1.TalosStorageSpec
	if storage != nil {
		spec = storage.Spec
	}

	return Policy{
		Namespace: cmp.Or(spec.Namespace, LonghornDefaultNamespace),
		Reboot: bootstrapv1.StorageRebootPolicy{
			Strategy:            cmp.Or(spec.Reboot.Strategy, bootstrapv1.StorageStrategyWaitHealthy),
			MinHealthyElsewhere: cmp.Or(spec.Reboot.MinHealthyElsewhere, new(intstr.FromString("Auto"))),
			SingleReplica:       cmp.Or(spec.Reboot.SingleReplica, bootstrapv1.SingleReplicaBlock),
			StrictLocal:         cmp.Or(spec.Reboot.StrictLocal, bootstrapv1.StrictLocalBlock),
			InstanceManagerPods: cmp.Or(spec.Reboot.InstanceManagerPods, bootstrapv1.InstanceManagerPodsEvict),
		},
		Delete: bootstrapv1.StorageDeletePolicy{
			Strategy:            cmp.Or(spec.Delete.Strategy, bootstrapv1.StorageStrategyEvict),
			StallTimeoutSeconds: cmp.Or(spec.Delete.StallTimeoutSeconds, int32(defaultStallTimeout/time.Second)),
		},
		MaxConcurrentDisruptions: int(cmp.Or(spec.MaxConcurrentDisruptions, 1)),
	}
}

// Request asks whether one node may be disrupted.
type Request struct {
	// Node is the name of the Kubernetes Node.
	Node string

	// Disrupted are the nodes that hold the disruption lease. Their replicas do not count. It may include Node.
	Disrupted []string

	Policy Policy

	// Drained is false before the cordon and true after the drain. Volumes that go offline with the node must be detached by then.
	Drained bool

	// AllowDowntime permits rebooting the only node of a cluster.
	AllowDowntime bool

	// Acknowledged are the strict-local volumes that may be unavailable during a reboot.
	Acknowledged []string

	// AcceptedLosses are the volumes, CSI drivers, backing images and OSDs that a deletion may destroy.
	AcceptedLosses []string

	// AcceptedErasures take their place in the check of a config change that erases volumes.
	AcceptedErasures []string

	// Gone is true if the node's machine no longer exists.
	Gone bool
}

// WithAnnotations returns the request with all that the user has accepted, from the annotations of a Machine:
// its standing policy, and its one-time consents.
func (r Request) WithAnnotations(annotations map[string]string) Request {
	names := func(key string) []string { return strings.Fields(strings.ReplaceAll(annotations[key], ",", " ")) }
	record := consents.Read(annotations)
	r.Acknowledged = append(names(bootstrapv1.AcknowledgeStrictLocalAnnotation), record.Subjects(consents.StrictLocal)...)
	r.AcceptedLosses = append(names(bootstrapv1.AcceptDataLossAnnotation), record.Subjects(consents.DataLoss)...)
	r.AcceptedErasures = append(names(bootstrapv1.AcceptDataLossAnnotation), record.Subjects(consents.EraseData)...)

	return r
}
