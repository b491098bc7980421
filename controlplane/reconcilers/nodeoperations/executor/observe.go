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
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/sets"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/probes"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/core/expiry"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/safety"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
)

// observation is everything that one reconcile has read. It and its parts are passed by pointer, also to functions that
// only read them, because copies would double the stack of every concurrent reconcile.
type observation struct {
	// facts is the plain data from which steps.Next decides.
	facts steps.Operation

	// These hold what an action needs besides the facts.
	poll   poll
	safety scope.Safety
	drain  drain
	canary workload.CanaryRun

	// lastKnownNode is the value that the Machine's LastKnownNodeAnnotation is to get, if any.
	lastKnownNode string
}

func (seen *observation) setPoll(polled *poll) {
	seen.poll = *polled
	seen.facts.Poll = polled.Poll
}

// safetyCheckTime returns the time of the oldest fact of the safety check. It is zero for work that no rule applies to.
func (seen *observation) safetyCheckTime() time.Time {
	if len(safety.Needs(seen.facts.Disruption.ControlPlane, &seen.facts.State.Record.Work)) == 0 {
		return time.Time{}
	}

	return seen.safety.Readings.Oldest()
}

// observer reads what a Machine's current step decides from. An unreachable node or workload cluster is data, not an
// error.
type observer struct {
	scope     *scope.Scope
	inputs    *inputs.Reader
	baselines *probes.Baselines
	stored    *storedOperation

	// hasTask is true if a call of this manager still runs in the background.
	hasTask bool
}

// decide returns the next decision. If that would disrupt the node or advance the operation on facts that are cached or
// no longer recent, it reads those again into seen, and decides once more.
func (o *observer) decide(ctx context.Context, seen *observation) (steps.Decision, error) {
	decision := steps.Next(seen.facts)
	evicts := seen.drain.pending.Evicts()

	if !seen.facts.NeedsFreshStorage(decision, evicts) && !seen.facts.Disrupts(decision, evicts) {
		return decision, nil
	}

	// Read Longhorn live. A live read of the workers lists all Nodes, which is costly, so only a node that goes down gets it.
	seen.safety.Live = sets.New(safety.FactStorage)

	switch any(decision.Action).(type) {
	case steps.Reboot, steps.PowerOff, steps.HandOver:
		seen.safety.Live.Insert(safety.FactWorkers)
	}

	reads := seen.facts.Reads()
	outdated := func(fact safety.Fact) bool { return !seen.safety.Current(o.scope, fact) }

	if !slices.ContainsFunc(seen.facts.Needs(reads), outdated) {
		return decision, nil
	}

	if err := o.addDisruption(ctx, seen, reads); err != nil {
		return decision, err
	}

	// If the live reads were slow, the time and the drain's progress are outdated in turn.
	if now := o.scope.Clock.Now(); expiry.Age(seen.facts.Now, now) > expiry.Recent {
		seen.facts.Now = now
		o.addDrain(ctx, seen, reads)
	}

	return steps.Next(seen.facts), nil
}

// observe reads the node, and then what the Machine's operation needs.
func (o *observer) observe(ctx context.Context) (*observation, error) {
	seen := o.newObservation(ctx)

	if !seen.facts.Deleting {
		seen.setPoll(newAssessor(o.scope, o.inputs, o.stored, &seen.facts).poll(ctx, seen.facts.Now))
	}

	o.addNode(ctx, seen)

	return seen, o.addOperation(ctx, seen)
}

// addOperation adds what the running step needs. An idle Machine gets what starting an operation needs.
func (o *observer) addOperation(ctx context.Context, seen *observation) error {
	machine := o.stored.machine
	facts := &seen.facts

	if !facts.State.Running() {
		facts.StartFacts = readStartFacts(ctx, o.scope, machine, facts)
		facts.Outages = newWorkloadReader(o.scope, machine, facts).outages(ctx, facts.AwaitedWorkloads())

		return nil
	}

	reads := facts.Reads()

	if reads.Has(steps.ReadsHooks) {
		facts.HookFacts = readHooks(ctx, o.scope, machine.Name, &facts.State.Record, facts.Settings.Hooks)
	}

	// Reading the workloads can take long, so it comes before etcd and Longhorn, whose readings must be recent.
	facts.WorkloadFacts = readWorkloads(ctx, o.scope, machine, facts)

	if facts.NeedsOnlyPoll(facts.State.Record.Work) {
		o.addStep(ctx, seen, reads&(steps.ReadsHealth|steps.ReadsCanary)) // no safety rule applies

		return nil
	}

	if err := o.addDisruption(ctx, seen, reads); err != nil {
		return err
	}

	o.addStep(ctx, seen, reads)

	return nil
}

