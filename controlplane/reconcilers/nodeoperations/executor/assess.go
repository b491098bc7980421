// SPDX-License-Identifier: Apache-2.0

package executor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/inframachine"
	"github.com/maesh-dev/ichor/internal/adapter/nodelookup"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/consents"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/values"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/assess"
	"github.com/maesh-dev/ichor/internal/core/nodeops/power"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
	"github.com/maesh-dev/ichor/internal/core/nodeops/upgradepath"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/storage/volumes"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// finalPollLifetime is how long the poll that ended an operation counts as current.
const finalPollLifetime = time.Second

// poll is one reading of a node, with its assessment.
type poll struct {
	steps.Poll

	began time.Time

	// config is the Machine's TalosConfig, and result is what the scheduler gets to know.
	config *bootstrapv1.TalosConfig
	result scope.Result
}

// assessor polls a node, compares it with its desired state, and hands the result to the scheduler.
type assessor struct {
	*storedOperation

	scope  *scope.Scope
	inputs *inputs.Reader

	// takesBack is true if a failed change is to be reverted on the node.
	takesBack    bool
	reportConfig bool
}

func newAssessor(s *scope.Scope, inputs *inputs.Reader, stored *storedOperation, facts *steps.Operation) *assessor {
	return &assessor{storedOperation: stored, scope: s, inputs: inputs, takesBack: facts.TakesBack(), reportConfig: facts.Settings.ReportConfig}
}

// poll reads the node and assesses it. A failed read also gives a result, because the scheduler waits for every node's.
func (a *assessor) poll(ctx context.Context, now time.Time) *poll {
	if !a.machine.Status.NodeRef.IsDefined() {
		findAddresses(ctx, a.scope, a.machine)
	}

	if final := a.finalPoll(now); final != nil {
		return a.evaluate(ctx, *final, now, nil)
	}

	node, err := a.scope.Talos.Probe(ctx, a.machine.Name)
	polled := a.evaluate(ctx, node, now, err)
	a.checkSettings(ctx, polled)

	return polled
}

// reassess compares the node as an earlier poll found it with the current desired state, without reading it again.
func (a *assessor) reassess(ctx context.Context, earlier *poll) *poll {
	return a.evaluate(ctx, earlier.Node, earlier.began, nil)
}

// evaluate compares a node with its desired state, and shares the result with the scheduler. If reading the node has
// failed (readErr), the result says that its state is unknown. began is when that read began.
func (a *assessor) evaluate(ctx context.Context, node nodeops.Node, began time.Time, readErr error) *poll {
	p := &poll{Poll: steps.Poll{Node: node}, began: began}

	var err error

	if readErr != nil {
		p.Unreachable = "the node is unreachable: " + talos.Message(readErr)
		p.result = unknownResult(p.Unreachable)
	} else if p.config, p.result, err = a.assess(ctx, node); err != nil {
		p.Unassessed = "failed to read the node's desired state: " + err.Error()
		p.result = unknownResult(p.Unassessed)
	}

	if !a.machine.Status.NodeRef.IsDefined() {
		p.result.ServiceError = inspectUnjoined(ctx, a.scope, a.storedOperation, &p.Poll)
	}

	p.Assessment = p.result.Assessment
	p.result.Unhealthy = cmp.Or(p.Unreachable, node.NotReady)
	p.result.Ready = p.result.Unhealthy == ""
	p.result.OtherCA = errors.Is(readErr, talos.ErrOtherCA)
	p.result.KubeletCertificateExpires = node.KubeletCertificateExpires
	p.result.FinalPoll = nil // a cached result may still have one
	p.result.Settings = a.scope.Memory.Result(a.machine.Name).Settings
	p.result.Basis = a.scope.Basis(a.machine)
	p.result.LastOperation = a.state.History.LastOperation

	if a.scope.Memory.Remember(a.machine.Name, p.result) {
		a.scope.Memory.NoteMachine(a.machine.Name)
		a.scope.WakeScheduler(scope.BatchDelay)
	}

	return p
}

