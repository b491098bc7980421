// SPDX-License-Identifier: Apache-2.0

package executor

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"syscall"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/kubernetes"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/controlplane/reconcilers/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/expiry"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/safety"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
)

type observer struct{ *operation }

// observe reads what the current step decides from. An unreachable node or workload cluster is data, not an error.
func (o observer) observe(ctx context.Context) error {
	o.facts.Now = o.scope.Clock.Now()
	o.facts.Timing = o.scope.OperationTiming
	o.facts.ExternalManager = o.scope.RunsOutside
	o.facts.Settings = nodeops.SettingsFor(o.scope.TCP, o.machine)
	o.facts.Disruption.ControlPlane = util.IsControlPlaneMachine(o.machine)
	o.facts.Verdict = o.scope.Memory.Verdict()
	o.facts.Orders = o.facts.Verdict.Orders[o.machine.Name]
	o.facts.RunningInputs = o.machine.Annotations[bootstrapv1.RunningInputsAnnotation]
	o.lastKnown = o.nextLastKnownNode(ctx)

	if !o.facts.Deleting {
		o.assessor.poll(ctx)
	}

	if o.facts.ReadsDefaultEntry() {
		o.facts.DefaultEntry, _ = o.scope.Talos.DefaultEntry(ctx, o.machine.Name, o.facts.Node.UKI) // An error leaves it unread.
	}

	o.facts.NoRoute = o.scope.RunsOutside && o.facts.Unreachable != "" && hasNoRoute(o.machine)
	signature := cmp.Or(o.facts.State.Record.Work.Signature, o.facts.Assessment.Work.Signature)
	o.facts.Proven = o.scope.Verified[signature]
	o.facts.ProvenInPool = o.scope.Proofs[nodeops.ProofOf(o.facts.Disruption.ControlPlane, &o.facts.Settings, signature)]

	o.manifests.observeManifests(ctx)

	if !o.facts.State.Running() {
		o.observeStart(ctx)
		o.observeOutages(ctx, o.facts.AwaitedWorkloads())

		return nil
	}

	reads := o.facts.Reads()

	if reads.Has(steps.ReadsHooks) {
		o.hooks.observeHooks(ctx)
	}

	// Reading the workloads can take long, so it comes before the readings of etcd and Longhorn, which must be recent.
	o.observeWorkloads(ctx, reads)

	if o.facts.NeedsOnlyPoll(o.facts.State.Record.Work) {
		reads &= steps.ReadsHealth | steps.ReadsCanary
	} else if err := o.observeDisruption(ctx, reads); err != nil {
		return err
	}

	if !o.facts.Deleting {
		o.observeStep(ctx, reads)
	}

	return nil
}

// nextLastKnownNode returns the JSON for the Machine's LastKnownNodeAnnotation. It reads the Node only if the provider reports no IP address.
func (o observer) nextLastKnownNode(ctx context.Context) string {
	machine := talos.MachineOf(o.machine)
	if machine.NodeName == "" || machine.ReportsIP() {
		return machine.NextLastKnown(nil)
	}

	node, err := o.scope.CachedNode(ctx, machine.NodeName)
	if err != nil {
		ctrl.LoggerFrom(ctx).V(4).Info("Failed to read the addresses of the Node", "err", err)
	}

	return machine.NextLastKnown(node.Status.Addresses) // after an error, CachedNode returns an empty Node, so the known addresses stay
}

func (o observer) observeStep(ctx context.Context, reads steps.Reads) {
	o.observeDrainIfNeeded(ctx, reads)

	if reads.Has(steps.ReadsCanary) && o.facts.Settings.Canary.Image != "" {
		if err := o.canary.observeCanary(ctx); err != nil {
			o.facts.Canary = nodeops.Canary{Obstacle: err.Error()}
		}
	}

	if reads.Has(steps.ReadsInstaller) {
		o.observeInstaller(ctx)
	}

	if reads.Has(steps.ReadsHealth) {
		o.observeHealth(ctx)
	}

	if reads.Has(steps.ReadsVIP) {
		o.facts.HoldsVIP = o.holdsVIP(ctx)
	}
}

