// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/disruption"
	"github.com/maesh-dev/ichor/internal/nodeops/schedule"
)

// refillDelay lets one write of the lease serve several Machines.
const refillDelay = 200 * time.Millisecond

// errOutdated means that something has changed that only a full pass can handle.
var errOutdated = errors.New("more than the progress of light work has changed")

// keptPass is what remains of a full pass after which light work waits for slots. Until anything else changes, the scheduler reads only
// the Machines that have changed, and hands their slots on.
type keptPass struct {
	queue    *schedule.Queue
	lease    *disruption.Lease
	settings string

	nextRefill, expires time.Time
}

// settings identifies what users set on the Cluster and its TalosControlPlane.
func (s *scope) settings() string {
	annotations := maps.Clone(s.tcp.Annotations)
	delete(annotations, controlplanev1.GatesOpenAnnotation) // a full pass writes it

	return fmt.Sprint(s.cluster.Generation, s.cluster.Labels, s.cluster.Annotations, s.tcp.Generation, annotations)
}

// keepPass keeps a pass for as long as its vitals count.
func (s *scope) keepPass(v *clusterView) {
	if v.queue != nil {
		s.shared.pass = &keptPass{queue: v.queue, lease: v.lease, settings: s.settings(), expires: s.shared.vitals.time.Add(s.vitalsLifetime())}
	}
}

// continuePass returns how long the kept pass remains valid, or zero if a full pass is due.
func (s *scope) continuePass(ctx context.Context) time.Duration {
	pass, now := s.shared.pass, s.Clock.Now()

	if pass == nil || !now.Before(pass.expires) {
		s.shared.pass = nil

		return 0
	}

	if now.Before(pass.nextRefill) {
		return pass.nextRefill.Sub(now)
	}

	if err := s.refill(ctx, pass); err != nil {
		ctrl.LoggerFrom(ctx).V(4).Info("Reading all Machines again", "reason", err)
		s.shared.pass = nil

		return 0
	}

	return pass.expires.Sub(now)
}

// refill releases the lease entries of finished operations, and grants as many new ones.
func (s *scope) refill(ctx context.Context, pass *keptPass) error {
	changes := s.shared.takeChanges()
	if changes.inputs || s.settings() != pass.settings {
		return errOutdated
	}

	var finished []string

	for name := range changes.machines {
		done, err := s.update(ctx, pass, name)
		if err != nil {
			return err
		}

		if done {
			finished = append(finished, name)
		}
	}

	if !pass.queue.HasFreeSlot() {
		return nil
	}

	pass.nextRefill = s.Clock.Now().Add(refillDelay)

	admissions, valid := pass.queue.Admit(s.Clock.Now(), s.checkGates(ctx, s.tcp.Spec.NodeOperations.Gates))
	if s.mustYield(ctx, admissions) {
		return errOutdated
	}

	if err := pass.lease.Replace(ctx, s.Client, finished, grantsOf(admissions)); err != nil || valid {
		return err
	}

	return errOutdated
}

// update tells the queue about a Machine that has changed, and reports whether its lease entry can be released.
func (s *scope) update(ctx context.Context, pass *keptPass, name string) (finished bool, _ error) {
	object, node := &clusterv1.Machine{}, &corev1.Node{}
	if err := s.Client.Get(ctx, client.ObjectKey{Namespace: s.key.Namespace, Name: name}, object, client.UnsafeDisableDeepCopy); err != nil {
		return false, err
	}

	nodes, err := s.ClusterCache.GetReader(ctx, s.key)
	if err != nil {
		return false, err
	}

	if err := nodes.Get(ctx, client.ObjectKey{Name: object.Status.NodeRef.Name}, node, client.UnsafeDisableDeepCopy); err != nil {
		return false, err
	}

	v, polled := &clusterView{lease: pass.lease}, s.shared.result(name)
	m := s.machineOf(v, object, polled)
	v.addHealth(&m, polled, node)

	// An operation that has ended keeps its slot until the node has been assessed again.
	m.Leased = m.Leased || v.stale

	newInputs := len(v.wake) > 0
	if v.problem != nil || newInputs || !pass.queue.Update(&m) {
		return false, errOutdated
	}

	return len(v.finished) > 0 && !m.Leased, nil
}
