// SPDX-License-Identifier: Apache-2.0

package executor

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"reflect"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/cluster-api/util/conditions"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// stateStore writes the state of the operation to the Machine, and reports its transitions in logs, events and metrics.
type stateStore struct{ *operation }

// saveAttempts bounds the retries after unrelated writes to the Machine.
const saveAttempts = 5

// save writes next to the Machine, and retries after unrelated writes. It returns the conflict if the spec or the stored state has changed.
func (o stateStore) save(ctx context.Context, next nodeops.State) error {
	for attempt := 1; ; attempt++ {
		err := o.write(ctx, next)
		if !apierrors.IsConflict(err) || attempt == saveAttempts || !o.refresh(ctx) {
			return err
		}
	}
}

// write stores a state, provided that nothing has changed the Machine since it was read.
func (o stateStore) write(ctx context.Context, next nodeops.State) error {
	next.Record.Timeout = o.facts.TimeoutOf(next)

	changed := o.machine.DeepCopy()
	changed.Annotations = map[string]string{}
	maps.Copy(changed.Annotations, o.machine.Annotations)
	o.annotateNextVersion(changed.Annotations, next)

	if o.lastKnown != "" {
		changed.Annotations[controlplanev1.LastKnownNodeAnnotation] = o.lastKnown
	}

	if err := errors.Join(next.Store(changed.Annotations), o.annotateConfig(changed.Annotations, next), o.annotateVolumes(changed.Annotations, next)); err != nil {
		return err
	}

	if maps.Equal(changed.Annotations, o.machine.Annotations) {
		return nil
	}

	if err := o.scope.Client.Patch(ctx, changed, objects.IfUnchanged(o.machine)); err != nil {
		return err
	}

	o.announce(ctx, next)
	o.machine, o.facts.State = changed, next

	return nil
}

// once returns the guard for a call that must not be repeated: the call is made only after the next state has been stored, and before its verdict expires.
func (o stateStore) once(next nodeops.State) talos.Once {
	return talos.Once{BootID: o.facts.Node.BootID, Checked: o.checked(), Claim: func(ctx context.Context) error {
		return o.claim(ctx, next.At(next.Record.Step, o.scope.Clock.Now()))
	}}
}

// claim stores the state that precedes a call to the node. It fails if the Cluster is paused, because clusterctl move then copies the Machines. It
// reads the pause live, except for work that interrupts nothing on an unchanged worker: the scheduler has just checked.
func (o stateStore) claim(ctx context.Context, next nodeops.State) error {
	lightOnWorker := next.Record.Work.Light() && !util.IsControlPlaneMachine(o.machine)

	if lightOnWorker && !conditions.IsTrue(o.machine, clusterv1.PausedCondition) {
		if err := o.scope.RequireUnpaused(ctx, o.scope.Client); err != nil {
			return err
		}

		if err := o.write(ctx, next); !apierrors.IsConflict(err) || !o.refresh(ctx) {
			return err
		}
	}

	if err := o.scope.RequireUnpaused(ctx, o.scope.APIReader); err != nil {
		return err
	}

	return o.save(ctx, next)
}

// refresh rereads the Machine after a write conflict. It reports whether its spec and state are unchanged, so that the write can be retried.
func (o stateStore) refresh(ctx context.Context) bool {
	live := &clusterv1.Machine{}
	if err := o.scope.APIReader.Get(ctx, client.ObjectKeyFromObject(o.machine), live); err != nil {
		return false
	}

	before, _ := nodeops.StateOf(o.machine)
	now, err := nodeops.StateOf(live)

	sameSpec := live.UID == o.machine.UID && live.Generation == o.machine.Generation
	if err != nil || !sameSpec || !reflect.DeepEqual(before, now) {
		return false
	}

	o.machine = live

	return true
}

