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

	"sigs.k8s.io/cluster-api/util"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/controlplane/reconcilers/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/adapter/inframachine"
	"github.com/maesh-dev/ichor/internal/adapter/nodelookup"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/values"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/assess"
	"github.com/maesh-dev/ichor/internal/core/nodeops/upgradepath"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/storage/volumes"
	"github.com/maesh-dev/ichor/internal/core/version"
)

type assessor struct{ *operation }

// finalPollLifetime is how long the poll that ended an operation counts as current.
const finalPollLifetime = time.Second

// poll reads and assesses the node. Even a failure gives a result, because the scheduler waits for a result from every node.
func (o assessor) poll(ctx context.Context) {
	if !o.machine.Status.NodeRef.IsDefined() {
		o.findAddresses(ctx)
	}

	var err error

	o.polled = o.facts.Now
	o.facts.Node, err = o.readNode(ctx)
	o.evaluate(ctx, err)
}

// evaluate assesses the node from the last read, or from its error, and stores the result for the scheduler.
func (o assessor) evaluate(ctx context.Context, readErr error) {
	if readErr != nil {
		o.facts.Unreachable = "the node is unreachable: " + talos.Message(readErr)
		o.result = unknownResult(o.facts.Unreachable)
	} else if err := o.assess(ctx); err != nil {
		o.facts.Unassessed = "failed to read the node's desired state: " + err.Error()
		o.result = unknownResult(o.facts.Unassessed)
	}

	if !o.machine.Status.NodeRef.IsDefined() {
		o.inspectUnjoined(ctx)
	}

	o.facts.Assessment = o.result.Assessment
	o.result.Unhealthy = cmp.Or(o.facts.Unreachable, o.facts.Node.NotReady)
	o.result.Ready = o.result.Unhealthy == ""
	o.result.OtherCA = errors.Is(readErr, talos.ErrOtherCA)
	o.result.KubeletCertificateExpires = o.facts.Node.KubeletCertificateExpires
	o.result.FinalPoll = nil
	o.result.Basis = o.scope.Basis(o.machine)
	o.result.LastOperation = o.facts.State.History.Last

	if o.scope.Memory.Remember(o.machine.Name, o.result) {
		o.scope.Memory.NoteMachine(o.machine.Name)
		o.scope.WakeScheduler(scope.BatchDelay)
	}
}

// readNode polls the node. An idle Machine reuses the poll that has just ended its operation.
func (o assessor) readNode(ctx context.Context) (nodeops.Node, error) {
	last := o.scope.Memory.Result(o.machine.Name)
	idle := !o.facts.State.Running() && (o.facts.Granted == "" || o.facts.Granted == o.facts.State.History.Last)

	if idle && last.FinalPoll != nil && o.facts.Now.Sub(last.FinalPollTime) < finalPollLifetime {
		return *last.FinalPoll, nil
	}

	return o.scope.Talos.Probe(ctx, o.machine.Name)
}

// keepFinalPoll reassesses the node from the poll that ended its operation, because the scheduler starts nothing without a current assessment. It
// also stores that poll, so that the next reconcile need not read the node again.
func (o assessor) keepFinalPoll(ctx context.Context) {
	current := o.scope.Clock.Since(o.polled) < finalPollLifetime

	if current && o.facts.Unreachable == "" && !o.facts.Deleting {
		o.evaluate(ctx, nil)
		o.result.FinalPoll, o.result.FinalPollTime = new(o.facts.Node), o.polled
		o.scope.Memory.Remember(o.machine.Name, o.result)
	}
}

