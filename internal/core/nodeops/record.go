// SPDX-License-Identifier: Apache-2.0

package nodeops

import (
	"cmp"
	"time"

	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Record is the write-ahead record of a running operation.
type Record struct {
	// ID is the operation ID of the lease entry.
	ID   string `json:"id"`
	Work Work   `json:"work"`

	// Started is when the operation began. If an earlier release began it, that is zero until the next step.
	Started time.Time `json:"started,omitzero"`

	Step  Step      `json:"step"`
	Since time.Time `json:"since"`

	// Message reports what the step waits for. Stuck is true once that has exceeded its timeout.
	Message string `json:"message,omitempty"`
	Stuck   bool   `json:"stuck,omitempty"`

	// Timeout is how long the step may wait. It only informs the user, and is zero for a step that does not wait.
	Timeout time.Duration `json:"timeout,omitempty"`

	// Before is the node's state before the disruption.
	Before Before `json:"before"`

	// InstallUnconfirmed is true if the installer's result is unknown.
	InstallUnconfirmed bool `json:"unconfirmed,omitempty"`

	// EtcdWritten is true once etcd was seen to have written its data since the node booted the new Talos version.
	EtcdWritten bool `json:"etcdWritten,omitempty"`

	// EtcdServer is the version that the node's etcd has reported since then.
	EtcdServer string `json:"etcdServer,omitempty"`

	// FallbackDropped is true once Talos no longer falls back to the previous image, whose etcd may not read the data.
	FallbackDropped bool `json:"fallbackDropped,omitempty"`

	// FallbackKept is set if the last attempt to turn that fallback off has failed.
	FallbackKept FallbackKept `json:"fallbackKept,omitzero"`

	// Aborted is true if the user has aborted the operation. CleanupOnly is true if only its cleanup remains.
	Aborted     bool `json:"aborted,omitempty"`
	CleanupOnly bool `json:"cleanup,omitempty"`

	// IgnoredReboots counts the requests to reboot that had no effect.
	IgnoredReboots int `json:"lostCalls,omitempty"`

	// VIPHandovers counts the attempts to move a virtual IP.
	VIPHandovers int `json:"handovers,omitempty"`

	// RestartsForStaticPods counts how often the kubelet was restarted to make it run a static pod again that it had ended.
	RestartsForStaticPods int `json:"readmissions,omitempty"`

	// RestartsToRegister counts how often the kubelet was restarted before the drain, to make it register its deleted Node again.
	RestartsToRegister int `json:"registrations,omitempty"`

	// Cordoned is true if urgent work has replaced work that had cordoned the Node.
	Cordoned bool `json:"cordoned,omitempty"`

	// Trial is copied to History.Trial at the first step in which the node may run the work's config.
	Trial *Trial `json:"trial,omitempty"`

	// ProbeFailingSince is when a probe began to be the only problem in this step.
	ProbeFailingSince time.Time `json:"probeFailed,omitzero"`

	// Harm is the worst new problem that the node had while it tried a config.
	Harm Harm `json:"harm,omitzero"`

	// Healthy is set while the node works in this step.
	Healthy Healthy `json:"healthy,omitzero"`

	// Progress is how far Longhorn has come with copying volumes in this step.
	Progress Progress `json:"progress,omitzero"`

	// Verified is true once the node has proved healthy with the change.
	Verified bool `json:"verified,omitempty"`

	// PassedNodeChecks is true once the change has passed the node's own checks, which precede the canary and the Workloads.
	PassedNodeChecks bool         `json:"passed,omitempty"`
	Canary           CanaryRecord `json:"canary,omitzero"`
	Workloads        []Workload   `json:"workloads,omitempty"`

	// Manifests is set only if the work changes manifests.
	Manifests ManifestProgress `json:"manifests,omitzero"`

	// StorageBaseline is the state to which Longhorn must heal.
	StorageBaseline *longhorn.Baseline `json:"storage,omitempty"`

	// StorageNamespace is where Longhorn was found.
	StorageNamespace string `json:"storageNamespace,omitempty"`

	// Evicting is true if Longhorn may have been asked to evict the node's replicas.
	Evicting bool `json:"evicting,omitempty"`

	// Absence is set only for a maintenance.
	Absence Absence `json:"absence,omitzero"`

	// Hooks is set from before the first hook starts until the second has succeeded.
	Hooks HookRecord `json:"hooks,omitzero"`

	// Account is written by State.Accounted, and by no step.
	Account Account `json:"account,omitzero"`
}

// WaitsUntil returns the step's deadline, which Longhorn's progress extends. It is zero without one, or if stuck.
func (r *Record) WaitsUntil() time.Time {
	if r.Timeout <= 0 || r.Stuck {
		return time.Time{}
	}

	return cmp.Or(r.Progress.Time, r.Since).Add(r.Timeout).Truncate(time.Second)
}

// Cordons reports whether the Node must be uncordoned afterwards: the work drains it, or has replaced work that did.
func (r *Record) Cordons() bool { return r.Cordoned || (r.Work.Reboots() && !r.Work.Urgent()) }

// AwaitsReadiness reports whether the step waits for a node that the operation has drained and rebooted.
func (r *Record) AwaitsReadiness() bool {
	return r.Work.Reboots() && !r.Work.Urgent() && (r.Step == StepVerify || r.Step == StepRecover)
}

// NeverUndone reports whether the work must never be undone, because the config before it is the harmful one.
func (r *Record) NeverUndone() bool {
	return r.Work.TakesBack() || (r.Trial != nil && r.Trial.NeverUndone)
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

// Explains reports whether a failed probe is likely an effect of h: another probe failed first, and at least as badly.
func (h Harm) Explains(problem health.Check) bool {
	return h.Probe && problem.Probe && problem.Name != h.Check && problem.Severity <= h.Severity
}

// Healthy is a period in which a node has worked without a restart.
type Healthy struct {
	Since time.Time `json:"since"`

	// Runs identifies the processes that have been running.
	Runs string `json:"runs"`

	// Heartbeat is the kubelet's heartbeat at the start of the period.
	Heartbeat string `json:"heartbeat,omitempty"`

	// Starting is true until all checks pass. Until then, the components run, but are not yet reported as ready.
	Starting bool `json:"starting,omitempty"`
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

	// EtcdServer is the version of the node's etcd. It is set only for an upgrade.
	EtcdServer string `json:"etcdServer,omitempty"`

	// ConfigHash is the SHA-256 of the active config.
	ConfigHash ConfigHash `json:"configHash,omitempty"`

	// FailingChecks names the checks that did not pass.
	FailingChecks []string `json:"failing,omitempty"`

	// WorkloadsUnknown is true if the node's workloads could not be read.
	WorkloadsUnknown bool `json:"workloadsUnknown,omitempty"`

	// DirectAPI is true if the manager could reach the API servers at their nodes' addresses.
	DirectAPI bool `json:"directAPI,omitempty"`

	// Manifests describes the work's ExtraManifests.
	Manifests ManifestState `json:"manifests,omitzero"`
}
