// SPDX-License-Identifier: Apache-2.0

package consent

import (
	"cmp"
	"maps"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// Guard admits the writes of controllers that the user has accepted, and collects the others.
type Guard struct {
	cluster string

	mu               sync.Mutex
	accepted, wanted Set
}

// NewGuard returns a guard for the named Cluster that has accepted nothing.
func NewGuard(cluster string) *Guard { return &Guard{cluster: cluster, accepted: Set{}, wanted: Set{}} }

// Accept admits the disruptions from now on.
func (g *Guard) Accept(disruptions Set) {
	g.mu.Lock()
	defer g.mu.Unlock()

	maps.Copy(g.accepted, disruptions)
	maps.DeleteFunc(g.wanted, func(item Item, _ bool) bool { return g.accepted[item] })
}

// Wanted returns the disruptions that a controller has attempted, and that are not accepted.
func (g *Guard) Wanted() Set {
	g.mu.Lock()
	defer g.mu.Unlock()

	return maps.Clone(g.wanted)
}

// Admits reports whether all that a write disrupts is accepted, and adds the rest to Wanted. after is nil for a delete.
func (g *Guard) Admits(before, after runtime.Object) bool {
	needed := g.needs(before, after)

	g.mu.Lock()
	defer g.mu.Unlock()

	maps.DeleteFunc(needed, func(item Item, _ bool) bool { return g.accepted[item] })
	maps.Copy(g.wanted, needed)

	return len(needed) == 0
}

// needs returns the disruptions that follow from a controller's write. after is nil for a deletion.
func (g *Guard) needs(before, after runtime.Object) Set {
	needed := Set{}

	switch before := before.(type) {
	case *clusterv1.Machine:
		changed, updated := after.(*clusterv1.Machine)

		switch {
		case updated && changed.Annotations[controlplanev1.OperationAnnotation] != before.Annotations[controlplanev1.OperationAnnotation]:
			needed.AddOperation(changed)
		case !updated && before.Labels[infrastructurev1.HostLabel] != "":
			needed.AddDeletion(before, nil, false)
		}
	case *infrastructurev1.TalosHost:
		if changed, updated := after.(*infrastructurev1.TalosHost); updated {
			needed.addCall(before, changed)
		}
	case *corev1.Secret:
		if changed, updated := after.(*corev1.Secret); updated && !rotationIn(before).Running() && rotationIn(changed).Running() {
			needed.addRotation(rotationIn(changed), g.cluster)
		}
	}

	return needed
}

// addCall adds the install or reset that a controller is about to send, as a new LastCall in the host's record shows.
func (s Set) addCall(before, after *infrastructurev1.TalosHost) {
	previous, _ := hosts.RecordOf(before) // No call is made from an invalid record.
	record, _ := hosts.RecordOf(after)

	switch {
	case record.LastCall.IsZero() || record.LastCall.Equal(previous.LastCall):
	case record.Phase == infrastructurev1.HostProvisioning:
		s.AddInstall(after, record.Disks, record.Container)
	default:
		s.AddReset(after, record)
	}
}

// RotationOf returns the disruption that the rotation of a secret causes.
func RotationOf(subject secrets.Subject) Kind {
	return cmp.Or(map[secrets.Subject]Kind{secrets.TalosCA: Rotates, secrets.KubernetesCA: Revokes, secrets.EtcdCA: RotatesEtcd}[subject], Rekeys)
}

// addRotation adds what a rotation disrupts. The end of a restore was agreed with the restore.
func (s Set) addRotation(rotation secrets.Rotation, cluster string) {
	for _, subject := range rotation.Subjects() {
		if subject != secrets.RestoredData {
			s.Add(RotationOf(subject), cluster)
		}
	}
}

func rotationIn(bundle *corev1.Secret) secrets.Rotation {
	rotation, _ := secrets.RotationOf(bundle) // No rotation runs from an invalid state.

	return rotation
}
