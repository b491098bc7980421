// SPDX-License-Identifier: Apache-2.0

package nodeops

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"time"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/storage"
)

// Step is the part of an operation that is running. Steps are stored in annotations: never rename one.
type Step string

// The steps of an operation. Install, Reboot, Try and Rollback are recorded before their call, so the call may or may not have
// reached the node.
const (
	StepPull        Step = "Pull"
	StepPrepare     Step = "Prepare"
	StepEvict       Step = "EvictReplicas"
	StepDrain       Step = "Drain"
	StepStopStorage Step = "StopStorage"
	StepInstall     Step = "Install"
	StepRecheck     Step = "Recheck"
	StepReboot      Step = "Reboot"
	StepApply       Step = "Apply"
	StepTry         Step = "Try"
	StepVerify      Step = "Verify"
	StepRollback    Step = "Rollback"
	StepRestore     Step = "Restore"
	StepHeal        Step = "Heal"
)

// Record is the write-ahead record of a running operation.
type Record struct {
	// ID is the operation ID of the lease entry.
	ID   string `json:"id"`
	Work Work   `json:"work"`

	Step  Step      `json:"step"`
	Since time.Time `json:"since"`

	// Message reports what the step waits for. Stuck is true once that has exceeded its timeout.
	Message string `json:"message,omitempty"`
	Stuck   bool   `json:"stuck,omitempty"`

	// Before is the node's state before the disruption.
	Before Before `json:"before"`

	// Unconfirmed is true if the installer's result is unknown.
	Unconfirmed bool `json:"unconfirmed,omitempty"`

	// Harmed is true if the node was unreachable or unhealthy while it tried a config.
	Harmed bool `json:"harmed,omitempty"`

	// Verified is true once the node has proved healthy with the change.
	Verified bool `json:"verified,omitempty"`

	// Storage is the state to which Longhorn must heal.
	Storage *storage.Baseline `json:"storage,omitempty"`

	// StorageNamespace is where Longhorn was found.
	StorageNamespace string `json:"storageNamespace,omitempty"`

	// Evicting is true if Longhorn may have been asked to evict the node's replicas.
	Evicting bool `json:"evicting,omitempty"`

	// Reverted is true if the node is back on its previous image, or on its way there.
	Reverted bool `json:"reverted,omitempty"`
}

// Before is the state of a node that the result of an operation is compared with.
type Before struct {
	System      System `json:"system"`
	BootID      string `json:"bootID"`
	Ready       bool   `json:"ready,omitempty"`
	EtcdStorage string `json:"etcdStorage,omitempty"`
}

// History is what later operations need to know about earlier ones.
type History struct {
	// Last is the ID of the last operation that ended. Its lease entry can be released, and never starts another operation.
	Last string `json:"last,omitempty"`

	// Verified holds, for each kind of work, the signature of the last change with which the node was healthy.
	Verified map[Kind]string `json:"verified,omitempty"`

	// Upgraded is the goal of the last successful upgrade. A node that stops meeting it was rolled back.
	Upgraded string `json:"upgraded,omitempty"`

	// Rebooted is the goal of the last reboot request that was served.
	Rebooted string `json:"rebooted,omitempty"`

	// Armed is the upgrade that the next boot starts. A second install before that would delete the rollback image.
	Armed *Armed `json:"armed,omitempty"`

	// Postponed is work that was undone before the reboot.
	Postponed *Postponed `json:"postponed,omitempty"`
}

// Armed is an upgrade that was installed during one boot.
type Armed struct {
	BootID string `json:"bootID"`
	Work   Work   `json:"work"`

	// Unconfirmed is true if the installer's result is unknown.
	Unconfirmed bool `json:"unconfirmed,omitempty"`
}

// Postponed delays the next attempt at a piece of work.
type Postponed struct {
	Key     string    `json:"key"`
	Until   time.Time `json:"until"`
	Message string    `json:"message"`
}

// Failure stops all work of its kind in the cluster for as long as its goal is desired.
type Failure struct {
	Kind    Kind   `json:"kind"`
	Goal    string `json:"goal"`
	Message string `json:"message"`
}

// State is everything that node operations store on a Machine. It is kept in annotations, because clusterctl move drops status.
type State struct {
	Record  Record
	History History
	Failure Failure
}

// Running reports whether an operation is running.
func (s State) Running() bool { return s.Record.ID != "" }

// Failed reports whether a failure is recorded.
func (s State) Failed() bool { return s.Failure != Failure{} }

func (s *State) parts() map[string]any {
	return map[string]any{
		controlplanev1.OperationAnnotation:        &s.Record,
		controlplanev1.OperationHistoryAnnotation: &s.History,
		controlplanev1.OperationFailedAnnotation:  &s.Failure,
	}
}

// StateOf reads the state of a Machine.
func StateOf(machine *clusterv1.Machine) (State, error) {
	var state State

	for name, part := range state.parts() {
		if value, ok := machine.Annotations[name]; ok {
			if err := json.Unmarshal([]byte(value), part); err != nil {
				return State{}, fmt.Errorf("annotation %s of Machine %s is invalid; correct or remove it: %w", name, machine.Name, err)
			}
		}
	}

	return state, nil
}

// suspended is the value of Cluster API's skip-remediation annotation that tells Ichor's from the user's.
const suspended = "ichor-node-operation"

// Store writes the state into a Machine's annotations. Remediation is suspended for as long as an operation runs.
func (s State) Store(annotations map[string]string) error {
	for name, part := range s.parts() {
		delete(annotations, name)

		if reflect.ValueOf(part).Elem().IsZero() {
			continue
		}

		value, err := json.Marshal(part)
		if err != nil {
			return fmt.Errorf("encode annotation %s: %w", name, err)
		}

		annotations[name] = string(value)
	}

	switch value, set := annotations[clusterv1.MachineSkipRemediationAnnotation]; {
	case s.Running() && !set:
		annotations[clusterv1.MachineSkipRemediationAnnotation] = suspended
	case !s.Running() && value == suspended:
		delete(annotations, clusterv1.MachineSkipRemediationAnnotation)
	}

	return nil
}

// OperationID returns the ID of the lease entry for a Machine's next operation. It binds the entry to the work that passed the
// gates, and differs from the IDs of all earlier operations.
func OperationID(work Work, history History) string {
	return strings.ToLower(string(work.Kind)) + "-" + Digest(work.Key, history.Last)
}
