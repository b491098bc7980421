// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/values"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/assess"
	"github.com/maesh-dev/ichor/internal/core/nodeops/upgradepath"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/storage/volumes"
	"github.com/maesh-dev/ichor/internal/core/version"
)

const (
	// batchDelay lets the scheduler handle the results of many executors in one pass.
	batchDelay = 50 * time.Millisecond

	// finalPollLifetime is how long the poll that ended an operation counts as current.
	finalPollLifetime = time.Second
)

// poll reads the node, assesses it, and hands the result to the scheduler. It does that after any failure too, because the scheduler
// waits for a result from every node.
func (o *operation) poll(ctx context.Context) {
	if !o.machine.Status.NodeRef.IsDefined() {
		o.findAddresses(ctx)
	}

	var err error

	o.polled = o.Now
	o.Node, err = o.readNode(ctx)
	o.evaluate(ctx, err)
}

// evaluate is the part of poll that follows the read.
func (o *operation) evaluate(ctx context.Context, readErr error) {
	if readErr != nil {
		o.Unreachable = "the node is unreachable: " + talos.Message(readErr)
		o.result = unknownResult(o.Unreachable)
	} else if err := o.assess(ctx); err != nil {
		o.Unassessed = "failed to read the node's desired state: " + err.Error()
		o.result = unknownResult(o.Unassessed)
	}

	if !o.machine.Status.NodeRef.IsDefined() {
		o.explainUnjoined(ctx)
	}

	o.Assessment = o.result.Assessment
	o.result.problem = cmp.Or(o.Unreachable, o.Node.NotReady)
	o.result.ready = o.result.problem == ""
	o.result.otherCA = errors.Is(readErr, talos.ErrOtherCA)
	o.result.kubeletCertificateExpires = o.Node.KubeletCertificateExpires
	o.result.finalPoll = nil
	o.result.revision = o.basis(o.machine)
	o.result.last = o.State.History.Last

	if o.shared.remember(o.machine.Name, o.result) {
		o.shared.noteMachine(o.machine.Name)
		o.scheduler.add(o.key, batchDelay)
	}
}

// readNode reuses the poll that has just ended an operation, unless another operation may start.
func (o *operation) readNode(ctx context.Context) (nodeops.Node, error) {
	final := o.shared.result(o.machine.Name).finalPoll
	idle := !o.State.Running() && (o.Granted == "" || o.Granted == o.State.History.Last)

	if idle && final != nil && o.Now.Sub(final.time) < finalPollLifetime {
		return final.node, nil
	}

	return o.nodes.Probe(ctx, o.machine.Name)
}

// keepFinalPoll assesses the node as its operation has left it, because the scheduler starts nothing until then. It stores the poll for
// the reconcile that the end of the operation triggers.
func (o *operation) keepFinalPoll(ctx context.Context) {
	current := o.Clock.Since(o.polled) < finalPollLifetime

	if current && o.Unreachable == "" && !o.Deleting {
		o.evaluate(ctx, nil)
		o.result.finalPoll = &timedPoll{node: o.Node, time: o.polled}
		o.shared.remember(o.machine.Name, o.result)
	}
}

