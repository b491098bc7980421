// SPDX-License-Identifier: Apache-2.0

package nodeops

import (
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"time"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/internal/core/storage/volumes"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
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

	// Timeout is how long the step may wait. It only informs the user, and is zero for a step that does not wait.
	Timeout time.Duration `json:"timeout,omitempty"`

	// Before is the node's state before the disruption.
	Before Before `json:"before"`

	// Unconfirmed is true if the installer's result is unknown.
	Unconfirmed bool `json:"unconfirmed,omitempty"`

	// EtcdWritten is true once etcd was seen to have written its data since the node booted the new Talos version.
	EtcdWritten bool `json:"etcdWritten,omitempty"`

	// FallbackDropped is true once Talos' automatic fallback to the previous image is off, because the older etcd may not read the data.
	FallbackDropped bool `json:"fallbackDropped,omitempty"`

	// FallbackKept is set if the last attempt to turn that fallback off has failed.
	FallbackKept FallbackKept `json:"fallbackKept,omitzero"`

	// Aborted is true if the user has aborted the operation. Cleanup is true if the record is all that remains of one that has ended.
	Aborted bool `json:"aborted,omitempty"`
	Cleanup bool `json:"cleanup,omitempty"`

	// LostCalls counts the requests to reboot that had no effect.
	LostCalls int `json:"lostCalls,omitempty"`

	// Handovers counts the attempts to move a virtual IP.
	Handovers int `json:"handovers,omitempty"`

	// Readmissions counts how often the kubelet was restarted to make it run a static pod again that it had ended.
	Readmissions int `json:"readmissions,omitempty"`

	// Registrations counts how often the kubelet was restarted before the drain, to make it register its deleted Node again.
	Registrations int `json:"registrations,omitempty"`

	// Cordoned is true if urgent work has replaced work that had cordoned the Node.
	Cordoned bool `json:"cordoned,omitempty"`

	// Trial is copied to History.Trial at the first step in which the node may run the work's config.
	Trial *Trial `json:"trial,omitempty"`

	// ProbeFailed is when a probe began to be the only problem in this step.
	ProbeFailed time.Time `json:"probeFailed,omitzero"`

	// Harm is the worst new problem that the node had while it tried a config.
	Harm Harm `json:"harm,omitzero"`

	// Healthy is set while the node passes its checks in this step.
	Healthy Healthy `json:"healthy,omitzero"`

	// Progress is how far Longhorn has come with copying volumes in this step.
	Progress Progress `json:"progress,omitzero"`

	// Verified is true once the node has proved healthy with the change.
	Verified bool `json:"verified,omitempty"`

	// Passed is true once the change has passed the node's own checks. Only then do the canary and the wait for the Workloads follow.
	Passed    bool         `json:"passed,omitempty"`
	Canary    CanaryRecord `json:"canary,omitzero"`
	Workloads []Workload   `json:"workloads,omitempty"`

	// Manifests is set only if the work changes manifests.
	Manifests ManifestProgress `json:"manifests,omitzero"`

	// Storage is the state to which Longhorn must heal.
	Storage *longhorn.Baseline `json:"storage,omitempty"`

	// StorageNamespace is where Longhorn was found.
	StorageNamespace string `json:"storageNamespace,omitempty"`

	// Evicting is true if Longhorn may have been asked to evict the node's replicas.
	Evicting bool `json:"evicting,omitempty"`

	// Hooks is set from before the first hook starts until the second has succeeded.
	Hooks HookRecord `json:"hooks,omitzero"`
}

// UnmarshalJSON also reads the records of earlier releases, which have flags in place of Harm and StepRecover.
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

// WaitsUntil returns the deadline of the step, which Longhorn's progress extends. It is zero if the step has no timeout or is stuck.
func (r *Record) WaitsUntil() time.Time {
	if r.Timeout <= 0 || r.Stuck {
		return time.Time{}
	}

	return cmp.Or(r.Progress.Time, r.Since).Add(r.Timeout).Truncate(time.Second)
}

// Cordons reports whether the operation cordons the Node, or has replaced one that did.
func (r *Record) Cordons() bool { return r.Cordoned || r.Work.Reboots() && !r.Work.Urgent() }

// AwaitsReadiness reports whether the step waits for a node that the operation has drained and rebooted.
func (r *Record) AwaitsReadiness() bool {
	return r.Work.Reboots() && !r.Work.Urgent() && (r.Step == StepVerify || r.Step == StepRecover)
}