// finalPoll returns the poll that has just ended the operation of an idle Machine, or nil. Reusing it saves a call.
func (a *assessor) finalPoll(now time.Time) *nodeops.Node {
	if last := a.scope.Memory.Result(a.machine.Name); a.idle() && now.Sub(last.FinalPollTime) < finalPollLifetime {
		return last.FinalPoll
	}

	return nil
}

// keepFinalPoll reassesses the node from the poll that ended its operation, because the scheduler starts nothing
// without a current assessment. It also stores that poll, so that the next reconcile need not read the node again.
func (a *assessor) keepFinalPoll(ctx context.Context, final *poll) *poll {
	expired := a.scope.Clock.Since(final.began) >= finalPollLifetime
	if expired || final.Unreachable != "" || !a.machine.DeletionTimestamp.IsZero() {
		return final
	}

	final = a.reassess(ctx, final)
	final.result.FinalPoll = new(final.Node)
	final.result.FinalPollTime = final.began
	a.scope.Memory.Remember(a.machine.Name, final.result)

	return final
}

// assess compares the node with its desired state, and also returns the Machine's TalosConfig.
func (a *assessor) assess(ctx context.Context, node nodeops.Node) (*bootstrapv1.TalosConfig, scope.Result, error) {
	config := &bootstrapv1.TalosConfig{}
	name := a.machine.Spec.Bootstrap.ConfigRef.Name

	if err := a.scope.Client.Get(ctx, client.ObjectKey{Namespace: a.machine.Namespace, Name: name}, config); client.IgnoreNotFound(err) != nil {
		return config, scope.Result{}, err
	}

	withoutTry := withoutLightTrial(node, &a.state.Record)
	key := a.assessmentKey(config, withoutTry)
	readDisks := sync.OnceValues(func() ([]volumes.Disk, error) { return a.scope.Talos.Disks(ctx, a.machine.Name) })
	disksKey := func() string { return nodeops.Digest(fmt.Sprint(readDisks())) }

	// Reuse the last result while no input has changed. The disks are an input only if that result has used them.
	if last := a.scope.Memory.Result(a.machine.Name); last.Key == key && (last.DisksKey == "" || last.DisksKey == disksKey()) {
		return config, last, nil
	}

	// After a move, the contract is unknown until the bootstrap provider has restored the status.
	if config.Status.ConfigContract == "" {
		return config, scope.Result{}, fmt.Errorf(
			"TalosConfig %s is missing or has no status.configContract; if Ichor did not render its bootstrap data, set its spec.configContract", name)
	}

	subject, generations, err := a.subject(ctx, config, withoutTry, a.ownKubernetesVersion(node))
	if err != nil {
		return config, scope.Result{}, err
	}

	result := scope.Result{Key: key, Fingerprint: subject.Fingerprint, Generations: generations}

	var keptErr, disksErr error

	subject.Layout = func() (disks []volumes.Disk) {
		disks, disksErr = readDisks()

		return disks
	}
	subject.Disks = func() []volumes.Disk {
		result.DisksKey = disksKey()

		return subject.Layout()
	}

	if a.state.History.Trial.Rollout != "" { // only a node that has had a config change has earlier configs
		subject.EarlierConfigs = sync.OnceValue(func() (kept [][]byte) {
			kept, keptErr = keeperOf(a.scope).keptConfigs(ctx, a.machine.Name)

			return kept
		})
	}

	result.Assessment = assess.Assess(subject)

	return config, result, cmp.Or(keptErr, disksErr)
}

// assessmentKey is a digest of everything that an assessment depends on, except for the node's disks.
func (a *assessor) assessmentKey(config *bootstrapv1.TalosConfig, node nodeops.Node) string {
	history := &a.state.History
	annotations := a.machine.Annotations

	var takeBackTarget nodeops.ConfigHash
	if a.takesBack {
		takeBackTarget = history.Trial.LastGoodConfig
	}

	return nodeops.Digest(string(node.Active), string(node.Persistent), fmt.Sprint(a.scope.Basis(a.machine),
		a.machine.UID, a.machine.Generation, a.machine.Labels, scope.NodeInfo(a.machine).KubeletVersion, a.state.Requests.RebootGoal,
		a.state.Requests.Maintenance, a.scope.TCP.Generation, config.Generation, config.Status.ConfigContract, node.System, node.BootID,
		history.HandledRebootRequest, history.InstalledUpgrade != nil, history.LastConfigReboot, a.state.Interrupted(), node.Facts(), takeBackTarget,
		a.state.Volumes, annotations[controlplanev1.DropExtensionAnnotation], values.OfConfig(config),
		consents.Read(annotations)))
}

