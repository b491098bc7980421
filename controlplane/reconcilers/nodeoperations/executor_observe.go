// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"cmp"
	"context"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/kubernetes"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/cluster-api/util/conditions"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
)

// observe reads what the current step decides from. An unreachable node or workload cluster is data, not an error.
func (o *operation) observe(ctx context.Context) error {
	o.Now = o.Clock.Now()
	o.Timing = o.OperationTiming
	o.ExternalManager = o.RunsOutside
	o.Settings = nodeops.SettingsFor(o.tcp, o.machine)
	o.Disruption.ControlPlane = util.IsControlPlaneMachine(o.machine)
	o.Verdict = o.shared.verdict()
	o.Orders = o.Verdict.Orders[o.machine.Name]
	o.RunningInputs = o.machine.Annotations[bootstrapv1.RunningInputsAnnotation]
	o.lastKnown = o.observeAddresses(ctx)

	if !o.Deleting {
		o.poll(ctx)
	}

	if o.ReadsDefaultEntry() {
		o.DefaultEntry, _ = o.nodes.DefaultEntry(ctx, o.machine.Name, o.Node.UKI) // An error leaves it unread.
	}

	o.NoRoute = o.RunsOutside && o.Unreachable != "" && hasNoRoute(o.machine)
	signature := cmp.Or(o.State.Record.Work.Signature, o.Assessment.Work.Signature)
	o.Proven = o.verified[signature]
	o.ProvenInPool = o.proofs[nodeops.ProofOf(o.Disruption.ControlPlane, &o.Settings, signature)]

	o.observeManifests(ctx)

	if !o.State.Running() {
		o.observeStart(ctx)
		o.observeOutages(ctx, o.AwaitedWorkloads())

		return nil
	}

	reads := o.Reads()

	if reads.Has(steps.ReadsHooks) {
		o.observeHooks(ctx)
	}

	// This can take long, and the readings of etcd and Longhorn must be recent.
	o.observeWorkloads(ctx, reads)

	if o.NeedsOnlyPoll(o.State.Record.Work) {
		reads &= steps.ReadsHealth | steps.ReadsCanary
	} else if err := o.observeDisruption(ctx, reads); err != nil {
		return err
	}

	if !o.Deleting {
		o.observeStep(ctx, reads)
	}

	return nil
}

// observeAddresses reads the linked Node only if the provider reports no IP address. If that fails, the recorded addresses stay.
func (o *operation) observeAddresses(ctx context.Context) string {
	machine, node := talos.MachineOf(o.machine), &corev1.Node{}

	if machine.NodeName != "" && !machine.ReportsIP() {
		reader, err := o.ClusterCache.GetReader(ctx, o.key)
		if err == nil {
			err = reader.Get(ctx, client.ObjectKey{Name: machine.NodeName}, node)
		}

		if err != nil {
			ctrl.LoggerFrom(ctx).V(4).Info("Failed to read the addresses of the Node", "err", err)
		}
	}

	return machine.NextLastKnown(node.Status.Addresses)
}

func (o *operation) observeStep(ctx context.Context, reads steps.Reads) {
	if reads.Has(steps.ReadsDrain) && !o.Disruption.Unused {
		if err := o.observeDrain(ctx); err != nil {
			o.drain = nil
			o.Undrained = err.Error()
		}
	}

	if reads.Has(steps.ReadsCanary) && o.Settings.Canary.Image != "" {
		if err := o.observeCanary(ctx); err != nil {
			o.Canary = nodeops.Canary{Obstacle: err.Error()}
		}
	}

	if reads.Has(steps.ReadsInstaller) {
		o.observeInstaller(ctx)
	}

	if reads.Has(steps.ReadsHealth) {
		o.observeHealth(ctx)
	}

	if reads.Has(steps.ReadsVIP) {
		o.HoldsVIP = o.holdsVIP(ctx)
	}
}

// observeInstaller waits for the grace period, because the query takes the lock that the recorded call needs.
func (o *operation) observeInstaller(ctx context.Context) {
	o.Installing = true

	if o.Now.Sub(o.State.Record.Since) > o.Timing.Grace {
		installing, err := o.nodes.Installing(ctx, o.machine.Name)
		o.Installing = installing || err != nil
	}
}

