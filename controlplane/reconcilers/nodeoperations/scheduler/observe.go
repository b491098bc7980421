// SPDX-License-Identifier: Apache-2.0

package scheduler

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/cluster-api/util/conditions"
	ctrl "sigs.k8s.io/controller-runtime"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/promotion"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/core/apiendpoint"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/ineffective"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/values"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/nodeops/unblock"
	"github.com/maesh-dev/ichor/internal/core/nodeops/upgradepath"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/stages"
)

// clusterView is what the scheduler reads from caches.
type clusterView struct {
	schedule.Input

	allMachines   []clusterv1.Machine
	machineByName map[string]*clusterv1.Machine
	lease         *disruption.Lease

	// finished names the Machines whose lease entries can be released, and wake the Machines whose executors must run again.
	finished, wake []string

	// tainted reports for each Node whether it has the taint of a pending reboot.
	tainted map[string]bool

	// stale is true if a node's assessment is out of date.
	stale bool

	// heldDeletion is set if a gate holds the deletion of a Machine.
	heldDeletion nodeops.Blocker

	// rejectedShutdown is why a requested shutdown does not begin.
	rejectedShutdown nodeops.Blocker

	// problem is why no node can be assessed.
	problem error

	// queue is the queue of waiting work that the last call of admit has built. It may be nil.
	queue *schedule.Queue

	// settings are those of the namespace, and promoted is the Cluster's record. The Connection has their revision.
	settings inputs.Settings
	promoted *stages.Promoted

	// promoter is nil if there is a problem. promotion is its result.
	promoter  *promotion.Promoter
	promotion promotion.Outcome

	// unblocked is what has been decided about the workers of an upgrade that waits.
	unblocked unblock.Decision
}

func (v *clusterView) admit() (admissions []schedule.Admission) {
	admissions, v.queue = schedule.AdmitAndQueue(v.Input)

	return admissions
}

// observeCluster reads the lease and all Machines, and renews the Connection that the executors share. If no node can
// be assessed, the view's problem says why.
func (s *pass) observeCluster(ctx context.Context) (_ *clusterView, err error) {
	v := &clusterView{machineByName: map[string]*clusterv1.Machine{}}
	v.Now = s.Clock.Now()
	v.Spec = s.TCP.Spec.NodeOperations

	v.lease, err = disruption.Read(ctx, s.Client, s.Cluster)
	if err != nil {
		return nil, err
	}

	if err := v.lease.Prune(ctx, s.Client, s.APIReader); err != nil {
		return nil, err
	}

	v.allMachines, err = s.Machines(ctx)
	if err != nil {
		return nil, err
	}

	if s.Deleting() {
		return v, nil
	}

	for i := range v.allMachines {
		v.machineByName[v.allMachines[i].Name] = &v.allMachines[i]
	}

	s.remembered.collector.keepOnly(v.machineByName)

	// Read the executors' results before connect computes the inputs' revision, so that no result is newer than that.
	results := s.Memory.ResultsOf(v.machineByName)

	s.Connection, v.problem = s.connect(ctx, v)
	if v.problem == nil {
		s.addMachines(ctx, v, results)
	}

	s.Memory.Connection.Store(s.Connection)

	return v, nil
}