// withoutLightTrial returns the node as it was before a light change that is now in Talos' try mode: with its
// persistent config as the active one, and without the change's volumes. This keeps the cached assessment valid.
func withoutLightTrial(node nodeops.Node, record *nodeops.Record) nodeops.Node {
	tryingLightChange := record.Step == nodeops.StepTry && record.Work.Light() && nodeops.Hash(node.Active) == record.Work.ConfigHash
	if tryingLightChange && nodeops.Hash(node.Persistent) == record.Before.ConfigHash {
		node.Active = node.Persistent
		node.Volumes = slices.DeleteFunc(slices.Clone(node.Volumes), func(v volumes.Status) bool { return slices.Contains(record.Work.Volumes, v.ID) })
	}

	return node
}

// unknownResult is the result for a node that cannot be assessed. Nothing starts on it, and a running operation waits.
func unknownResult(why string) scope.Result {
	return scope.Result{Key: why, Assessment: nodeops.Assessment{Problem: nodeops.Blocked(controlplanev1.NodesUnknownReason, "%s", why)}}
}

// subject collects the input of assess.Assess, and the generation of each object that the desired config comes from. It
// returns an error only if a read fails. The user's errors go into the subject's InputErr.
func (a *assessor) subject(
	ctx context.Context, config *bootstrapv1.TalosConfig, node nodeops.Node, kubernetesVersion string,
) (assess.Subject, map[machineconfig.ObjectKey]int64, error) {
	machine := machineconfig.NewMachine(a.machine)
	machine.KubernetesVersion = kubernetesVersion

	if updatesInPlace(a.scope, a.machine, config) {
		config = config.DeepCopy()
		config.Spec = a.scope.TCP.Spec.TalosConfigSpec
		machine.KubernetesVersion = controlPlaneSpec(a.scope, a.machine).Version
	}

	seen, err := a.inputs.Observe(ctx, inputs.Subject{TalosConfig: config, Cluster: a.scope.Cluster, Owner: a.machine, Machine: machine})
	if err != nil {
		return assess.Subject{}, nil, err
	}

	input, resolveErr := seen.Resolve(a.inputs.Live(ctx, a.scope.Key.Namespace))
	if _, failed := errors.AsType[*secrets.ReadError](resolveErr); failed {
		return assess.Subject{}, nil, resolveErr
	}

	a.scope.Talos.Conceal(input.References.SecretValues()...)

	input.Running = node.Active
	input.Bundle = a.scope.Bundle
	input.Rotation = a.scope.Rotation
	input.Contract, err = seen.Contract("") // this error goes into InputErr

	subject := assess.Subject{
		Input: input, InputErr: errors.Join(seen.Err(), resolveErr, err), Revision: a.scope.Revision, Path: a.scope.Path,
		Node: node, History: a.state.History, Interrupted: a.state.Interrupted(), KnownVolumes: a.state.Volumes,
		Annotations: a.machine.Annotations, ProviderID: a.machine.Spec.ProviderID, KubeletVersion: scope.NodeInfo(a.machine).KubeletVersion,
		ReportConfig: a.reportConfig, TakeBack: a.takesBack, RebootGoal: a.state.Requests.RebootGoal,
		Maintenance: a.state.Requests.Maintenance, StaysOn: power.StaysOn(a.machine.Spec.InfrastructureRef.Kind, node.Platform),
	}

	if subject.InputErr == nil {
		subject.Fingerprint, subject.InputErr = machineconfig.Fingerprint(input)
	}

	// If an upgrade path allows only an intermediate Kubernetes version, omit the Machine's generation. Once that is
	// recorded as running, the runtime extension would report the in-place update as complete.
	if kubernetesVersion != upgradepath.KubernetesOf(a.scope.TCP, a.machine) {
		delete(seen.Generations, machineconfig.ObjectKey{Kind: machineconfig.KindMachine, Name: a.machine.Name})
	}

	return subject, seen.Generations, nil
}

