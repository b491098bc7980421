// SPDX-License-Identifier: Apache-2.0

package executor

import (
	"cmp"
	"context"
	"errors"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/utils/clock"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/annotations"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/longhornapi"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/safety"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
)

// drain is the progress of a node's drain, with the means to continue it.
type drain struct {
	steps.DrainFacts

	// evictor is nil if there is no Node, or it could not be read.
	evictor *workload.Drain
	pending workload.Pending
}

// readDrain reads the Node and its pods, and returns the drain's progress with an evictor to continue it. It reports a
// failed read in DrainWaitsFor, like a pod that remains, so that the step keeps waiting.
func readDrain(ctx context.Context, s *scope.Scope, machine *clusterv1.Machine, facts *steps.Operation) (d drain) {
	// If no other node can run Ichor's manager, the drain spares most pods, so that must be known first.
	if problem := facts.Disruption.Readings[safety.FactManager].Problem; problem != "" {
		return waitingFor(problem)
	}

	clientset, err := s.Clientset(ctx)
	if err != nil {
		return waitingFor(err.Error())
	}

	node, err := clientset.CoreV1().Nodes().Get(ctx, s.NodeName(machine), metav1.GetOptions{})

	switch {
	case apierrors.IsNotFound(err) && !machine.Status.NodeRef.IsDefined():
		return drain{} // a node that has never joined runs no pods
	case apierrors.IsNotFound(err):
		return drain{DrainFacts: readMissingNode(ctx, clientset, s.NodeName(machine))}
	case err != nil:
		return waitingFor(err.Error())
	}

	record := &facts.State.Record
	d.evictor = &workload.Drain{
		Client: clientset, Node: node, Since: record.Since, Skip: facts.Settings.SkipSelectors,
		OnlyWithVolumes:      facts.Disruption.Manager.SingleNode || facts.Disruption.IsManagersOnlyHost(),
		StorageNamespace:     cmp.Or(record.StorageNamespace, facts.Disruption.Request.Policy.Namespace),
		Storage:              record.Step == nodeops.StepStopStorage,
		SkipInstanceManagers: facts.Disruption.SkipsInstanceManagers(),
	}

	if facts.Disruption.IsManagersOnlyHost() {
		d.evictor.Keep = s.Pod.UID
	}

	if !workload.Cordoned(node) {
		d.DrainFacts = steps.DrainFacts{DrainWaitsFor: "cordoning the Node", Uncordoned: true}

		return d
	}

	if d.evictor.Rules, err = workload.ReadDrainRules(ctx, s.Client, s.Cluster, machine); err != nil {
		return waitingFor(err.Error())
	}

	if d.pending, err = d.evictor.Pending(ctx); err != nil {
		return waitingFor(err.Error())
	}

	d.DrainWaitsFor = d.pending.Message

	return d
}

func waitingFor(problem string) drain {
	return drain{DrainFacts: steps.DrainFacts{DrainWaitsFor: problem}}
}

// readMissingNode finds out whether pods are still bound to a Node that has been deleted.
func readMissingNode(ctx context.Context, clientset kubernetes.Interface, node string) steps.DrainFacts {
	facts := steps.DrainFacts{NodeMissing: true}

	pods, err := clientset.CoreV1().Pods(metav1.NamespaceAll).List(ctx, metav1.ListOptions{FieldSelector: "spec.nodeName=" + node})
	if err != nil {
		facts.DrainWaitsFor = err.Error()
	} else if len(pods.Items) > 0 {
		facts.DrainWaitsFor = "its Node has been deleted; waiting for Kubernetes to remove its pods"
	}

	return facts
}

// advance cordons the Node, or evicts its pods. Longhorn's pods also need a recent safety check (done at checked).
func (d drain) advance(ctx context.Context, live client.Client, clock clock.PassiveClock, checked time.Time) error {
	evict := func(ctx context.Context) error { return d.evictor.Evict(ctx, d.pending) }

	switch {
	case d.evictor == nil: // the Node could not be read
		return errors.New(d.DrainWaitsFor)
	case d.Uncordoned:
		return workload.Cordon(ctx, live, d.evictor.Node.Name)
	case d.evictor.Storage && d.pending.Evicts(): // this takes the node's replicas offline
		return objects.UnlessExpired(ctx, clock, checked, evict)
	default:
		return evict(ctx)
	}
}

// restoreNode uncordons the Node, and ends Longhorn's replica eviction.
func restoreNode(ctx context.Context, live client.Client, machine *clusterv1.Machine, node string, record *nodeops.Record) error {
	deleting := !machine.DeletionTimestamp.IsZero()

	if node == "" && !deleting {
		return errors.New("the name of the Machine's Node is unknown")
	}

	// Leave a deleted Machine's Node to Cluster API's drain, unless a deletion hook still delays that drain.
	drainIsHeld := machine.Status.NodeRef.IsDefined() && annotations.HasWithPrefix(clusterv1.PreDrainDeleteHookAnnotationPrefix, machine.Annotations)
	if deleting && !drainIsHeld {
		return nil
	}

	if err := workload.Uncordon(ctx, live, node); err != nil {
		return err
	}

	if deleting || !record.Evicting { // the deletion of a Machine takes over the eviction
		return nil
	}

	return longhornapi.Restore(ctx, live, record.StorageNamespace, node)
}

// uncordonLeftover uncordons a Node that Ichor has cordoned although no operation runs on it. That happens if a user
// has removed the operation's record, or if a second manager cordoned the Node after the operation had ended.
func uncordonLeftover(ctx context.Context, s *scope.Scope, stored *storedOperation) error {
	if !stored.machine.DeletionTimestamp.IsZero() || stored.state.History.DeferredCleanup != nil {
		return nil
	}

	node, _ := s.CachedNode(ctx, s.NodeName(stored.machine)) // After an error, the next poll checks again.
	if cordonedByIchor := node.Annotations[controlplanev1.NodeChangesAnnotation] != ""; !cordonedByIchor {
		return nil
	}

	// The cache may not show an operation that has just been granted.
	if live, err := readOperation(ctx, s.APIReader, s.Cluster, stored.machine); err != nil || live.grantedID != "" {
		return err
	}

	return uncordon(ctx, s, stored.machine)
}

func uncordon(ctx context.Context, s *scope.Scope, machine *clusterv1.Machine) error {
	live, err := s.WorkloadClient(ctx)
	if err != nil {
		return err
	}

	return workload.Uncordon(ctx, live, s.NodeName(machine))
}