// Harm is a problem that a config change has caused.
type Harm struct {
	Problem  string          `json:"problem"`
	Severity health.Severity `json:"severity,omitempty"`

	// Check names the check that found it.
	Check string `json:"check,omitempty"`

	// Probe is true if a probe found it, and the node has not been healthy since.
	Probe bool `json:"probe,omitempty"`
}

// HarmOf returns the harm that a failed check has found.
func HarmOf(check health.Check) Harm {
	return Harm{Problem: prose.Shorten(check.Problem), Severity: check.Severity, Check: check.Name, Probe: check.Probe}
}

// Explains reports whether a failed probe is likely an effect of h: h came from another probe, which failed first and at least as badly.
func (h Harm) Explains(problem health.Check) bool {
	return h.Probe && problem.Probe && problem.Name != h.Check && problem.Severity <= h.Severity
}

// Healthy is a period in which a node has passed its checks without a restart.
type Healthy struct {
	Since time.Time `json:"since"`

	// Runs identifies the processes that have been running.
	Runs string `json:"runs"`

	// Heartbeat is the kubelet's heartbeat at the start of the period.
	Heartbeat string `json:"heartbeat,omitempty"`
}

// Progress is the furthest that Longhorn has come.
type Progress struct {
	Time time.Time `json:"time"`

	// Volumes is the largest number of volumes that were waited for. Remaining is the sum of the percentages left to copy.
	Volumes   int `json:"volumes"`
	Remaining int `json:"remaining"`
}

// Before is the state of a node that the result of an operation is compared with.
type Before struct {
	System System `json:"system"`
	BootID string `json:"bootID"`
	Ready  bool   `json:"ready,omitempty"`

	// EtcdServer is the version of the node's etcd. It is set only for an upgrade from an unknown minor version of Talos.
	EtcdServer string `json:"etcdServer,omitempty"`

	// EtcdStorage is set only by earlier releases.
	EtcdStorage string `json:"etcdStorage,omitempty"`

	// ConfigHash is the SHA-256 of the active config.
	ConfigHash string `json:"configHash,omitempty"`

	// Failing names the checks that did not pass.
	Failing []string `json:"failing,omitempty"`

	// WorkloadsUnknown is true if the node's workloads could not be read.
	WorkloadsUnknown bool `json:"workloadsUnknown,omitempty"`

	// DirectAPI is true if the manager could reach the API servers at their nodes' addresses.
	DirectAPI bool `json:"directAPI,omitempty"`

	// Manifests describes the work's ExtraManifests.
	Manifests ManifestState `json:"manifests,omitzero"`
}

// History is what later operations need to know about earlier ones.
type History struct {
	// Last is the ID of the last operation that ended. Its lease entry can be released, and never starts another operation.
	Last string `json:"last,omitempty"`

	// Verified holds, for each kind of work, the signature of the last change with which the node was healthy.
	Verified map[Kind]string `json:"verified,omitempty"`

	// Canary is the signature of the last change after which the canary pod passed on the node.
	Canary string `json:"canary,omitempty"`

	// Applied is the SHA-256 of the last config that Ichor sent to the node or returned it to. A node that runs this config has not drifted.
	Applied string `json:"applied,omitempty"`

	// Upgraded is the Work.Goal of the last successful Talos upgrade. If the node no longer runs that image, it was rolled back.
	Upgraded string `json:"upgraded,omitempty"`

	// Rebooted is the Work.Goal of the last requested reboot that was carried out.
	Rebooted string `json:"rebooted,omitempty"`

	// Booted is the key of the last config work that rebooted the node.
	Booted string `json:"booted,omitempty"`

	// Sync is pending until the cluster has the manifests of the node's config.
	Sync ManifestSync `json:"sync,omitzero"`

	// DeferredCleanup is the cleanup that an operation could not do without the Kubernetes API. It runs once the API is back.
	DeferredCleanup *Record `json:"owed,omitempty"`

	// InstalledUpgrade is the upgrade that the next boot starts. A second install before that would delete the rollback image.
	InstalledUpgrade *InstalledUpgrade `json:"armed,omitempty"`

	// Replaced is the image that the last install was to replace.
	Replaced Replaced `json:"replaced,omitzero"`

	// Repull is true once work with new images has failed. The next pull first removes them, because Talos never pulls a tag that it has.
	Repull bool `json:"repull,omitempty"`

	// Postponed is work that was undone before the reboot.
	Postponed *Postponed `json:"postponed,omitempty"`

	// Retries counts the attempts at one piece of work that ran into a timeout.
	Retries Retries `json:"retries,omitzero"`

	// Trial is the last config change that the node got.
	Trial Trial `json:"trial,omitzero"`

	// Changed is when the last operation ended that may have closed a gate by changing the config.
	Changed time.Time `json:"changed,omitzero"`

	// Warning is what the last operation could not verify, and Warned when that operation ended.
	Warning string    `json:"warning,omitempty"`
	Warned  time.Time `json:"warned,omitzero"`

	// Awaited are the workloads that operations have left unavailable. Each leaves the list once it is available or gone.
	Awaited []Awaited `json:"awaited,omitempty"`
}