// ownKubernetesVersion returns the version to render for: the Machine's, or for a worker, the one that the upgrade path
// and the stages allow now. It reads the running versions from the node, because a move drops the Machine's status.
func (a *assessor) ownKubernetesVersion(node nodeops.Node) string {
	specified := upgradepath.KubernetesOf(a.scope.TCP, a.machine)
	limited := a.scope.Path.OldestAPIServer() != "" || a.scope.Path.AwaitsStage()

	if !limited || util.IsControlPlaneMachine(a.machine) {
		return specified
	}

	// The errors are ignored here, because assess.Assess reports a version or a config that cannot be parsed.
	running, _ := version.ParseTalos(node.Version)
	active, _ := configchange.Parse(node.Active)

	return a.scope.Path.KubeletFor(upgradepath.Versions{Talos: running, Kubernetes: active.KubeletVersion()}, specified)
}

// updatesInPlace reports whether a control-plane Machine is updated in place, and so gets its config from the
// TalosControlPlane's spec instead of from its own TalosConfig.
func updatesInPlace(s *scope.Scope, machine *clusterv1.Machine, config *bootstrapv1.TalosConfig) bool {
	return metav1.IsControlledBy(machine, s.TCP) && controlplane.UpdatesInPlace(controlPlaneSpec(s, machine), machine, config, s.Clock.Now())
}

// controlPlaneSpec returns the spec that a control-plane Machine is to follow now.
func controlPlaneSpec(s *scope.Scope, machine *clusterv1.Machine) *controlplanev1.TalosControlPlaneSpec {
	return s.Path.ControlPlaneSpec(&s.TCP.Spec, machine.Spec.Version)
}

// findAddresses reads a Machine's addresses from its infrastructure machine until Cluster API has copied them, and
// gives them to the scheduler. With them, Ichor can fix a config that keeps the node from joining.
func findAddresses(ctx context.Context, s *scope.Scope, machine *clusterv1.Machine) {
	if len(machine.Status.Addresses) > 0 || machine.Spec.Bootstrap.DataSecretName == nil {
		return
	}

	addresses, err := inframachine.Addresses(ctx, s.Client, s.APIReader, machine)
	if err != nil {
		ctrl.LoggerFrom(ctx).V(4).Info("Failed to read the addresses of the infrastructure machine", "err", err)

		return
	}

	if known := s.Memory.UnjoinedNode(machine.Name); !slices.Equal(known.Addresses, addresses) {
		known.Addresses = addresses
		s.Memory.RememberUnjoined(machine.Name, known)
		s.WakeScheduler(scope.BatchDelay)
	}
}

// inspectUnjoined handles a Machine without a Node. It remembers the name under which the kubelet registers. If the
// node responds but is not ready, it returns the error of a failing Talos service, and otherwise "".
func inspectUnjoined(ctx context.Context, s *scope.Scope, stored *storedOperation, polled *steps.Poll) string {
	name := stored.machine.Name
	known := s.Memory.UnjoinedNode(name)
	known.Name = cmp.Or(polled.Node.NodeName, known.Name, stored.lease.Entries[name].Node)

	if known.Name == "" {
		known.Name = lookUpNode(ctx, s, stored.machine)
	}

	s.Memory.RememberUnjoined(name, known)

	if ready := polled.Node.NotReady == ""; ready || polled.Unreachable != "" {
		return ""
	}

	return s.Talos.Inspect(ctx, name).ServiceError()
}

// lookUpNode returns the name of the Machine's Node in the workload cluster, or "" if it finds none or cannot search.
func lookUpNode(ctx context.Context, s *scope.Scope, machine *clusterv1.Machine) string {
	nodes, err := s.WorkloadNodes(ctx)
	if err != nil {
		return ""
	}

	identity, err := nodelookup.Read(ctx, s.Client, s.APIReader, machine)
	if err != nil {
		ctrl.LoggerFrom(ctx).V(4).Info("Failed to read the identity of the Machine", "err", err)
	}

	return identity.Find(nodes)
}
