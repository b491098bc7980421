// SPDX-License-Identifier: Apache-2.0

package power

import (
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/admission"
)

// switchesOn holds the kinds of infrastructure machines whose provider starts a machine again that has shut itself down.
var switchesOn = map[string]string{
	// Source: baremetal-operator v0.15.0, manageHostPower.
	"Metal3Machine": "Metal3 switches a host on again while spec.online of its BareMetalHost is true",
	// Source: cluster-api-provider-vsphere v1.18.0, reconcilePowerState.
	"VSphereMachine": "the vSphere provider switches a virtual machine on again",
	// Source: Sidero v0.6.15, ServerReconciler.
	"MetalMachine": "Sidero Metal switches an allocated server on again",
	// Source: cluster-api-provider-kubevirt v0.11.2, IsTerminal.
	"KubevirtMachine": "KubeVirt restarts a virtual machine that has shut down, or its provider marks it as failed",
}

// StaysOn returns why a machine cannot be switched off through Talos, or the zero value. kind is that of its
// infrastructure machine, and platform is Talos' name for it, if known.
func StaysOn(kind, platform string) admission.Blocker {
	switch {
	case switchesOn[kind] != "":
		return admission.Blocked(controlplanev1.PowerOffUnsupportedReason, "the machine would not stay off: %s", switchesOn[kind])
	case platform == "container":
		return admission.Blocked(controlplanev1.PowerOffUnsupportedReason, "Talos cannot shut down in a container")
	default:
		return admission.Blocker{}
	}
}