// Retries is the number of consecutive attempts at the work with a key.
type Retries struct {
	Key   string `json:"key"`
	Count int    `json:"count"`
}

// InstalledUpgrade is an upgrade that was installed during one boot.
type InstalledUpgrade struct {
	BootID string `json:"bootID"`
	Work   Work   `json:"work"`

	// Unconfirmed is true if the installer's result is unknown.
	Unconfirmed bool `json:"unconfirmed,omitempty"`

	// Failed is true if the installer has failed, which it can do after it has changed the default boot entry.
	Failed bool `json:"failed,omitempty"`
}

// AwaitsReboot reports whether an upgrade is installed, and the node has not rebooted since. u may be nil.
func (u *InstalledUpgrade) AwaitsReboot(bootID string) bool { return u != nil && u.BootID == bootID }

// Replaced is an image that an upgrade was to replace. A node that runs it again may have been started from the boot menu.
type Replaced struct {
	System System `json:"system"`

	// BootID is the boot of the install, or the last one in which the default boot entry was read.
	BootID string `json:"bootID"`

	// NotDefault is true while the node runs the image, and the default entry is the other one. The next boot would start that, and the
	// next install would keep it and delete the running one.
	NotDefault bool `json:"notDefault,omitempty"`
}

// DefaultEntry is what a node shows of the entry that its boot loader starts next.
type DefaultEntry int

// The values of DefaultEntry. Talos has no call that reads the default entry of GRUB, so the entry is often unknown.
const (
	DefaultUnread DefaultEntry = iota
	DefaultUnknown
	DefaultIsRunning
	DefaultIsOther
)

// Postponed delays the next attempt at a piece of work.
type Postponed struct {
	Key     string    `json:"key"`
	Until   time.Time `json:"until"`
	Message string    `json:"message"`

	// Urgent is true if the work was urgent. Other postponements do not delay urgent work.
	Urgent bool `json:"urgent,omitempty"`
}

// Failure records failed work. It stops all work of its Kind in the cluster for as long as the user desires the state that Goal identifies.
type Failure struct {
	Kind    Kind   `json:"kind"`
	Goal    string `json:"goal"`
	Message string `json:"message"`

	// Rollout is set if a config change did harm. That rollout is taken back on all nodes.
	Rollout string `json:"rollout,omitempty"`

	// Earlier is a rollout that is taken back too, because it was still watched and may be the cause.
	Earlier string `json:"earlier,omitempty"`

	// Check names what found the harm of a config change. Workload is set if that is the check of the workloads.
	Check    string   `json:"check,omitempty"`
	Workload Workload `json:"workload,omitzero"`

	// Retest is the zero value until the node has its previous config again, and Check has been repeated.
	Retest Retest `json:"retest,omitzero"`

	// NewImages is true if the work upgraded Kubernetes components.
	NewImages bool `json:"newImages,omitempty"`

	// IntroducedImages is true if any other config change named a new image. See Work.Introduces.
	IntroducedImages bool `json:"introducedImages,omitempty"`

	// From names the deleted Machine on which the work failed, if this one has taken the failure over.
	From string `json:"from,omitempty"`

	// KeepsImages is true if the node's Talos cannot remove an image.
	KeepsImages bool `json:"keepsImages,omitempty"`
}

// PulledImages reports whether the failed work brought new images to the node, so that a faulty one may be the cause.
func (f Failure) PulledImages() bool {
	return f.NewImages || f.IntroducedImages || f.Kind == KindUpgrade
}

// RetryAdvice returns the command that retries the work on a node, followed by the ImageAdvice, if any.
func (f Failure) RetryAdvice(node string) string {
	return prose.JoinNonEmpty(". ", prose.Command("retry", node), f.ImageAdvice())
}