// annotateConfig records which config the node runs, for drift detection and for the status of patches and TalosStorages.
func (o stateStore) annotateConfig(annotations map[string]string, next nodeops.State) error {
	switch trial := &next.History.Trial; {
	case next.Running():
		return nil
	case trial.TakenBack && !o.facts.State.History.Trial.TakenBack && !o.facts.Assessment.InSync: // the change has just been taken back
		delete(annotations, bootstrapv1.RunningFingerprintAnnotation)
		annotations[bootstrapv1.RunningInputsAnnotation] = cmp.Or(trial.Inputs, "[]")
	case o.facts.Assessment.Drifted && o.scope.TCP.NodeOperationsEnabled():
		annotations[bootstrapv1.RunningInputsAnnotation] = "[]" // the node runs a config that Ichor did not apply
	case o.facts.Assessment.InSync:
		inputs := make([]bootstrapv1.RenderedInput, len(o.facts.Assessment.Inputs))

		for i, source := range o.facts.Assessment.Inputs {
			inputs[i] = bootstrapv1.RenderedInput{Kind: source.Kind, Name: source.Name, Layer: string(source.Layer)}

			// The Cluster's generation is left out, or every pause would write to all Machines.
			if generation, ok := o.result.Generations[machineconfig.ObjectKey{Kind: source.Kind, Name: source.Name}]; ok && source.Kind != machineconfig.KindCluster {
				inputs[i].Generation = &generation
			}
		}

		encoded, err := json.Marshal(inputs)
		if err != nil {
			return err
		}

		annotations[bootstrapv1.RunningInputsAnnotation] = string(encoded)
		annotations[bootstrapv1.RunningHashAnnotation] = nodeops.Hash(o.facts.Node.Active)
		annotations[bootstrapv1.RunningFingerprintAnnotation] = o.result.Fingerprint
	}

	return nil
}

// annotateVolumes records the volumes that are not ready, for the status of TalosStorages. It also removes the user's consent to overwrite disks once
// that has been used, because a device path may name another disk after the next boot.
func (o stateStore) annotateVolumes(annotations map[string]string, next nodeops.State) error {
	if polled := o.facts.Node.Active != nil; next.Running() || !polled {
		return nil
	}

	if o.facts.State.Record.Work.Formats && nodeops.Hash(o.facts.Node.Active) == o.facts.State.Record.Work.ConfigHash {
		delete(annotations, controlplanev1.OverwriteDisksAnnotation)
	}

	if o.facts.Assessment.InSync {
		delete(annotations, controlplanev1.EraseVolumesAnnotation)
	}

	unready := o.facts.Node.Volumes.Unready()
	if len(unready) == 0 {
		delete(annotations, bootstrapv1.UnreadyVolumesAnnotation)

		return nil
	}

	encoded, err := json.Marshal(unready)
	annotations[bootstrapv1.UnreadyVolumesAnnotation] = string(encoded)

	return err
}

// completeUpdate brings the specs of a control-plane Machine and its TalosConfig up to date once the node runs the new config.
func (o stateStore) completeUpdate(ctx context.Context) error {
	if !o.facts.Assessment.InSync || !o.updatesInPlace() {
		return nil
	}

	config, machine := o.config.DeepCopy(), o.machine.DeepCopy()
	config.Spec, machine.Spec.Version = o.scope.TCP.Spec.TalosConfigSpec, o.controlPlaneSpec().Version

	if err := o.scope.Client.Patch(ctx, config, client.MergeFrom(o.config)); err != nil {
		return err
	}

	return o.scope.Client.Patch(ctx, machine, client.MergeFrom(o.machine))
}