func (o *operation) observeDisruption(ctx context.Context, reads steps.Reads) error {
	record := &o.State.Record

	machines, err := o.relevantMachines(ctx, reads)
	if err != nil {
		return err
	}

	var disrupted []string

	for i := range machines {
		m := &machines[i]
		entry, leased := o.lease.Entries[m.Name]
		deleted := !m.DeletionTimestamp.IsZero()

		if isLeaving(m) && !leased {
			o.DeletionWaits = true
		}

		if leased && (deleted || !o.interruptsNothing(m, entry.Operation)) {
			disrupted = append(disrupted, entry.Node)
		}
	}

	o.safety.unused = o.neverServed(machines)

	if reads.Has(steps.ReadsStorage) && !o.safety.unused {
		if err := o.readWorkload(ctx, &o.safety, o.machine); err != nil {
			return err
		}
	}

	// etcd is read last, so that its verdict is the most recent one before a reboot.
	if util.IsControlPlaneMachine(o.machine) && reads.Has(steps.ReadsControlPlane) {
		o.readControlPlane(ctx, &o.safety, machines)
		o.observeEtcdVersions(ctx)
	}

	o.Disruption = o.disruptionOf(&o.safety, o.machine, &record.Work, disrupted)
	o.Disruption.Request.Drained = record.Step == nodeops.StepStopStorage || record.Step == nodeops.StepRecheck

	return nil
}

// relevantMachines returns the Machines that the step depends on. A worker that has joined needs only the leases and deletions, for a
// storage verdict. Any other Machine needs the etcd members, or all Nodes to know whether the cluster has served.
func (o *operation) relevantMachines(ctx context.Context, reads steps.Reads) ([]clusterv1.Machine, error) {
	joinedWorker := o.machine.Status.NodeRef.IsDefined() && !util.IsControlPlaneMachine(o.machine)
	if !joinedWorker {
		return o.machines(ctx)
	}

	machines := []clusterv1.Machine{*o.machine}
	if !reads.Has(steps.ReadsStorage) {
		return machines, nil
	}

	others := sets.KeySet(o.lease.Entries).Insert(o.leaving...).Delete(o.machine.Name)

	for _, name := range sets.List(others) {
		var other clusterv1.Machine

		switch err := o.Client.Get(ctx, client.ObjectKey{Namespace: o.key.Namespace, Name: name}, &other, client.UnsafeDisableDeepCopy); {
		case err == nil:
			machines = append(machines, other)
		case !apierrors.IsNotFound(err):
			return nil, err
		}
	}

	return machines, nil
}

// isLeaving reports whether a Machine is being deleted, or waits for its remediation.
func isLeaving(m *clusterv1.Machine) bool {
	return !m.DeletionTimestamp.IsZero() || conditions.IsFalse(m, clusterv1.MachineOwnerRemediatedCondition)
}

// interruptsNothing reports whether a lease holder's operation has ended or needs no reboot.
func (o *operation) interruptsNothing(holder *clusterv1.Machine, id string) bool {
	state, err := o.shared.stateOf(holder)
	ended := state.History.Last == id
	runsWithoutReboot := state.Record.ID == id && !state.Record.Work.Reboots()

	return err == nil && (ended || runsWithoutReboot)
}

func (o *operation) clientset(ctx context.Context) (kubernetes.Interface, error) {
	config, err := o.ClusterCache.GetRESTConfig(ctx, o.key)
	if err != nil {
		return nil, err
	}

	return kubernetes.NewForConfig(config)
}

func (o *operation) observeDrain(ctx context.Context) error {
	clientset, err := o.clientset(ctx)
	if err != nil {
		return err
	}

	node, err := clientset.CoreV1().Nodes().Get(ctx, o.nodeName(o.machine), metav1.GetOptions{})
	if apierrors.IsNotFound(err) && !o.machine.Status.NodeRef.IsDefined() {
		return nil // a node that has never joined runs no pods
	} else if err != nil {
		return err
	}

	policy := o.Disruption.Request.Policy
	o.drain = &workload.Drain{
		Client: clientset, Node: node, Since: o.State.Record.Since, Skip: o.Settings.SkipSelectors,
		OnlyWithVolumes:  o.safety.singleNode || o.Disruption.SoleHost,
		StorageNamespace: cmp.Or(o.State.Record.StorageNamespace, policy.Namespace), Storage: o.State.Record.Step == nodeops.StepStopStorage,
		SkipInstanceManagers: o.Disruption.SkipsInstanceManagers(),
	}

	if o.Disruption.SoleHost {
		o.drain.Keep = o.Pod.UID
	}

	if !workload.Cordoned(node) {
		o.Uncordoned = true
		o.Undrained = "cordoning the Node"

		return nil
	}

	o.drain.Rules, err = workload.ReadDrainRules(ctx, o.Client, o.cluster, o.machine)
	if err != nil {
		return err
	}

	o.pending, err = o.drain.Pending(ctx)
	o.Undrained = o.pending.Message

	return err
}
