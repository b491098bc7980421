// SPDX-License-Identifier: Apache-2.0

package hosts

import (
	"encoding/json"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
)

// Record is a host's claim and progress, saved in an annotation before each change. Its JSON names must not change.
type Record struct {
	Phase infrastructurev1.HostPhase `json:"phase"`
	Claim infrastructurev1.HostClaim `json:"claim,omitzero"`

	// Adopted is true if the host ran as a node before its claim. It never receives a config.
	Adopted bool `json:"adopted,omitempty"`

	// SystemUUID is the one that the host reported when it was last available. It outlives claims.
	SystemUUID string `json:"systemUUID,omitempty"`

	// InstallDisk is the Target's selector in the last config that was sent. It outlives claims, as the installation does.
	InstallDisk string `json:"installDisk,omitempty"`

	// NodeName is the name under which the host's kubelet registers.
	NodeName string `json:"nodeName,omitempty"`

	// Hostname is the static one in the config of the claim, if that has one.
	Hostname string `json:"hostname,omitempty"`

	// Schematic is the ID of the config's schematic, if the host had to wait for its registration.
	Schematic string `json:"schematic,omitempty"`

	// Container is true if Talos runs in a container, which cannot be reset.
	Container bool `json:"container,omitempty"`

	// Disks are those that the last config that was sent writes to.
	Disks Disks `json:"disks,omitzero"`

	// Attempts is set while the host is provisioning.
	Attempts Attempts `json:"attempts,omitzero"`

	// LastCall is when a config or a reset was last sent, and Released when the release began.
	LastCall time.Time `json:"lastCall,omitzero"`
	Released time.Time `json:"released,omitzero"`

	// Erasure is what the last reset that was sent has to erase.
	Erasure Erasure `json:"erasure,omitzero"`

	// Wiped is true once a releasing host has been seen in maintenance mode, with all of that erased.
	Wiped bool `json:"wiped,omitempty"`

	// Problem is why the host rejected the last call, or why it is retained.
	Problem string `json:"problem,omitempty"`
}

// RecordOf returns a host's record. A host without one is available.
func RecordOf(host *infrastructurev1.TalosHost) (Record, error) {
	encoded, found := host.Annotations[infrastructurev1.RecordAnnotation]
	if !found {
		return Record{Phase: infrastructurev1.HostAvailable}, nil
	}

	var record Record
	if err := json.Unmarshal([]byte(encoded), &record); err != nil || handlers[record.Phase] == nil {
		return Record{}, fmt.Errorf("annotation %s of TalosHost %s is invalid: remove it", infrastructurev1.RecordAnnotation, host.Name)
	}

	return record, nil
}

// Store writes the record into the host's annotations.
func (r Record) Store(host *infrastructurev1.TalosHost) error {
	encoded, err := json.Marshal(r)
	if err != nil {
		return fmt.Errorf("encode the record of TalosHost %s: %w", host.Name, err)
	}

	metav1.SetMetaDataAnnotation(&host.ObjectMeta, infrastructurev1.RecordAnnotation, string(encoded))

	return nil
}

// ClaimedBy returns the name of the TalosHostMachine that holds the host, or "" once the host is wiped or retained.
func (r Record) ClaimedBy() string {
	if r.Wiped || r.Phase == infrastructurev1.HostRetained {
		return ""
	}

	return r.Claim.HostMachineName
}

// MayBeNode reports whether the host may run its claim's config, and so is queried with its cluster's credentials.
func (r Record) MayBeNode() bool {
	return r.ClaimedBy() != "" && (r.Adopted || r.Phase != infrastructurev1.HostClaimed)
}