// observeInstaller finds out whether the installer still runs. It assumes so after an error. It also does at the start of the step and during
// its own call, when the query could take the lock that the install is about to need.
func (o observer) observeInstaller(ctx context.Context) {
	o.facts.Installing = true

	if !o.hasTask && o.facts.Now.Sub(o.facts.State.Record.Since) > o.facts.Timing.Grace {
		installing, err := o.scope.Talos.Installing(ctx, o.machine.Name)
		o.facts.Installing = installing || err != nil
	}
}

// observeDisruption reads what the safety check of the step needs: the other disrupted nodes, and the facts of its Reads.
func (o observer) observeDisruption(ctx context.Context, reads steps.Reads) error {
	record := &o.facts.State.Record

	machines, err := o.relevantMachines(ctx, reads)
	if err != nil {
		return err
	}

	var disrupted []string

	for i := range machines {
		m := &machines[i]
		entry, leased := o.lease.Entries[m.Name]
		deleted := !m.DeletionTimestamp.IsZero()

		if scope.IsLeaving(m) && !leased {
			o.facts.DeletionWaits = true
		}

		if leased && (deleted || !o.interruptsNothing(m, entry.Operation)) {
			disrupted = append(disrupted, entry.Node)
		}
	}

	o.safety.Lease, o.safety.Machine, o.safety.Unused = o.lease, o.machine, o.scope.NeverServed(machines)

	if err := o.safety.Read(ctx, o.scope, o.facts.Needs(reads)...); err != nil {
		return err
	}

	o.observeEtcdVersions(ctx)

	o.facts.Disruption = o.safety.DisruptionOf(o.scope, o.machine, &record.Work, disrupted)
	o.facts.Disruption.Request.Drained = record.Step == nodeops.StepStopStorage || record.Step == nodeops.StepRecheck

	return nil
}

// relevantMachines returns the Machines that the safety check needs. A joined worker needs only those that hold a lease entry or are leaving. Any
// other Machine needs all of them, for etcd or to know whether an API server has ever responded.
func (o observer) relevantMachines(ctx context.Context, reads steps.Reads) ([]clusterv1.Machine, error) {
	joinedWorker := o.machine.Status.NodeRef.IsDefined() && !util.IsControlPlaneMachine(o.machine)
	if !joinedWorker {
		return o.scope.Machines(ctx)
	}

	machines := []clusterv1.Machine{*o.machine}
	if !reads.Has(steps.ReadsRules | steps.ReadsStorage) {
		return machines, nil
	}

	others := sets.KeySet(o.lease.Entries).Insert(o.scope.Leaving...).Delete(o.machine.Name)

	for _, name := range sets.List(others) {
		var other clusterv1.Machine

		switch err := o.scope.Client.Get(ctx, client.ObjectKey{Namespace: o.scope.Key.Namespace, Name: name}, &other, client.UnsafeDisableDeepCopy); {
		case err == nil:
			machines = append(machines, other)
		case !apierrors.IsNotFound(err):
			return nil, err
		}
	}

	return machines, nil
}

// interruptsNothing reports whether the operation with this ID has ended on holder, or runs without a reboot. If in doubt, it is false.
func (o observer) interruptsNothing(holder *clusterv1.Machine, id string) bool {
	state, err := o.scope.Memory.StateOf(holder)
	ended := state.History.Last == id
	runsWithoutReboot := state.Record.ID == id && !state.Record.Work.Reboots()

	return err == nil && (ended || runsWithoutReboot)
}

func (o observer) observeDrainIfNeeded(ctx context.Context, reads steps.Reads) {
	if !reads.Has(steps.ReadsDrain) || o.facts.Disruption.Unused {
		return
	}

	o.facts.Undrained, o.facts.Uncordoned, o.facts.NodeMissing = "", false, false

	if err := o.observeDrain(ctx); err != nil {
		o.drain = nil
		o.facts.Undrained = err.Error()
	}
}

