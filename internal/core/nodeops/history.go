// SPDX-License-Identifier: Apache-2.0

package nodeops

import (
	"time"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// History is what later operations need to know about earlier ones.
type History struct {
	// LastOperation is the ID of the last operation that ended. Its lease entry can be released, and never starts another operation.
	LastOperation string `json:"last,omitempty"`

	// Verified holds, for each kind of work, the signature of the last change with which the node was healthy.
	Verified map[Kind]Signature `json:"verified,omitempty"`

	// Canary is the signature of the last change after which the canary pod passed on the node.
	Canary Signature `json:"canary,omitempty"`

	// AppliedConfig is the last config that Ichor sent to the node or returned it to. A node that runs it has not drifted.
	AppliedConfig ConfigHash `json:"applied,omitempty"`

	// LastUpgrade is the Work.Goal of the last successful Talos upgrade. If the node no longer runs that image, it was rolled back.
	LastUpgrade Goal `json:"upgraded,omitempty"`

	// HandledRebootRequest is the Work.Goal of the last requested reboot that was carried out.
	HandledRebootRequest Goal `json:"rebooted,omitempty"`

	// LastConfigReboot is the key of the last config work that rebooted the node.
	LastConfigReboot WorkKey `json:"booted,omitempty"`

	// Sync is pending until the cluster has the manifests of the node's config.
	Sync ManifestSync `json:"sync,omitzero"`

	// Rebuilds is pending from the drain for a maintenance until the storage systems have their own settings again.
	Rebuilds RebuildPause `json:"rebuilds,omitzero"`

	// DeferredCleanup is the cleanup that an operation could not do without the Kubernetes API. It runs once the API is back.
	DeferredCleanup *Record `json:"owed,omitempty"`

	// InstalledUpgrade is the upgrade that the next boot starts. A second install before that would delete the rollback image.
	InstalledUpgrade *InstalledUpgrade `json:"armed,omitempty"`

	// ReplacedImage is the image that the last install was to replace.
	ReplacedImage ReplacedImage `json:"replaced,omitzero"`

	// MustPullAfresh makes the next pull first remove the images of failed work, because Talos never pulls a tag that it has.
	MustPullAfresh bool `json:"repull,omitempty"`

	// Postponed is work that was undone before the reboot.
	Postponed *Postponed `json:"postponed,omitempty"`

	// Retries counts the attempts at one piece of work that ran into a timeout.
	Retries Retries `json:"retries,omitzero"`

	// Trial is the last config change that the node got.
	Trial Trial `json:"trial,omitzero"`

	// JoinToken is that of the last Work that has given the node a new one.
	JoinToken string `json:"joinToken,omitempty"`

	// ConfigChangedAt is when the last operation ended that may have closed a gate by changing the config.
	ConfigChangedAt time.Time `json:"changed,omitzero"`

	// Warning is what the last operation could not verify, and WarnedAt when that operation ended.
	Warning  string    `json:"warning,omitempty"`
	WarnedAt time.Time `json:"warned,omitzero"`

	// Awaited are the workloads that operations have left unavailable. Each leaves the list once it is available or gone.
	Awaited []Awaited `json:"awaited,omitempty"`

	// FailedIn is where the last operation was that has failed. No decision depends on it.
	FailedIn FailedIn `json:"failedIn,omitzero"`

	// Entries describe the last few operations, oldest first. The scheduler copies them to the Cluster's history.
	Entries []controlplanev1.HistoryEntry `json:"entries,omitempty"`
}

// FailedIn is the step in which the work towards a goal has failed, and the start of that operation.
type FailedIn struct {
	Goal    Goal      `json:"goal"`
	Step    Step      `json:"step"`
	Started time.Time `json:"started,omitzero"`
}

// Retries is the number of consecutive attempts at the work with a key.
type Retries struct {
	Key   WorkKey `json:"key"`
	Count int     `json:"count"`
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

// ReplacedImage is an image that an upgrade was to replace. A node that runs it again may have been started from the boot menu.
type ReplacedImage struct {
	System System `json:"system"`

	// BootID is the boot of the install, or the last one in which the default boot entry was read.
	BootID string `json:"bootID"`

	// NotDefault is true while the node runs the image, and the default entry is the other one. The next boot would start
	// that, and the next install would keep it and delete the running one.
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
	Key     WorkKey   `json:"key"`
	Until   time.Time `json:"until"`
	Message string    `json:"message"`

	// Urgent is true if the work was urgent. Other postponements do not delay urgent work.
	Urgent bool `json:"urgent,omitempty"`
}
