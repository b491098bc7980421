// SPDX-License-Identifier: Apache-2.0

package scheduler

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"time"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/rolloutwatch"
)

// refillDelay lets one write of the lease serve several Machines.
const refillDelay = 200 * time.Millisecond

// errOutdated means that something has changed that only a full pass can handle.
var errOutdated = errors.New("the cluster has changed since the scheduler last read all Machines")

// keptPass is the result of a full pass, which reads all Machines. It is kept while work that interrupts nothing waits
// for one of its limited slots. Until anything else changes, the scheduler reads only the changed Machines, and gives
// their slots to waiting ones.
type keptPass struct {
	*clusterView

	settings          string
	began, nextRefill time.Time
}

// settings returns a fingerprint of what users set on the Cluster and its TalosControlPlane.
func (s *pass) settings() string {
	annotations := maps.Clone(s.TCP.Annotations)
	delete(annotations, controlplanev1.GatesOpenAnnotation) // a full pass writes it

	return fmt.Sprint(s.Cluster.Generation, s.Cluster.Labels, s.Cluster.Annotations, s.TCP.Generation, annotations)
}

// keepPass remembers a full pass if light work waits for a slot, so that continuePass can go on from it.
func (s *pass) keepPass(v *clusterView) {
	if v.queue != nil {
		s.remembered.pass = &keptPass{clusterView: v, settings: s.settings(), began: v.Now}
	}
}

// continuePass replaces a costly full pass over all Machines while light work only waits for one of its limited slots.
// It gives free slots to waiting Machines. It returns when to call it again, or zero if a full pass is due.
func (s *pass) continuePass(ctx context.Context) time.Duration {
	kept := s.remembered.pass
	if kept == nil {
		return 0
	}

	if wait := kept.nextRefill.Sub(s.Clock.Now()); wait > 0 {
		return wait
	}

	err := s.watchAgain(ctx, kept)
	if err == nil {
		err = s.refill(ctx, kept)
	}

	if err != nil {
		ctrl.LoggerFrom(ctx).V(4).Info("Reading all Machines again", "reason", err)
		s.remembered.pass = nil

		return 0
	}

	return max(s.watcher.vitalsLifetime()-s.Clock.Since(s.remembered.vitals.time), scope.BatchDelay) // when the health reading expires
}

// watchAgain rereads the cluster's health once the last reading has expired. It returns errOutdated if the kept pass is
// no longer valid: a full pass is due anyway, or a node's health or the verdict of the rollout watch has changed.
func (s *pass) watchAgain(ctx context.Context, kept *keptPass) error {
	if s.Clock.Since(s.remembered.vitals.time) < s.watcher.vitalsLifetime() {
		return nil
	}

	fullPassDue := s.Clock.Since(kept.began) >= s.PollInterval || s.reporter.untilPublishing(len(kept.Machines)) <= 0
	if fullPassDue {
		return errOutdated
	}

	nodes, err := s.nodesByName(ctx)
	if err != nil {
		return err
	}

	for i := range kept.Machines {
		before := &kept.Machines[i]
		now := nodeops.Machine{Deleting: before.Deleting}
		kept.addHealth(&now, s.Memory.Result(before.Name), nodes[before.NodeName])

		if now.Unavailable != before.Unavailable || now.Unhealthy != before.Unhealthy {
			return errOutdated
		}
	}

	kept.Now = s.Clock.Now()
	kept.Vitals = s.watcher.readVitals(ctx, kept.clusterView)

	if verdict := rolloutwatch.Watch(kept.Cluster, kept.Verdict.Symptoms); !reflect.DeepEqual(verdict, kept.Verdict) {
		return errOutdated
	}

	return nil
}

// refill releases the lease entries of finished operations, and grants new ones. It returns errOutdated if a full pass is needed.
func (s *pass) refill(ctx context.Context, kept *keptPass) error {
	changes := s.Memory.TakeChanges()
	if changes.Inputs || s.settings() != kept.settings {
		return errOutdated
	}

	var finished []string

	for name := range changes.Machines {
		done, err := s.update(ctx, kept, name)
		if err != nil {
			return err
		}

		if done {
			finished = append(finished, name)
		}
	}

	if !kept.queue.HasFreeSlot() {
		return nil
	}

	kept.nextRefill = s.Clock.Now().Add(refillDelay)

	admissions, queueStillValid := kept.queue.Admit(s.Clock.Now(), checkGates(ctx, s.Scope, s.TCP.Spec.NodeOperations.Gates))
	if s.mustYield(ctx, admissions) {
		return errOutdated
	}

	if err := kept.lease.Replace(ctx, s.Client, finished, grantsOf(admissions)); err != nil || queueStillValid {
		return err
	}

	return errOutdated
}

// update gives the queue the new state of a changed Machine, and reports whether its lease entry can be released. It
// returns errOutdated if the change is more than the progress of light work.
func (s *pass) update(ctx context.Context, kept *keptPass, name string) (finished bool, _ error) {
	object := &clusterv1.Machine{}
	if err := s.Client.Get(ctx, client.ObjectKey{Namespace: s.Key.Namespace, Name: name}, object, client.UnsafeDisableDeepCopy); err != nil {
		return false, err
	}

	node, err := s.CachedNode(ctx, object.Status.NodeRef.Name, client.UnsafeDisableDeepCopy)
	if err != nil {
		return false, err
	}

	v := &clusterView{lease: kept.lease} // collects what machineOf finds out about this one Machine
	polled := s.Memory.Result(name)
	m := s.machineOf(v, object, polled)
	v.addHealth(&m, polled, node)

	// An operation that has ended keeps its slot until the node has been assessed again.
	m.Leased = m.Leased || v.stale

	newInputs := len(v.wake) > 0
	if len(m.State.Unreadable) > 0 || newInputs || !kept.queue.Update(&m) {
		return false, errOutdated
	}

	return len(v.finished) > 0 && !m.Leased, nil
}