// addMachines adds each Machine that node operations cover to the view, with its Node and its executor's last result.
// It also records in the Connection which changes the nodes have been healthy with.
func (s *pass) addMachines(ctx context.Context, v *clusterView, results map[string]scope.Result) {
	nodes, err := s.nodesByName(ctx)
	v.Disconnected = err != nil
	v.ControlPlaneChanging = controlPlaneChanging(s.TCP, v.allMachines)
	v.NeverServed = s.NeverServed(v.allMachines)
	v.Machines = make([]nodeops.Machine, 0, len(v.allMachines))

	v.tainted = make(map[string]bool, len(nodes))
	for name, node := range nodes {
		v.tainted[name] = workload.RebootPending(node)
	}

	for i := range v.allMachines {
		object := &v.allMachines[i]
		if _, leased := v.lease.Entries[object.Name]; !nodeops.Covers(object) && !leased {
			continue
		}

		m := s.machineOf(v, object, results[object.Name])
		m.Unjoined = !object.Status.NodeRef.IsDefined() && !results[m.Name].Ready
		m.Joining = nodeops.Joining(object, v.Now)
		talosMachine := talos.MachineOf(object)
		m.IsEndpoint = slices.ContainsFunc(talosMachine.KnownAddresses(), func(a clusterv1.MachineAddress) bool {
			return a.Address == apiendpoint.InUse(s.Cluster).Host
		})

		v.addHealth(&m, results[m.Name], nodes[m.NodeName])

		for _, signature := range m.State.History.Verified {
			s.Verified[signature] = true
			s.Proofs[m.Proof(signature)] = true
		}

		v.Machines = append(v.Machines, m)
	}

	s.addSkew(v)
	v.markManager(ptr.Deref(s.remembered.managerNode, ""))
}

func (s *pass) nodesByName(ctx context.Context) (map[string]*corev1.Node, error) {
	nodes, err := s.WorkloadNodes(ctx)

	byName := make(map[string]*corev1.Node, len(nodes))
	for i := range nodes {
		byName[nodes[i].Name] = &nodes[i]
	}

	return byName, err
}

// addHealth sets the health fields of m from the last poll of its Talos node and from its Kubernetes Node, which may be nil.
func (v *clusterView) addHealth(m *nodeops.Machine, polled scope.Result, node *corev1.Node) {
	available := node != nil && workload.NodeAvailable(node)
	unavailableInTalos := !polled.Ready && !m.Deleting
	unavailableInKubernetes := !v.Disconnected && !available

	m.Unavailable = unavailableInTalos || unavailableInKubernetes
	m.Unhealthy = polled.Unhealthy
	m.KubeletCertificateExpires = polled.KubeletCertificateExpires
	m.OtherCA = polled.OtherCA

	if node != nil {
		m.NodeDown = !health.NodeReady(node)
		_, m.Interruptible = node.Labels[clusterv1.InterruptibleLabel]
		m.Unhealthy = cmp.Or(m.Unhealthy, health.NodeProblem(node))
	}
}

// locateManager finds the node on which the manager's own Pod runs, if any. A Pod never moves, so once is enough.
func (s *pass) locateManager(ctx context.Context, v *clusterView) {
	if s.Pod.UID != "" && s.remembered.managerNode == nil && !v.Disconnected && !v.Verdict.EndpointFails {
		if node, err := s.ReadManagerNode(ctx); err == nil {
			s.remembered.managerNode = &node
			v.markManager(node)
		} else {
			ctrl.LoggerFrom(ctx).Error(err, "Failed to check whether the manager runs in the cluster; retrying")
		}
	}
}

func (v *clusterView) markManager(node string) {
	for i := range v.Machines {
		v.Machines[i].RunsManager = node != "" && v.Machines[i].NodeName == node
	}
}

// machineOf combines a Machine with its executor's last result. As a side effect, it updates v: finished if the lease
// entry can be released, and stale and wake if the result predates the current inputs or the last operation.
func (s *pass) machineOf(v *clusterView, object *clusterv1.Machine, last scope.Result) nodeops.Machine {
	state, damage := s.Memory.StateOf(object)
	s.remembered.collector.note(object, &state)

	entry, leased := v.lease.Entries[object.Name]
	if leased && entry.Operation == state.History.LastOperation {
		v.finished = append(v.finished, object.Name)
		leased = false
	}

	m := nodeops.Machine{
		Name: object.Name, NodeName: s.NodeName(object), Created: object.CreationTimestamp.Time,
		ControlPlane: util.IsControlPlaneMachine(object), Deleting: !object.DeletionTimestamp.IsZero(), Leased: leased || state.Running(),
		Settings: nodeops.SettingsFor(s.TCP, object), State: state, Assessment: last.Assessment, Deletion: DeletionBlocker(object),
		AwaitsRollout: AwaitsRollout(object), Ineffective: ineffective.Stored(object.Annotations).Messages(),
	}

	hasNode := object.Status.NodeRef.IsDefined()
	newInputs := last.Basis != s.Basis(object)
	newOperation := last.LastOperation != state.History.LastOperation && !m.Leased

	if !hasNode {
		m.Assessment = assessmentWithoutNode(last, !newInputs && !newOperation)
	}

	m.Assessment.Problem = cmp.Or(m.Assessment.Problem, s.Path.Waiting(m.Name))

	if damage != nil { // holds this node as a lock does
		m.Settings.Prohibition = nodeops.Blocked(controlplanev1.PlanRecordInvalidReason, "%v", damage)
	}

	// Scheduling waits for a stale result only if the Machine has a Node, because polling any other can take long.
	switch {
	case m.Deleting: // it is no longer assessed
	case newInputs:
		v.stale = v.stale || hasNode
		v.wake = append(v.wake, m.Name)
	case newOperation:
		v.stale = v.stale || hasNode // the change of the Machine wakes its executor
	}

	return m
}

