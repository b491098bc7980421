// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"context"
	"errors"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/machineconfig"
	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/internal/rollout"
	"github.com/maesh-dev/ichor/internal/secrets"
	"github.com/maesh-dev/ichor/internal/talos"
)

const (
	// batchDelay lets the scheduler handle the results of many executors in one pass.
	batchDelay = 50 * time.Millisecond

	// finalProbeLifetime is how long the probe that ended an operation counts as current.
	finalProbeLifetime = time.Second
)

// probe reads the node, assesses it, and hands the result to the scheduler. It does that after any failure too, because the scheduler
// waits for a result from every node.
func (o *operation) probe(ctx context.Context) {
	hasNode := o.machine.Status.NodeRef.IsDefined()
	if !hasNode {
		o.findAddresses(ctx)
	}

	var err error

	if o.Node, err = o.readNode(ctx); err != nil {
		o.Unreachable = "the node is unreachable: " + talos.Message(err)
		o.result = unknownResult(o.Unreachable)
	} else if err := o.assess(ctx); err != nil {
		o.Unassessed = "failed to read the node's desired state: " + err.Error()
		o.result = unknownResult(o.Unassessed)
	}

	if !hasNode {
		o.explainUnjoined(ctx)
	}

	o.Assessment = o.result.Assessment
	o.result.ready = o.Unreachable == "" && o.Node.NotReady == ""
	o.result.finalProbe = nil
	o.result.revision = o.revision
	o.result.last = o.State.History.Last

	if o.shared.remember(o.machine.Name, o.result) {
		o.scheduler.add(o.key, batchDelay)
	}
}

// readNode reuses the probe that has just ended an operation, unless another operation may start.
func (o *operation) readNode(ctx context.Context) (nodeops.Node, error) {
	final := o.shared.result(o.machine.Name).finalProbe
	idle := !o.State.Running() && (o.Granted == "" || o.Granted == o.State.History.Last)

	if idle && final != nil && o.Now.Sub(final.time) < finalProbeLifetime {
		return final.node, nil
	}

	return o.nodes.Probe(ctx, o.machine.Name)
}

// keepFinalProbe stores the probe for the reconcile that the end of an operation triggers.
func (o *operation) keepFinalProbe() {
	if o.Unreachable == "" && !o.Deleting {
		o.result.finalProbe = &timedProbe{node: o.Node, time: o.Now}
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
	key := nodeops.Digest(o.revision, string(node.Active), string(node.Persistent), fmt.Sprint(
		o.machine.UID, o.machine.Generation, o.machine.Labels, nodeInfo(o.machine).KubeletVersion, reboot, rebootRequested,
		o.tcp.Generation, o.config.Generation, o.config.Status.ConfigContract, o.Node.System, o.Node.BootID, o.State.History.Rebooted, o.State.History.Armed != nil,
		o.State.History.Booted, o.Node.Facts()))

	if o.result = o.shared.result(o.machine.Name); o.result.key == key {
		return nil
	}

	o.result = result{key: key}
	subject := nodeops.Subject{
		Node: node, History: o.State.History, Revision: o.revision, Annotations: o.machine.Annotations,
		KubeletVersion: nodeInfo(o.machine).KubeletVersion, ReportConfig: o.Settings.ReportConfig,
	}

	// After a move, the contract is unknown until the bootstrap provider has restored the status.
	if o.config.Status.ConfigContract == "" {
		return fmt.Errorf("TalosConfig %s is missing or has no status.configContract", o.machine.Spec.Bootstrap.ConfigRef.Name)
	}

	if err := o.resolve(ctx, &subject); err != nil {
		return err
	}

	o.result.Assessment, o.result.fingerprint = nodeops.Assess(subject), subject.Fingerprint

	return nil
}

// assessedNode leaves out a light change until it is confirmed, so that the assessment from before the change stays valid in try mode.
func (o *operation) assessedNode() nodeops.Node {
	node, record := o.Node, &o.State.Record

	tryingLightChange := record.Step == nodeops.StepTry && record.Work.Light && nodeops.Hash(node.Active) == record.Work.ConfigHash
	if tryingLightChange && nodeops.Hash(node.Persistent) == record.Before.ConfigHash {
		node.Active = node.Persistent
	}

	return node
}

// unknownResult is the result for a node that cannot be assessed. Nothing starts on it, and a running operation waits.
func unknownResult(why string) result {
	return result{key: why, Assessment: nodeops.Assessment{Problem: nodeops.Blocked(controlplanev1.NodesUnknownReason, "%s", why)}}
}

// resolve reads the inputs of the desired config. It returns failed reads, and puts the user's errors into the subject.
func (o *operation) resolve(ctx context.Context, subject *nodeops.Subject) error {
	config, machine := o.config, machineconfig.NewMachine(o.machine)

	if o.updatesInPlace() {
		config = o.config.DeepCopy()
		config.Spec, machine.KubernetesVersion = o.tcp.Spec.TalosConfigSpec, o.tcp.Spec.Version
	}

	seen, err := o.inputs.Observe(ctx, inputs.Subject{TalosConfig: config, Cluster: o.cluster, Owner: o.machine, Machine: machine})
	if err != nil {
		return err
	}

	input, resolveErr := o.inputs.Live(o.key.Namespace).Resolve(ctx, seen)
	if _, failed := errors.AsType[*secrets.ReadError](resolveErr); failed {
		return resolveErr
	}

	o.nodes.Conceal(input.References.SecretValues()...)

	input.Bundle = o.bundle
	input.Contract, err = machineconfig.SelectContract(config, seen.ClusterConfig, machineconfig.Pins{Machine: config.Status.ConfigContract})
	subject.Input, o.result.generations = input, seen.Generations

	if subject.InputErr = errors.Join(seen.Err(), resolveErr, err); subject.InputErr == nil {
		subject.Fingerprint, subject.InputErr = machineconfig.Fingerprint(input)
	}

	return nil
}

// updatesInPlace reports whether the desired config follows the TalosControlPlane's spec instead of the Machine's own.
func (o *operation) updatesInPlace() bool {
	return metav1.IsControlledBy(o.machine, o.tcp) && rollout.UpdatesInPlace(&o.tcp.Spec, o.machine, o.config, o.Clock.Now())
}