// observeDrain prepares the drain, and finds out what it still waits for.
func (o observer) observeDrain(ctx context.Context) error {
	// Which pods must stay depends on where the manager can run.
	if problem := o.safety.Readings[safety.FactManager].Problem; problem != "" {
		return errors.New(problem)
	}

	clientset, err := o.scope.Clientset(ctx)
	if err != nil {
		return err
	}

	node, err := clientset.CoreV1().Nodes().Get(ctx, o.nodeName(), metav1.GetOptions{})

	switch {
	case apierrors.IsNotFound(err) && !o.machine.Status.NodeRef.IsDefined():
		return nil // a node that has never joined runs no pods
	case apierrors.IsNotFound(err):
		return o.observeMissingNode(ctx, clientset)
	case err != nil:
		return err
	}

	policy := o.facts.Disruption.Request.Policy
	o.drain = &workload.Drain{
		Client: clientset, Node: node, Since: o.facts.State.Record.Since, Skip: o.facts.Settings.SkipSelectors,
		OnlyWithVolumes:  o.safety.Manager.SingleNode || o.facts.Disruption.SoleHost(),
		StorageNamespace: cmp.Or(o.facts.State.Record.StorageNamespace, policy.Namespace), Storage: o.facts.State.Record.Step == nodeops.StepStopStorage,
		SkipInstanceManagers: o.facts.Disruption.SkipsInstanceManagers(),
	}

	if o.facts.Disruption.SoleHost() {
		o.drain.Keep = o.scope.Pod.UID
	}

	if !workload.Cordoned(node) {
		o.facts.Uncordoned = true
		o.facts.Undrained = "cordoning the Node"

		return nil
	}

	o.drain.Rules, err = workload.ReadDrainRules(ctx, o.scope.Client, o.scope.Cluster, o.machine)
	if err != nil {
		return err
	}

	o.pending, err = o.drain.Pending(ctx)
	o.facts.Undrained = o.pending.Message

	return err
}

// observeMissingNode finds out whether pods are still bound to a Node that has been deleted.
func (o observer) observeMissingNode(ctx context.Context, clientset kubernetes.Interface) error {
	o.facts.NodeMissing = true

	pods, err := clientset.CoreV1().Pods(metav1.NamespaceAll).List(ctx, metav1.ListOptions{FieldSelector: "spec.nodeName=" + o.nodeName()})
	if err == nil && len(pods.Items) > 0 {
		o.facts.Undrained = "its Node has been deleted; waiting for Kubernetes to remove its pods"
	}

	return err
}

// hasNoRoute reports whether the manager's host lacks a route to every IP address of the Machine. Connecting a UDP socket sends no packet.
func hasNoRoute(machine *clusterv1.Machine) bool {
	var routed []bool

	for _, address := range machine.Status.Addresses {
		if ip, err := netip.ParseAddr(address.Address); err == nil {
			socket, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(ip, 1)))
			routed = append(routed, !errors.Is(err, syscall.ENETUNREACH))

			if err == nil {
				_ = socket.Close()
			}
		}
	}

	return len(routed) > 0 && !slices.Contains(routed, true)
}

// decide returns the next decision. If that would disrupt the node or advance the operation on facts that are cached or no longer recent, it reads
// those again, and decides once more.
func (o observer) decide(ctx context.Context) (steps.Decision, error) {
	decision := steps.Next(*o.facts)

	if !o.facts.NeedsFreshStorage(decision, o.pending.Evicts()) && !o.facts.Disrupts(decision, o.pending.Evicts()) {
		return decision, nil
	}

	// A list of all Nodes is large, so only the last check gets it.
	o.safety.Live = sets.New(safety.FactLonghorn)
	if _, reboots := decision.Action.(steps.Reboot); reboots {
		o.safety.Live.Insert(safety.FactWorkers)
	}

	reads := o.facts.Reads()
	if !slices.ContainsFunc(o.facts.Needs(reads), func(fact safety.Fact) bool { return !o.safety.Current(o.scope, fact) }) {
		return decision, nil
	}

	if err := o.observeDisruption(ctx, reads); err != nil {
		return decision, err
	}

	if now := o.scope.Clock.Now(); expiry.Age(o.facts.Now, now) > expiry.Recent {
		o.facts.Now = now
		o.observeDrainIfNeeded(ctx, reads)
	}

	return steps.Next(*o.facts), nil
}