// ImageAdvice tells the user how to replace a faulty image on a node that cannot pull it again. It returns "" for any other failure.
func (f Failure) ImageAdvice() string {
	if !f.PulledImages() || !f.KeepsImages {
		return ""
	}

	return "Talos 1.12 never pulls the same image tag twice, so if an image was faulty, choose another version, or publish the image under another tag"
}

// Retest is the result of repeating a failed check with the previous config.
type Retest struct {
	Passed bool `json:"passed,omitempty"`

	// Problem is what still failed.
	Problem string `json:"problem,omitempty"`
}

// State is everything that node operations store on a Machine. It is kept in annotations, because clusterctl move drops status.
type State struct {
	Record  Record
	History History
	Failure Failure

	// Abort is true from the user's request to abort the operation until Next has acted on it.
	Abort bool

	// Volumes are those that the node has had ready. AcceptDisks is true from the user's request until Next has acted on it.
	Volumes     volumes.Known
	AcceptDisks bool
}

// Running reports whether an operation is running.
func (s State) Running() bool { return s.Record.ID != "" }

// Failed reports whether a failure is recorded.
func (s State) Failed() bool { return s.Failure != Failure{} }

// Interrupted reports whether an operation may have left the node broken: an upgrade has failed, or cleanup is pending.
func (s State) Interrupted() bool { return s.Failure.Kind == KindUpgrade || s.CleanupPending() }

// CleanupPending reports whether an ended operation still has to uncordon its Node or run its after-reboot hook, or is doing that now.
func (s State) CleanupPending() bool { return s.History.DeferredCleanup != nil || s.Record.Cleanup }

func (s State) afterRebootHookPending() bool {
	return s.Record.Hooks.Open() || s.History.DeferredCleanup != nil && s.History.DeferredCleanup.Hooks.Open()
}

func (s *State) fieldsByAnnotation() map[string]any {
	return map[string]any{
		controlplanev1.OperationAnnotation:        &s.Record,
		controlplanev1.OperationHistoryAnnotation: &s.History,
		controlplanev1.OperationFailedAnnotation:  &s.Failure,
		controlplanev1.VolumesAnnotation:          &s.Volumes,
	}
}

// StateOf reads the state of a Machine.
func StateOf(machine *clusterv1.Machine) (State, error) {
	var state State

	_, state.Abort = machine.Annotations[controlplanev1.AbortOperationAnnotation]
	_, state.AcceptDisks = machine.Annotations[controlplanev1.AcceptDisksAnnotation]

	for name, part := range state.fieldsByAnnotation() {
		if value, ok := machine.Annotations[name]; ok {
			if err := json.Unmarshal([]byte(value), part); err != nil {
				return State{}, fmt.Errorf("annotation %s of Machine %s is invalid; correct or remove it: %w", name, machine.Name, err)
			}
		}
	}

	return state, nil
}

// RemediationSuspended is the value that Ichor gives Cluster API's skip-remediation annotation, so that it never removes the user's own.
const RemediationSuspended = "ichor-node-operation"

// Store writes the state into a Machine's annotations. Remediation is suspended while an operation runs, until the node is back in service.
func (s State) Store(annotations map[string]string) error {
	for name, part := range s.fieldsByAnnotation() {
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

	if !s.Abort {
		delete(annotations, controlplanev1.AbortOperationAnnotation)
	}

	if !s.AcceptDisks {
		delete(annotations, controlplanev1.AcceptDisksAnnotation)
	}

	delete(annotations, controlplanev1.AfterRebootHookAnnotation)

	if s.afterRebootHookPending() {
		annotations[controlplanev1.AfterRebootHookAnnotation] = ""
	}

	suspend := s.Running() && !s.Record.Step.InService()

	switch value, set := annotations[clusterv1.MachineSkipRemediationAnnotation]; {
	case suspend && !set:
		annotations[clusterv1.MachineSkipRemediationAnnotation] = RemediationSuspended
	case !suspend && value == RemediationSuspended:
		delete(annotations, clusterv1.MachineSkipRemediationAnnotation)
	}

	return nil
}

// OperationID returns the ID of the lease entry for a Machine's next operation. It binds the entry to the work that passed the
// preconditions, and differs from the IDs of all earlier operations.
func OperationID(work Work, history History) string {
	if work.Urgent() {
		return "revert-" + Digest(work.Key, history.Last)
	}

	return strings.ToLower(string(work.Kind)) + "-" + Digest(work.Key, history.Last)
}

// Final reports whether the work must never be undone, because the config before it is the harmful one.
func (r *Record) Final() bool { return r.Work.TakesBack() || r.Trial != nil && r.Trial.Final }
