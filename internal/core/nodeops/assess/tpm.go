// SPDX-License-Identifier: Apache-2.0

package assess

import (
	"cmp"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// volumeThatStopsKubelet reports a volume with a TPM key that would not be ready after a.Work has booted a release whose
// kubelet waits for it. It then replaces that work with the requested reboot, if any, which may be all that is missing.
func (a *assessor) volumeThatStopsKubelet(reboot nodeops.Work) nodeops.Blocker {
	release := a.running
	if a.Work.Kind == nodeops.KindUpgrade {
		release, _ = version.ParseTalos(a.Target.Version) // the upgrade has checked it
	}

	if !a.Work.Reboots() || a.Work.Kind.OnRequest() || a.Work.GoesBack() || !release.Has(version.KubeletAwaitsTPM) {
		return nodeops.Blocker{}
	}

	problem := cmp.Or(a.uncreatableTPMVolume(), a.unreadyTPMVolume())
	if problem == "" {
		return nodeops.Blocker{}
	}

	a.Work = reboot
	if a.History.InstalledUpgrade.AwaitsReboot(a.Node.BootID) { // any reboot would start that release
		a.Work = nodeops.Work{}
	}

	return nodeops.Blocked(controlplanev1.VolumeFailedReason, "reboots wait, because Talos %s starts no kubelet until every volume with a TPM key is ready, and %s",
		release, problem)
}

// unreadyTPMVolume describes a volume that is not ready now, and that the work does not edit.
func (a *assessor) unreadyTPMVolume() string {
	for _, status := range a.Node.Volumes.Unready() {
		edited := a.Work.Kind == nodeops.KindConfig && a.changes.Concern(status.ID)

		if !edited && a.active.UsesTPM(status.ID, a.running) {
			return status.Problem() + ". Correct or remove the volume, or request a reboot if it only lacks one"
		}
	}

	return ""
}

// uncreatableTPMVolume describes a volume that the work adds or edits, and that Talos could not create.
func (a *assessor) uncreatableTPMVolume() string {
	next, err := a.Parser.Parse(a.Config)
	if a.Work.Kind != nodeops.KindConfig || err != nil {
		return ""
	}

	// An image with Secure Boot can seal a key even if the firmware does not enforce it.
	settings, _ := machineconfig.TalosFor(a.Input.ClusterConfig, a.Input.Machine.Labels) // the upgrade reports invalid settings
	canSeal := a.Node.SecureBoot || settings.Installer.SecureBoot == bootstrapv1.Enabled

	for _, id := range a.Work.Volumes {
		if !canSeal && !a.Node.Volumes.Of(id).Exists() && next.UsesTPM(id, a.running) {
			return "volume " + id + " needs an image with Secure Boot. Use another kind of key"
		}
	}

	for _, placement := range a.placements(a.Config) {
		if placement.Fails && next.UsesTPM(placement.Volume, a.running) {
			return "volume " + placement.String() + ". Correct it, or exclude the Machine from it"
		}
	}

	return ""
}