// newObservation starts an observation with the facts that need no call to Talos.
func (o *observer) newObservation(ctx context.Context) *observation {
	machine := o.stored.machine
	verdict := o.scope.Memory.Verdict()

	seen := &observation{facts: steps.Operation{
		Now:             o.scope.Clock.Now(),
		Timing:          o.scope.OperationTiming,
		Settings:        nodeops.SettingsFor(o.scope.TCP, machine),
		ExternalManager: o.scope.RunsOutside,
		State:           o.stored.state,
		GrantedID:       o.stored.grantedID,
		Deleting:        !machine.DeletionTimestamp.IsZero(),
		Verdict:         verdict,
		Orders:          verdict.Orders[machine.Name],
		RunningInputs:   machine.Annotations[bootstrapv1.RunningInputsAnnotation],
		Disruption:      safety.Disruption{Machine: machine.Name, ControlPlane: util.IsControlPlaneMachine(machine)},
	}}
	seen.lastKnownNode = nextLastKnownNode(ctx, o.scope, machine)

	return seen
}

// addNode adds the facts that follow from the poll, and that every step and an idle Machine need.
func (o *observer) addNode(ctx context.Context, seen *observation) {
	machine := o.stored.machine
	facts := &seen.facts

	if facts.ReadsDefaultEntry() {
		facts.DefaultEntry, _ = o.scope.Talos.DefaultEntry(ctx, machine.Name, facts.Node.UKI) // An error leaves it unread.
	}

	signature := cmp.Or(facts.State.Record.Work.Signature, facts.Assessment.Work.Signature)

	facts.NoRoute = o.scope.RunsOutside && facts.Unreachable != "" && hasNoRoute(machine)
	facts.Proven = o.scope.Verified[signature]
	facts.ProvenInPool = o.scope.Proofs[nodeops.ProofOf(facts.Disruption.ControlPlane, &facts.Settings, signature)]
	facts.Manifests = readManifestState(ctx, o.scope.Talos, machine.Name, facts)
}

// addStep adds the facts about the drain, canary pod, installer, health and virtual IP, as far as reads asks for them.
func (o *observer) addStep(ctx context.Context, seen *observation, reads steps.Reads) {
	if seen.facts.Deleting {
		return
	}

	machine := o.stored.machine
	o.addDrain(ctx, seen, reads)
	facts := &seen.facts

	if reads.Has(steps.ReadsCanary) && facts.Settings.Canary.Image != "" {
		seen.canary, facts.Canary = readCanary(ctx, o.scope, machine, facts, seen.safety.ControlPlanes)
	}

	if reads.Has(steps.ReadsInstaller) {
		facts.Installing = o.mayBeInstalling(ctx, facts.Now)
	}

	if reads.Has(steps.ReadsHealth) {
		facts.Health = o.readHealth(ctx, seen)
	}

	if reads.Has(steps.ReadsVIP) {
		facts.HoldsVIP = holdsVIP(ctx, o.scope.Talos, machine.Name, facts)
	}
}

// addDrain adds the drain's progress if reads asks for it. A cluster that never had an API server has no pods.
func (o *observer) addDrain(ctx context.Context, seen *observation, reads steps.Reads) {
	if reads.Has(steps.ReadsDrain) && !seen.facts.Disruption.NeverServed {
		seen.drain = readDrain(ctx, o.scope, o.stored.machine, &seen.facts)
		seen.facts.DrainFacts = seen.drain.DrainFacts
	}
}

