// SPDX-License-Identifier: Apache-2.0

package controlplane

import (
	"strings"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// holdPrefix marks a value of EtcdRestoreAnnotation that holds the control plane.
const holdPrefix = "hold:"

// RestoreHold returns the value of EtcdRestoreAnnotation while the etcd restore command deletes the Machines. Once they are gone, the
// value is the checksum alone.
func RestoreHold(checksum string) string { return holdPrefix + checksum }

// IsRestoreHold reports whether a value of EtcdRestoreAnnotation holds the control plane.
func IsRestoreHold(value string) bool { return strings.HasPrefix(value, holdPrefix) }

// restoreHold takes no action, so the annotation alone never destroys anything. The command deletes Machines only while the reason is
// WaitingForRestore, which shows that their replacement can be created.
func (p *planner) restoreHold() *Decision {
	if !p.ControlPlane.HeldForRestore {
		return nil
	}

	if d := p.pass(first, nil); d != nil {
		return d
	}

	return wait(controlplanev1.PlanWaitingForRestoreReason,
		"Waiting for clusterctl ichor etcd restore to delete the control-plane Machines. If it was interrupted, run it again. "+
			"To cancel the restore, remove annotation %s from TalosControlPlane %s",
		controlplanev1.EtcdRestoreAnnotation, p.ControlPlane.Name)
}
