// SPDX-License-Identifier: Apache-2.0

package nodeops

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// Names of the canary's checks, with causes before their symptoms. They are stored in annotations: never rename one.
const (
	CanaryPlacement = "placement"
	CanaryStart     = "start"
	CanaryService   = "service"
	CanaryDNS       = "dns"
	CanaryUpstream  = "upstream"
	CanaryPeer      = "peer"
	CanaryLog       = "log"
	CanaryVolume    = "volume"
	CanaryRelease   = "release"
)

// IsCanaryCheck reports whether a check is one that the canary pod makes around a config change.
func IsCanaryCheck(name string) bool {
	return slices.Contains([]string{CanaryPlacement, CanaryStart, CanaryService, CanaryDNS, CanaryUpstream, CanaryPeer, CanaryLog}, name)
}

// CanarySettings are spec.nodeOperations.canaryPod with its defaults. The zero value is a disabled canary.
type CanarySettings struct {
	Image, Namespace, StorageClass string
	Timeout                        time.Duration
}

// CanarySettingsOf applies the defaults.
func CanarySettingsOf(spec controlplanev1.CanaryPodSpec) CanarySettings {
	if spec.Mode == controlplanev1.CanaryPodDisabled {
		return CanarySettings{}
	}

	return CanarySettings{
		Image: cmp.Or(spec.Image, defaultCanaryImage), Namespace: cmp.Or(spec.Namespace, metav1.NamespaceSystem), StorageClass: spec.StorageClassName,
		Timeout: time.Duration(cmp.Or(spec.TimeoutSeconds, defaultCanaryTimeoutSeconds)) * time.Second,
	}
}

// Proof is a map key: some node of the pool is healthy with the change. The control plane is a pool of its own.
type Proof struct {
	ControlPlane bool
	Pool         string
	Signature    Signature
}

// ProofOf returns the map key under which it is recorded that a node of this pool has been healthy with a change.
func ProofOf(controlPlane bool, settings *Settings, signature Signature) Proof {
	if controlPlane {
		return Proof{ControlPlane: true, Signature: signature}
	}

	return Proof{Pool: settings.Pool, Signature: signature}
}

// CanaryRecord is the canary's part of a Record. The zero value means that no further run follows.
type CanaryRecord struct {
	// Started is when the operation started. It keeps the names of the runs apart from those of earlier operations.
	Started time.Time `json:"started"`

	// Runs counts the runs that have ended, including the one before the change.
	Runs int `json:"runs,omitempty"`

	// PassedBefore names the checks that passed before the change. StorageClass is set if the volume is among them.
	PassedBefore []string `json:"worked,omitempty"`
	StorageClass string   `json:"storageClass,omitempty"`

	// Hold is the start of the healthy period in which the first run after the change began. A run from an earlier
	// period has another name, and so never counts.
	Hold time.Time `json:"hold,omitzero"`

	// Result is set from the end of a run until its objects are gone.
	Result []CanaryCheck `json:"result,omitempty"`

	// Cause is the problem that the first failed run after the change has found, and FailedCheck names the check that failed.
	Cause       string `json:"cause,omitempty"`
	FailedCheck string `json:"lost,omitempty"`
}

// Wanted reports whether the operation is to run the canary pod again.
func (c *CanaryRecord) Wanted() bool { return !c.Started.IsZero() }

// NeedsBaseline reports whether the run before the change is still to end.
func (c *CanaryRecord) NeedsBaseline() bool { return c.Wanted() && c.Runs == 0 }

// CanaryName returns the prefix of the Jobs of the canary pod's current run. It differs for every run and operation.
func (r *Record) CanaryName(machine string) string {
	started := cmp.Or(r.Canary.Hold, r.Canary.Started)

	return "ichor-canary-" + Digest(machine, r.ID, strconv.FormatInt(started.UnixMilli(), 10), strconv.Itoa(r.Canary.Runs))
}

// CanaryCheck is the result of one check. There is no CanaryCheck for a check that was not attempted.
type CanaryCheck struct {
	Name string `json:"name"`

	// Problem is empty if the check has passed.
	Problem string `json:"problem,omitempty"`
}

// Canary is the observed state of the current run.
type Canary struct {
	// Obstacle is why the run cannot start, or cannot be read. The other fields are then empty.
	Obstacle string

	// Exists is true if any Job of the run exists. AwaitsPeerPod is true until the canary pod knows its peer's address.
	Exists, AwaitsPeerPod bool

	// Done is true once waiting would not change the Checks.
	Done   bool
	Checks []CanaryCheck

	// StorageClass is the class of the run's volume. VolumeProblem is why that volume still exists, once the Jobs are gone.
	StorageClass, VolumeProblem string

	// PassedElsewhere is true if the canary has passed on another control-plane node with the same change.
	PassedElsewhere bool

	// Untested names the components whose leader runs on an unchanged node, once no node is still to get the change.
	Untested []string
}