// annotateNextVersion annotates a control-plane Machine with the Kubernetes version that it is being upgraded to on an upgrade path, and removes the
// annotation afterwards. Nothing else on the Machine shows that version until its last component is upgraded.
func (o stateStore) annotateNextVersion(annotations map[string]string, next nodeops.State) {
	onPath := o.scope.TCP.Spec.NodeOperations.UpgradePath.Enabled() && util.IsControlPlaneMachine(o.machine)
	_, recorded := annotations[controlplanev1.KubernetesHopAnnotation]

	switch {
	case onPath && next.Record.Work.Component != "":
		annotations[controlplanev1.KubernetesHopAnnotation] = o.controlPlaneSpec().Version
	case recorded && !next.Running() && o.facts.Assessment.InSync && !o.updatesInPlace():
		delete(annotations, controlplanev1.KubernetesHopAnnotation)
	}
}

var (
	operationsCounter = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "ichor_node_operations_total",
		Help: "Node operations that ended, by kind and result.",
	}, []string{"kind", "result"})

	stepDuration = prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name:    "ichor_node_operation_step_duration_seconds",
		Help:    "Duration of the steps of node operations.",
		Buckets: prometheus.ExponentialBuckets(1, 4, 8),
	}, []string{"step"})
)

func init() { ctrlmetrics.Registry.MustRegister(operationsCounter, stepDuration) }

// announce reports a stored transition in the log, in events and in metrics.
func (o stateStore) announce(ctx context.Context, next nodeops.State) {
	o.announceWarnings(next)

	before := o.facts.State.Record

	// A change is routine if it interrupts nothing, and another node is healthy with it. It gets an event only if it does not pass at once.
	routine := (before.Work.Light() || next.Record.Work.Light()) && o.facts.Proven

	switch {
	case next.Record.Step == before.Step, before.Cleanup, next.Record.Cleanup:
		return
	case o.facts.State.Running():
		stepDuration.WithLabelValues(string(before.Step)).Observe(o.scope.Clock.Since(before.Since).Seconds())
	case !routine:
		o.event(corev1.EventTypeNormal, "OperationStarted", "Starting to "+next.Record.Work.Summary)
	}

	if next.Running() {
		ctrl.LoggerFrom(ctx).Info("Starting a step of the node operation", "operation", next.Record.Work.Summary, "step", next.Record.Step)

		return
	}

	result := next.Outcome(before.Work)
	operationsCounter.WithLabelValues(string(before.Work.Kind), result).Inc()
	ctrl.LoggerFrom(ctx).Info("Node operation ended", "operation", before.Work.Summary, "result", result)

	passedAtOnce := routine && result == nodeops.OutcomeSucceeded && before.Step == nodeops.StepTry && before.Healthy.Since.IsZero()
	if !passedAtOnce {
		o.event(corev1.EventTypeNormal, "OperationEnded", result+": "+before.Work.Summary)
	}
}

func (o stateStore) announceWarnings(next nodeops.State) {
	if next.Failed() && next.Failure.Message != o.facts.State.Failure.Message {
		o.event(corev1.EventTypeWarning, controlplanev1.OperationFailedReason, "Stopped the rollout: "+next.Failure.Message)
	}

	if investigation := next.History.Trial.Investigation; investigation.AwaitsComparison() && !o.facts.State.History.Trial.Investigation.AwaitsComparison() {
		o.event(corev1.EventTypeWarning, "ChangeInDoubt", "Reverting the change on this node, to see whether it is the cause: "+investigation.Problem)
	}

	step := o.facts.State.Record.Step

	checksEnded := (step == nodeops.StepTry || step == nodeops.StepVerify) && next.Record.Step != step
	if skipped := o.facts.Health.Skipped(); checksEnded && skipped != "" {
		o.event(corev1.EventTypeWarning, "ChecksSkipped", "Skipped some checks of the change: "+skipped)
	}

	if warning := next.History.Warnings(); !strings.Contains(o.facts.State.History.Warnings(), warning) {
		o.event(corev1.EventTypeWarning, "WorkloadsUnverified", "Continuing, although "+warning)
	}
}

func (o stateStore) event(eventType, reason, message string) {
	o.scope.Event(o.machine, eventType, reason, "Operate", message)
}