// controlPlaneChanging reports whether control-plane Machines are being added, removed or replaced, or may be about to,
// because the TalosControlPlane's latest spec is not reconciled yet.
func controlPlaneChanging(tcp *controlplanev1.TalosControlPlane, machines []clusterv1.Machine) bool {
	count := int32(0)

	for i := range machines {
		if m := &machines[i]; util.IsControlPlaneMachine(m) {
			if !m.DeletionTimestamp.IsZero() || awaitsReplacement(tcp, m) {
				return true
			}

			count++
		}
	}

	return count != ptr.Deref(tcp.Spec.Replicas, 1) || tcp.Status.ObservedGeneration != tcp.Generation
}

// awaitsReplacement reports whether a rollout of the control plane is to replace a Machine.
func awaitsReplacement(tcp *controlplanev1.TalosControlPlane, m *clusterv1.Machine) bool {
	replaces := util.IsControlPlaneMachine(m) && controlplane.StrategyOf(&tcp.Spec) == controlplanev1.RollingUpdateRollout
	waitsForUpgradePath := conditions.GetReason(m, clusterv1.MachineUpToDateCondition) == controlplanev1.MachineWaitingForUpgradePathReason

	return replaces && conditions.IsFalse(m, clusterv1.MachineUpToDateCondition) && !waitsForUpgradePath
}

// AwaitsRollout reports whether a Machine differs from what its control plane or its MachineDeployment specifies.
func AwaitsRollout(m *clusterv1.Machine) bool {
	return conditions.GetReason(m, clusterv1.MachineUpToDateCondition) == clusterv1.MachineNotUpToDateReason
}

// assessmentWithoutNode returns the assessment for a Machine that has no Node yet. It may get a config change, which
// may let it join, but no upgrade or reboot. current is false if the last result is outdated.
func assessmentWithoutNode(last scope.Result, current bool) nodeops.Assessment {
	waiting := nodeops.Blocked(controlplanev1.NodesUnknownReason, nodeops.NoNodeYet)
	if last.ServiceError != "" {
		waiting.Message += ": " + last.ServiceError + ". Correct its config, and Ichor applies that to the node"
	}

	assessment := nodeops.Assessment{Problem: waiting}

	switch {
	case !current: // its last assessment is out of date
	case last.Work.Kind == nodeops.KindConfig:
		assessment = last.Assessment
		assessment.Target = assessment.Current // no upgrade
	case !last.InSync && last.Problem.Blocks() && last.Problem.Reason != controlplanev1.NodesUnknownReason: // a more specific problem
		assessment.Problem = last.Problem
	}

	return assessment
}

// withValues mixes the Machines' value annotations into a revision, so that an edited value is checked as a new change.
func withValues(revision nodeops.Revision, machines []clusterv1.Machine) nodeops.Revision {
	var edited []string

	for i := range machines {
		for name, value := range values.OfMachine(machines[i].Annotations) {
			if setByUser := strings.Contains(name, ".values."); setByUser {
				edited = append(edited, machines[i].Name+" "+name+" "+value)
			}
		}
	}

	if len(edited) == 0 {
		return revision
	}

	slices.Sort(edited)

	return nodeops.Revision(nodeops.Digest(append(edited, string(revision))...))
}

