// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"time"

	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/rolloutwatch"
)

// refillDelay lets one write of the lease serve several Machines.
const refillDelay = 200 * time.Millisecond

// errOutdated means that something has changed that only a full pass can handle.
var errOutdated = errors.New("more than the progress of light work has changed")

// keptPass is what remains of a full pass after which light work waits for slots. Until anything else changes, the scheduler reads only
// the Machines that have changed, and hands their slots on.
type keptPass struct {
	*clusterView

	settings          string
	began, nextRefill time.Time
}

// settings identifies what users set on the Cluster and its TalosControlPlane.
func (s *scope) settings() string {
	annotations := maps.Clone(s.tcp.Annotations)
	delete(annotations, controlplanev1.GatesOpenAnnotation) // a full pass writes it

	return fmt.Sprint(s.cluster.Generation, s.cluster.Labels, s.cluster.Annotations, s.tcp.Generation, annotations)
}

func (s *scope) keepPass(v *clusterView) {
	if v.queue != nil {
		s.shared.pass = &keptPass{clusterView: v, settings: s.settings(), began: v.Now}
	}
}

// continuePass returns when to continue the kept pass at the latest, or zero if a full pass is due.
func (s *scope) continuePass(ctx context.Context) time.Duration {
	pass := s.shared.pass
	if pass == nil {
		return 0
	}

	if wait := pass.nextRefill.Sub(s.Clock.Now()); wait > 0 {
		return wait
	}

	err := s.watchAgain(ctx, pass)
	if err == nil {
		err = s.refill(ctx, pass)
	}

	if err != nil {
		ctrl.LoggerFrom(ctx).V(4).Info("Reading all Machines again", "reason", err)
		s.shared.pass = nil

		return 0
	}

	return max(s.vitalsLifetime()-s.Clock.Since(s.shared.vitals.time), batchDelay)
}

// watchAgain repeats the rollout watch once its vitals have expired. It fails unless the nodes' health and the verdict are as before.
func (s *scope) watchAgain(ctx context.Context, pass *keptPass) error {
	if s.Clock.Since(s.shared.vitals.time) < s.vitalsLifetime() {
		return nil
	}

	fullPassDue := s.Clock.Since(pass.began) >= s.PollInterval || s.untilPublishing(len(pass.Machines)) <= 0
	if fullPassDue {
		return errOutdated
	}

	nodes, err := s.nodesByName(ctx)
	if err != nil {
		return err
	}

	for i := range pass.Machines {
		before := &pass.Machines[i]
		now := nodeops.Machine{Deleting: before.Deleting}
		pass.addHealth(&now, s.shared.result(before.Name), nodes[before.NodeName])

		if now.Unavailable != before.Unavailable || now.Unhealthy != before.Unhealthy {
			return errOutdated
		}
	}

	pass.Now = s.Clock.Now()
	pass.Vitals = s.readVitals(ctx, pass.clusterView)

	if verdict := rolloutwatch.Watch(pass.Cluster, pass.Verdict.Symptoms); !reflect.DeepEqual(verdict, pass.Verdict) {
		return errOutdated
	}

	return nil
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