// assess reuses the last assessment while nothing that it depends on has changed, so that nothing is read live or rendered at rest.
func (o *operation) assess(ctx context.Context) error {
	o.config = &bootstrapv1.TalosConfig{}

	err := o.Client.Get(ctx, client.ObjectKey{Namespace: o.key.Namespace, Name: o.machine.Spec.Bootstrap.ConfigRef.Name}, o.config)
	if client.IgnoreNotFound(err) != nil {
		return err
	}

	reboot, rebootRequested := o.machine.Annotations[controlplanev1.RebootAnnotation]
	node := o.assessedNode()
	key := nodeops.Digest(o.basis(o.machine), string(node.Active), string(node.Persistent), fmt.Sprint(
		o.machine.UID, o.machine.Generation, o.machine.Labels, nodeInfo(o.machine).KubeletVersion, reboot, rebootRequested,
		o.tcp.Generation, o.config.Generation, o.config.Status.ConfigContract, o.Node.System, o.Node.BootID, o.State.History.Rebooted, o.State.History.InstalledUpgrade != nil,
		o.State.History.Booted, o.State.Interrupted(), node.Facts(), o.takeBackTarget(), o.machine.Annotations[controlplanev1.DropExtensionAnnotation], values.OfConfig(o.config),
		o.machine.Annotations[controlplanev1.OverwriteDisksAnnotation]))

	readDisks := sync.OnceValues(func() ([]volumes.Disk, error) { return o.nodes.Disks(ctx, o.machine.Name) })
	disksKey := func() string { return nodeops.Digest(fmt.Sprint(readDisks())) }

	o.result = o.shared.result(o.machine.Name)
	if o.result.key == key && (o.result.disksKey == "" || o.result.disksKey == disksKey()) {
		return nil
	}

	o.result = result{key: key}
	subject := assess.Subject{
		Node: node, History: o.State.History, Revision: o.revision, Annotations: o.machine.Annotations, ProviderID: o.machine.Spec.ProviderID, Path: o.path,
		KubeletVersion: nodeInfo(o.machine).KubeletVersion, ReportConfig: o.Settings.ReportConfig, TakeBack: o.TakesBack(), Interrupted: o.State.Interrupted(),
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

	subject.Disks = func() (disks []volumes.Disk) {
		disks, disksErr = readDisks()
		o.result.disksKey = disksKey()

		return disks
	}

	// Only a node that has had a change has kept configs.
	if o.State.History.Trial.Rollout != "" {
		subject.Kept = sync.OnceValue(func() (kept [][]byte) {
			kept, keptErr = o.keptConfigs(ctx)

			return kept
		})
	}

	o.result.Assessment = assess.Assess(subject)
	o.result.fingerprint = subject.Fingerprint

	return cmp.Or(keptErr, disksErr)
}

// takeBackTarget returns the hash of the config that the node is to go back to, or "".
func (o *operation) takeBackTarget() string {
	if !o.TakesBack() {
		return ""
	}

	return o.State.History.Trial.Previous
}

// assessedNode leaves out a light change until it is confirmed, so that the assessment from before the change stays valid in try mode.
func (o *operation) assessedNode() nodeops.Node {
	node := o.Node
	record := &o.State.Record

	tryingLightChange := record.Step == nodeops.StepTry && record.Work.Light() && nodeops.Hash(node.Active) == record.Work.ConfigHash
	if tryingLightChange && nodeops.Hash(node.Persistent) == record.Before.ConfigHash {
		node.Active = node.Persistent
		node.Volumes = slices.DeleteFunc(slices.Clone(node.Volumes), func(v volumes.Status) bool { return slices.Contains(record.Work.Volumes, v.ID) })
	}

	return node
}

// unknownResult is the result for a node that cannot be assessed. Nothing starts on it, and a running operation waits.
func unknownResult(why string) result {
	return result{key: why, Assessment: nodeops.Assessment{Problem: nodeops.Blocked(controlplanev1.NodesUnknownReason, "%s", why)}}
}

// resolve reads the inputs of the desired config. It returns failed reads, and puts the user's errors into the subject.
func (o *operation) resolve(ctx context.Context, subject *assess.Subject) error {
	config := o.config
	machine := machineconfig.NewMachine(o.machine)
	machine.KubernetesVersion = o.ownKubernetesVersion()
	stopsOnTheWay := machine.KubernetesVersion != upgradepath.KubernetesOf(o.tcp, o.machine)

	if o.updatesInPlace() {
		config = o.config.DeepCopy()
		config.Spec = o.tcp.Spec.TalosConfigSpec
		machine.KubernetesVersion = o.controlPlaneSpec().Version
	}

	seen, err := o.inputs.Observe(ctx, inputs.Subject{TalosConfig: config, Cluster: o.cluster, Owner: o.machine, Machine: machine})
	if err != nil {
		return err
	}

	input, resolveErr := seen.Resolve(o.inputs.Live(ctx, o.key.Namespace))
	if _, failed := errors.AsType[*secrets.ReadError](resolveErr); failed {
		return resolveErr
	}

	o.nodes.Conceal(input.References.SecretValues()...)

	input.Running = subject.Node.Active
	input.Bundle = o.bundle
	input.CARotation = o.caRotation
	input.Contract, err = seen.Contract("")
	subject.Input = input
	o.result.generations = seen.Generations

	// The runtime extension would take the Machine's generation to mean that the update is complete.
	if stopsOnTheWay {
		delete(o.result.generations, machineconfig.ObjectKey{Kind: machineconfig.KindMachine, Name: o.machine.Name})
	}

	subject.InputErr = errors.Join(seen.Err(), resolveErr, err)
	if subject.InputErr == nil {
		subject.Fingerprint, subject.InputErr = machineconfig.Fingerprint(input)
	}

	return nil
}

// updatesInPlace reports whether the desired config follows the TalosControlPlane's spec instead of the Machine's own.
func (o *operation) updatesInPlace() bool {
	return metav1.IsControlledBy(o.machine, o.tcp) && controlplane.UpdatesInPlace(o.controlPlaneSpec(), o.machine, o.config, o.Clock.Now())
}

// controlPlaneSpec returns the spec that a control-plane Machine is to follow now.
func (o *operation) controlPlaneSpec() *controlplanev1.TalosControlPlaneSpec {
	return o.path.ControlPlaneSpec(&o.tcp.Spec, o.machine.Spec.Version)
}

// ownKubernetesVersion returns the Machine's version, or the one that a worker is to get on its way there. It reads the node instead of the
// Machine's status, which a move drops.
func (o *operation) ownKubernetesVersion() string {
	specified := upgradepath.KubernetesOf(o.tcp, o.machine)
	if o.path.OldestAPIServer() == "" || util.IsControlPlaneMachine(o.machine) {
		return specified
	}

	// The assessment reports a version or a config that cannot be parsed.
	running, _ := version.ParseTalos(o.Node.Version)
	active, _ := configchange.Parse(o.Node.Active)

	return o.path.KubeletFor(upgradepath.Versions{Talos: running, Kubernetes: active.KubeletVersion()}, specified)
}