// assess compares the node with its desired state, and sets o.result. While no input has changed, it reuses the last result without rendering.
func (o assessor) assess(ctx context.Context) error {
	o.config = &bootstrapv1.TalosConfig{}

	err := o.scope.Client.Get(ctx, client.ObjectKey{Namespace: o.scope.Key.Namespace, Name: o.machine.Spec.Bootstrap.ConfigRef.Name}, o.config)
	if client.IgnoreNotFound(err) != nil {
		return err
	}

	history := &o.facts.State.History
	reboot, rebootRequested := o.machine.Annotations[controlplanev1.RebootAnnotation]
	node := o.nodeToAssess()
	key := nodeops.Digest(o.scope.Basis(o.machine), string(node.Active), string(node.Persistent), fmt.Sprint(
		o.machine.UID, o.machine.Generation, o.machine.Labels, scope.NodeInfo(o.machine).KubeletVersion, reboot, rebootRequested,
		o.scope.TCP.Generation, o.config.Generation, o.config.Status.ConfigContract, o.facts.Node.System, o.facts.Node.BootID,
		history.Rebooted, history.InstalledUpgrade != nil, history.Booted, o.facts.State.Interrupted(), node.Facts(), o.takeBackTarget(), o.facts.State.Volumes,
		o.machine.Annotations[controlplanev1.DropExtensionAnnotation], values.OfConfig(o.config), o.machine.Annotations[controlplanev1.OverwriteDisksAnnotation],
		o.machine.Annotations[controlplanev1.EraseVolumesAnnotation]))

	readDisks := sync.OnceValues(func() ([]volumes.Disk, error) { return o.scope.Talos.Disks(ctx, o.machine.Name) })
	disksKey := func() string { return nodeops.Digest(fmt.Sprint(readDisks())) }

	o.result = o.scope.Memory.Result(o.machine.Name)
	if o.result.Key == key && (o.result.DisksKey == "" || o.result.DisksKey == disksKey()) {
		return nil
	}

	o.result = scope.Result{Key: key}
	subject := assess.Subject{
		Node: node, History: *history, Revision: o.scope.Revision, Annotations: o.machine.Annotations, ProviderID: o.machine.Spec.ProviderID,
		Path: o.scope.Path, KubeletVersion: scope.NodeInfo(o.machine).KubeletVersion, ReportConfig: o.facts.Settings.ReportConfig,
		TakeBack: o.facts.TakesBack(), Interrupted: o.facts.State.Interrupted(), KnownVolumes: o.facts.State.Volumes,
	}

	// After a move, the contract is unknown until the bootstrap provider has restored the status.
	if o.config.Status.ConfigContract == "" {
		return fmt.Errorf("TalosConfig %s is missing or has no status.configContract; if Ichor did not render its bootstrap data, set its spec.configContract",
			o.machine.Spec.Bootstrap.ConfigRef.Name)
	}

	if err := o.resolve(ctx, &subject); err != nil {
		return err
	}

	var keptErr, disksErr error

	subject.Layout = func() (disks []volumes.Disk) {
		disks, disksErr = readDisks()

		return disks
	}
	subject.Disks = func() []volumes.Disk {
		o.result.DisksKey = disksKey()

		return subject.Layout()
	}

	// Earlier configs are stored in a Secret only once the node has had a config change.
	if o.facts.State.History.Trial.Rollout != "" {
		subject.Kept = sync.OnceValue(func() (kept [][]byte) {
			kept, keptErr = o.keeper.keptConfigs(ctx)

			return kept
		})
	}

	o.result.Assessment = assess.Assess(subject)
	o.result.Fingerprint = subject.Fingerprint

	return cmp.Or(keptErr, disksErr)
}

// takeBackTarget returns the hash of the last good config if a failed change is to be reverted on the node, and otherwise "".
func (o assessor) takeBackTarget() string {
	if !o.facts.TakesBack() {
		return ""
	}

	return o.facts.State.History.Trial.Previous
}

