// SPDX-License-Identifier: Apache-2.0

package nodeops

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/consents"
	"github.com/maesh-dev/ichor/internal/core/storage/volumes"
)

// State is everything that node operations store on a Machine. It is kept in annotations, because clusterctl move drops status.
type State struct {
	Record  Record
	History History
	Failure Failure

	// Requests are those that the Machine has received from its TalosNode.
	Requests Requests

	// Abort is true from the user's request to abort the operation until Next has acted on it.
	Abort bool

	// Volumes are those that the node has had ready. GivenUp are the consents to their loss, until Next uses them.
	Volumes volumes.Known
	GivenUp consents.Record

	// Unreadable names the annotations that could not be parsed. Their parts are empty, and Store leaves them as they are.
	Unreadable []string
}

// Running reports whether an operation is running.
func (s State) Running() bool { return s.Record.ID != "" }

// Failed reports whether a failure is recorded.
func (s State) Failed() bool { return s.Failure != Failure{} }

// Interrupted reports whether an operation may have left the node broken: an upgrade has failed, or cleanup is pending.
func (s State) Interrupted() bool { return s.Failure.Kind == KindUpgrade || s.CleanupPending() }

// CleanupPending reports whether an ended operation has yet to finish its uncordon or its after-reboot hook.
func (s State) CleanupPending() bool { return s.History.DeferredCleanup != nil || s.Record.CleanupOnly }

func (s *State) fieldsByAnnotation() map[string]any {
	return map[string]any{
		controlplanev1.OperationAnnotation:        &s.Record,
		controlplanev1.OperationHistoryAnnotation: &s.History,
		controlplanev1.OperationFailedAnnotation:  &s.Failure,
		controlplanev1.RequestsAnnotation:         &s.Requests,
		controlplanev1.VolumesAnnotation:          &s.Volumes,
	}
}

// stateAnnotations are sorted, so that the same damage always gives the same message.
var stateAnnotations = slices.Sorted(maps.Keys((&State{}).fieldsByAnnotation()))

// StateOf reads the state of a Machine. If an annotation is invalid, it returns the rest together with the error.
func StateOf(machine *clusterv1.Machine) (State, error) {
	var (
		state   State
		invalid error
	)

	state.GivenUp = consents.Read(machine.Annotations).Of(consents.LostVolume)

	parts := state.fieldsByAnnotation()

	for _, name := range stateAnnotations {
		value, ok := machine.Annotations[name]
		if !ok {
			continue
		}

		if err := json.Unmarshal([]byte(value), parts[name]); err != nil {
			reflect.ValueOf(parts[name]).Elem().SetZero()

			state.Unreadable = append(state.Unreadable, name)
			invalid = fmt.Errorf("annotation %s of Machine %s is invalid; correct or remove it: %w", name, machine.Name, err)
		}
	}

	if !slices.Contains(state.Unreadable, controlplanev1.RequestsAnnotation) {
		state.Requests.convert(machine.Annotations, state.Running())
	}

	state.Abort = state.Requests.Aborting

	// Earlier releases did not store the image that an upgrade replaces.
	record := &state.Record
	if state.History.ReplacedImage == (ReplacedImage{}) && record.Step == StepReboot && record.Work.Kind == KindUpgrade {
		state.History.ReplacedImage = ReplacedImage{System: record.Before.System, BootID: record.Before.BootID}
	}

	return state, invalid
}

// UnmarshalJSON also reads the records of earlier releases, which have the flags harmed and reverted in place of Harm
// and StepRecover.
func (r *Record) UnmarshalJSON(data []byte) error {
	type fields Record

	stored := struct {
		*fields

		Harmed   bool `json:"harmed"`
		Reverted bool `json:"reverted"`
	}{fields: (*fields)(r)}

	if err := json.Unmarshal(data, &stored); err != nil {
		return err
	}

	if stored.Harmed {
		r.Harm.Problem = "the node became unreachable or unhealthy"
	}

	if stored.Reverted && r.Step == StepVerify {
		r.Step = StepRecover
	}

	return nil
}

// RemediationSuspended is Ichor's value of the skip-remediation annotation, so that it never removes the user's own.
const RemediationSuspended = "ichor-node-operation"

// Store writes the state into a Machine's annotations, and updates the Cluster API annotations that depend on it.
func (s State) Store(annotations map[string]string) error {
	s.Requests.Aborting = s.Abort

	for name, part := range s.fieldsByAnnotation() {
		if reflect.ValueOf(part).Elem().IsZero() {
			if !slices.Contains(s.Unreadable, name) {
				delete(annotations, name)
			}

			continue
		}

		value, err := json.Marshal(part)
		if err != nil {
			return fmt.Errorf("encode annotation %s: %w", name, err)
		}

		annotations[name] = string(value)
	}

	if len(s.GivenUp) == 0 {
		consents.Remove(annotations, consents.LostVolume, consents.All)
	}

	if len(s.Unreadable) == 0 {
		s.storeForClusterAPI(annotations)
	}

	return nil
}

// storeForClusterAPI sets the deletion hook and suspends remediation as the state requires.
func (s State) storeForClusterAPI(annotations map[string]string) {
	// A deletion hook keeps the Machine until its after-reboot Job has run, and storage systems rebuild its data again.
	delete(annotations, controlplanev1.AfterRebootHookAnnotation)

	deferred := s.History.DeferredCleanup
	jobPending := s.Record.Hooks.InProgress() || (deferred != nil && deferred.Hooks.InProgress())

	if jobPending || s.History.Rebuilds.Pending() {
		annotations[controlplanev1.AfterRebootHookAnnotation] = ""
	}

	// No remediation until the node is back in service.
	suspend := (s.Running() && !s.Record.Step.InService()) || s.Requests.Maintenance.Wanted()

	switch value, set := annotations[clusterv1.MachineSkipRemediationAnnotation]; {
	case suspend && !set:
		annotations[clusterv1.MachineSkipRemediationAnnotation] = RemediationSuspended
	case !suspend && value == RemediationSuspended:
		delete(annotations, clusterv1.MachineSkipRemediationAnnotation)
	}
}

// OperationID returns the ID of the lease entry for a Machine's next operation. It binds the entry to the work that
// passed the preconditions, and differs from the IDs of all earlier operations.
func OperationID(work Work, history History) string {
	if work.Urgent() {
		return "revert-" + Digest(string(work.Key), history.LastOperation)
	}

	return strings.ToLower(string(work.Kind)) + "-" + Digest(string(work.Key), history.LastOperation)
}
