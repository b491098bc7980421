// SPDX-License-Identifier: Apache-2.0

package controlplane

import (
	"slices"

	"github.com/siderolabs/gen/xslices"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/admission"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// window, removedAPIs and snapshot are what holds a rollout.
func (p *planner) window() admission.Blocker {
	return holdOf(controlplanev1.OutsideWindowReason, p.ControlPlane.ClosedWindow)
}

func (p *planner) removedAPIs() admission.Blocker {
	if p.ControlPlane.RemovedAPIs == "" || len(p.live) > p.replicas() { // a surplus Machine needs no replacement
		return admission.Blocker{}
	}

	return holdOf(controlplanev1.PlanWaitingForTemplateReason, "Cannot create a Machine: "+p.ControlPlane.RemovedAPIs)
}

func (p *planner) snapshot() admission.Blocker {
	return holdOf(controlplanev1.PlanSnapshotBeforeRolloutReason, p.ControlPlane.SnapshotDue)
}

func holdOf(reason, message string) admission.Blocker {
	if message == "" {
		return admission.Blocker{}
	}

	return admission.Blocker{Reason: reason, Message: message}
}

// upgradeHeld reports whether a Kubernetes upgrade must not begin now. With OnDelete, the user's deletion begins it, and
// only removed APIs hold it.
func (p *planner) upgradeHeld() bool {
	plane := &p.ControlPlane
	awaitsSnapshot := plane.SnapshotDue != "" && !plane.SnapshotExpired
	onDelete := StrategyOf(&plane.Spec) == controlplanev1.OnDeleteRollout

	return plane.RemovedAPIs != "" || (!onDelete && (plane.ClosedWindow != "" || awaitsSnapshot))
}

// awaitsWindow reports whether a closed maintenance window or an earlier stage delays replacements. Neither does once a
// surge Machine exists.
func (p *planner) awaitsWindow() bool {
	return len(p.live) <= p.replicas() && p.admit(&admission.Cluster{}, admission.Request{Window: p.replacementWindow()}) != nil
}

func (p *planner) replacementWindow() admission.Blocker {
	hasOldTemplate := func(m *Machine) bool {
		return slices.ContainsFunc(m.Differences, func(d Difference) bool { return d.Field == infrastructureRef })
	}

	if p.ControlPlane.HeldImages.Blocks() && slices.ContainsFunc(p.live, hasOldTemplate) {
		return p.ControlPlane.HeldImages
	}

	return p.window()
}

func reportClosedWindow(p *planner) *Decision {
	outdated := xslices.Filter(p.live, func(m *Machine) bool { return TreatmentOf(&p.ControlPlane.Spec, m.Differences) == Replace })
	if len(outdated) == 0 || !p.initialized || !p.awaitsWindow() {
		return nil
	}

	hold := p.replacementWindow()

	return wait(hold.Reason, "Waiting to replace %s: %s", describeOutdated(outdated), hold.Message)
}

// versionWhileHeld returns the newest Kubernetes version of the Machines while an upgrade is held, and otherwise "". A
// Machine that scaling or remediation creates must not begin that upgrade.
func (p *planner) versionWhileHeld() string {
	wanted, err := version.ParseKubernetes(p.ControlPlane.Spec.Version)
	if err != nil || !p.initialized || !p.upgradeHeld() {
		return ""
	}

	var (
		newest     version.Kubernetes
		newestText string
	)

	for _, m := range p.ours {
		if current, err := version.ParseKubernetes(m.Version); err == nil && (newestText == "" || current.Compare(newest) > 0) {
			newest = current
			newestText = m.Version
		}
	}

	if newestText == "" || newest.Compare(wanted) >= 0 {
		return ""
	}

	return newestText
}