// nodeToAssess returns the polled node. While the node tries a change that interrupts nothing, it hides that change and its volumes, so that
// the cached assessment stays valid and the config is not rendered again.
func (o assessor) nodeToAssess() nodeops.Node {
	node := o.facts.Node
	record := &o.facts.State.Record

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

// resolve reads the inputs of the desired config into the subject. It returns an error if a read fails. The user's errors go into subject.InputErr.
func (o assessor) resolve(ctx context.Context, subject *assess.Subject) error {
	config := o.config
	machine := machineconfig.NewMachine(o.machine)
	machine.KubernetesVersion = o.ownKubernetesVersion()
	intermediateVersion := machine.KubernetesVersion != upgradepath.KubernetesOf(o.scope.TCP, o.machine)

	if o.updatesInPlace() {
		config = o.config.DeepCopy()
		config.Spec = o.scope.TCP.Spec.TalosConfigSpec
		machine.KubernetesVersion = o.controlPlaneSpec().Version
	}

	seen, err := o.executor.inputs.Observe(ctx, inputs.Subject{TalosConfig: config, Cluster: o.scope.Cluster, Owner: o.machine, Machine: machine})
	if err != nil {
		return err
	}

	input, resolveErr := seen.Resolve(o.executor.inputs.Live(ctx, o.scope.Key.Namespace))
	if _, failed := errors.AsType[*secrets.ReadError](resolveErr); failed {
		return resolveErr
	}

	o.scope.Talos.Conceal(input.References.SecretValues()...)

	input.Running = subject.Node.Active
	input.Bundle = o.scope.Bundle
	input.CARotation = o.scope.CARotation
	input.Contract, err = seen.Contract("")
	subject.Input = input
	o.result.Generations = seen.Generations

	// The node gets only an intermediate version. With the Machine's generation, the runtime extension would report the update as complete.
	if intermediateVersion {
		delete(o.result.Generations, machineconfig.ObjectKey{Kind: machineconfig.KindMachine, Name: o.machine.Name})
	}

	subject.InputErr = errors.Join(seen.Err(), resolveErr, err)
	if subject.InputErr == nil {
		subject.Fingerprint, subject.InputErr = machineconfig.Fingerprint(input)
	}

	return nil
}

// ownKubernetesVersion returns the Kubernetes version to render for: the Machine's, or for a worker on an upgrade path, the version that the path
// allows now. It reads the running versions from the node, because clusterctl move drops the Machine's status.
func (o assessor) ownKubernetesVersion() string {
	specified := upgradepath.KubernetesOf(o.scope.TCP, o.machine)
	if o.scope.Path.OldestAPIServer() == "" || util.IsControlPlaneMachine(o.machine) {
		return specified
	}

	// The errors are ignored here, because assess.Assess reports a version or a config that cannot be parsed.
	running, _ := version.ParseTalos(o.facts.Node.Version)
	active, _ := configchange.Parse(o.facts.Node.Active)

	return o.scope.Path.KubeletFor(upgradepath.Versions{Talos: running, Kubernetes: active.KubeletVersion()}, specified)
}

// findAddresses gives the scheduler the addresses that Cluster API has not copied to a Machine yet. Ichor needs them to change the config of a
// Machine without a Node, because that config may be why the node has not joined.
func (o assessor) findAddresses(ctx context.Context) {
	if len(o.machine.Status.Addresses) > 0 || o.machine.Spec.Bootstrap.DataSecretName == nil {
		return
	}

	addresses, err := inframachine.Addresses(ctx, o.scope.Client, o.scope.APIReader, o.machine)
	if err != nil {
		ctrl.LoggerFrom(ctx).V(4).Info("Failed to read the addresses of the infrastructure machine", "err", err)

		return
	}

	if known := o.scope.Memory.UnjoinedNode(o.machine.Name); !slices.Equal(known.Addresses, addresses) {
		known.Addresses = addresses
		o.scope.Memory.RememberUnjoined(o.machine.Name, known)
		o.scope.WakeScheduler(scope.BatchDelay)
	}
}

// inspectUnjoined remembers the node name of a Machine without a Node, and sets o.result.ServiceError to the error of a failing service.
func (o assessor) inspectUnjoined(ctx context.Context) {
	known := o.scope.Memory.UnjoinedNode(o.machine.Name)
	known.Name = cmp.Or(o.facts.Node.NodeName, known.Name, o.lease.Entries[o.machine.Name].Node)

	if known.Name == "" {
		known.Name = o.lookUpNode(ctx)
	}

	o.scope.Memory.RememberUnjoined(o.machine.Name, known)

	o.result.ServiceError = ""
	if o.facts.Unreachable == "" && o.facts.Node.NotReady != "" {
		o.result.ServiceError = o.scope.Talos.Inspect(ctx, o.machine.Name).ServiceError()
	}
}

// lookUpNode searches the workload cluster for the Machine's Node, and returns its name. It returns "" if it finds none or cannot search.
func (o assessor) lookUpNode(ctx context.Context) string {
	nodes, err := o.scope.WorkloadNodes(ctx)
	if err != nil {
		return ""
	}

	identity, err := nodelookup.Read(ctx, o.scope.Client, o.scope.APIReader, o.machine)
	if err != nil {
		ctrl.LoggerFrom(ctx).V(4).Info("Failed to read the identity of the Machine", "err", err)
	}

	return identity.Find(nodes)
}