// connect builds what the executors share: the secrets, the revision of all inputs, the upgrade path and Talos clients.
func (s *pass) connect(ctx context.Context, v *clusterView) (*scope.Connection, error) {
	machines := v.allMachines

	state, err := s.deps.Secrets.State(ctx, s.Cluster)

	switch {
	case err != nil:
		return nil, err
	case state.Fault != nil:
		return nil, state.Fault
	case state.Bundle == nil:
		return nil, errors.New("the secrets bundle does not exist yet")
	}

	c := &scope.Connection{Verified: map[nodeops.Signature]bool{}, Proofs: map[nodeops.Proof]bool{}, BundleSecret: state.Bundle}

	c.Rotation, err = secrets.RotationOf(state.Bundle)
	if err != nil {
		return nil, err
	}

	if err := s.revise(ctx, c, v); err != nil {
		return nil, err
	}

	if s.Connection != nil && s.Revision == c.Revision {
		c.Bundle = s.Bundle // unchanged, so skip parsing it
	} else {
		c.Bundle, err = s.deps.Secrets.Read(state.Bundle)
		if err != nil {
			return nil, err
		}
	}

	talosMachines := make([]talos.Machine, len(machines))
	for i := range machines {
		talosMachines[i] = talos.MachineOf(&machines[i])
		if len(talosMachines[i].Addresses) == 0 {
			talosMachines[i].Addresses = s.Memory.UnjoinedNode(talosMachines[i].Name).Addresses
		}

		if scope.IsLeaving(&machines[i]) {
			c.Leaving = append(c.Leaving, machines[i].Name)
		}
	}

	readers := talos.Readers{Objects: s.Client, Metadata: s.deps.Metadata, Live: s.APIReader, SecretValues: s.deps.inputs.SecretValues}

	c.Talos, err = s.deps.Pool.Connect(ctx, readers, s.Cluster, c.Bundle, c.Rotation, talosMachines)
	if err != nil {
		return nil, err
	}

	return c, nil
}

// revise reads the inputs that the Machines share into v, and sets the Connection's revision and upgrade path.
func (s *pass) revise(ctx context.Context, c *scope.Connection, v *clusterView) (err error) {
	if v.promoted, err = stages.Of(s.Cluster); err != nil {
		return err
	}

	if v.settings, err = s.deps.inputs.Settings(ctx, s.Key.Namespace); err != nil {
		return err
	}

	if c.SettingsRevision, c.Referenced, err = s.deps.inputs.RevisionOf(ctx, s.Key.Namespace, v.settings); err != nil {
		return err
	}

	c.Revision = s.withClusterInputs(nodeops.Revision(c.SettingsRevision), c.BundleSecret)

	config, err := talos.ClusterConfig(ctx, s.Client, s.Cluster)
	if err != nil {
		return err
	}

	// The user can accept the loss of a TalosClusterConfig by removing an annotation, which changes no generation.
	if lost := machineconfig.LostClusterConfig(s.Cluster, config); lost != nil {
		c.Revision = c.Revision.With(lost.Error())
	}

	c.Path = upgradepath.Of(s.TCP, config, v.promoted, v.allMachines)
	c.Revision = withValues(c.Path.Revise(c.Revision), v.allMachines)

	return s.withPromoted(ctx, c, v)
}

// withClusterInputs adds the Cluster, its control plane and its secrets to a revision.
func (s *pass) withClusterInputs(revision nodeops.Revision, bundle *corev1.Secret) nodeops.Revision {
	revision = revision.With(fmt.Sprint(s.Cluster.Generation, s.Cluster.Labels, s.TCP.Generation, inputs.ContentVersion(bundle)))

	if move := apiendpoint.Of(s.Cluster); move.Running() { // its phases change no generation
		return revision.With(fmt.Sprint(move.InUse, move.Overlap()))
	}

	return revision
}
