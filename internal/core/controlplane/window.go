// SPDX-License-Identifier: Apache-2.0

package controlplane

import (
	"github.com/siderolabs/gen/xslices"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// awaitsWindow reports whether a closed maintenance window delays replacements. It does not once a surge Machine
// exists.
func (p *planner) awaitsWindow() bool {
	return p.ControlPlane.ClosedWindow != "" && len(p.live) <= p.replicas()
}

func reportClosedWindow(p *planner) *Decision {
	outdated := xslices.Filter(p.live, func(m *Machine) bool { return TreatmentOf(&p.ControlPlane.Spec, m.Differences) == Replace })
	if len(outdated) == 0 || !p.initialized || !p.awaitsWindow() {
		return nil
	}

	return wait(controlplanev1.OutsideWindowReason, "Waiting to replace %s: %s", describeOutdated(outdated), p.ControlPlane.ClosedWindow)
}

// versionUntilWindow returns the newest Kubernetes version of the Machines while an upgrade waits for its window, and
// otherwise "". A Machine that scaling or remediation creates must not begin that upgrade. With OnDelete, the user's
// deletion is what begins it.
func (p *planner) versionUntilWindow() string {
	wanted, err := version.ParseKubernetes(p.ControlPlane.Spec.Version)
	if err != nil || !p.initialized || p.ControlPlane.ClosedWindow == "" || StrategyOf(&p.ControlPlane.Spec) == controlplanev1.OnDeleteRollout {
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