// mayBeInstalling reports whether the installer may still run, and assumes so after an error. Querying Talos briefly
// takes the lock that an install needs. So it returns true without a query at the start of the step, and while this
// manager's own install call is running.
func (o *observer) mayBeInstalling(ctx context.Context, now time.Time) bool {
	if o.hasTask || now.Sub(o.stored.state.Record.Since) <= o.scope.OperationTiming.CallGrace {
		return true
	}

	installing, err := o.scope.Talos.Installing(ctx, o.stored.machine.Name)

	return installing || err != nil
}

// addDisruption adds the input of the safety check: the Nodes that other work disrupts, and the facts in reads.
func (o *observer) addDisruption(ctx context.Context, seen *observation, reads steps.Reads) error {
	machine := o.stored.machine
	facts := &seen.facts
	record := facts.State.Record

	machines, err := o.relevantMachines(ctx, reads)
	if err != nil {
		return err
	}

	var disrupted []string

	for i := range machines {
		m := &machines[i]
		entry, hasLeaseEntry := o.stored.lease.Entries[m.Name]
		deleted := !m.DeletionTimestamp.IsZero()

		if scope.IsLeaving(m) && !hasLeaseEntry {
			facts.DeletionWaits = true // that deletion may need the lease
		}

		if hasLeaseEntry && (deleted || !staysUp(o.scope.Memory, m, entry.Operation)) {
			disrupted = append(disrupted, entry.Node)
		}
	}

	seen.safety.Lease = o.stored.lease
	seen.safety.Machine = machine
	seen.safety.NeverServed = o.scope.NeverServed(machines)

	if err := seen.safety.Read(ctx, o.scope, facts.Needs(reads)...); err != nil {
		return err
	}

	if facts.VerifiesEtcdUpgrade() || facts.RecordsEtcd() {
		facts.EtcdFacts = readEtcdVersions(ctx, o.scope.Talos, machine.Name, seen.safety.ControlPlanes)
	}

	facts.Disruption = seen.safety.DisruptionOf(o.scope, machine, &record.Work, disrupted)
	// These two steps follow the drain.
	facts.Disruption.Request.Drained = record.Step == nodeops.StepStopStorage || record.Step == nodeops.StepRecheck

	return nil
}

// relevantMachines returns the Machines that the safety check must see.
func (o *observer) relevantMachines(ctx context.Context, reads steps.Reads) ([]clusterv1.Machine, error) {
	machine := o.stored.machine

	joinedWorker := machine.Status.NodeRef.IsDefined() && !util.IsControlPlaneMachine(machine)
	if !joinedWorker { // all are needed, for etcd or to know whether an API server has ever responded
		return o.scope.Machines(ctx)
	}

	machines := []clusterv1.Machine{*machine}
	if !reads.Has(steps.ReadsRules | steps.ReadsStorage) {
		return machines, nil
	}

	// Only Machines that have a lease entry or are being deleted affect a worker, which saves listing all.
	others := sets.KeySet(o.stored.lease.Entries).Insert(o.scope.Leaving...).Delete(machine.Name)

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

// staysUp reports whether a Machine's lease entry (by its operation ID) will not take the node down: that operation has
// ended, or runs without a reboot. If in doubt, it returns false.
func staysUp(memory *scope.Memory, machine *clusterv1.Machine, id string) bool {
	state, err := memory.StateOf(machine)
	ended := state.History.LastOperation == id
	runsWithoutReboot := state.Record.ID == id && !state.Record.Work.Reboots()

	return err == nil && (ended || runsWithoutReboot)
}

// nextLastKnownNode returns the new value of LastKnownNodeAnnotation, which keeps the node's name and addresses in case
// the Machine's status is lost. It reads the Node's addresses only if the provider reports no IP address.
func nextLastKnownNode(ctx context.Context, s *scope.Scope, object *clusterv1.Machine) string {
	machine := talos.MachineOf(object)
	if machine.NodeName == "" || machine.ReportsIP() {
		return machine.NextLastKnown(nil)
	}

	node, err := s.CachedNode(ctx, machine.NodeName)
	if err != nil {
		ctrl.LoggerFrom(ctx).V(4).Info("Failed to read the addresses of the Node", "err", err)
	}

	return machine.NextLastKnown(node.Status.Addresses) // after an error, the Node is empty, so the known addresses stay
}

// hasNoRoute reports whether this host has a route to none of the Machine's IP addresses. Dialing UDP sends no packet.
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
