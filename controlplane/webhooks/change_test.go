// SPDX-License-Identifier: Apache-2.0

package webhooks

import (
	"testing"

	. "github.com/onsi/gomega"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// The Machines run v1.35.4. Admission allows spec.version to be two minor versions ahead only with a stepwise upgrade
// path, which passes through the version in between. The path may be turned off once the target is only one minor
// version ahead.
func TestOnlyAnUpgradePathMayBeTwoMinorVersionsAhead(t *testing.T) {
	const stepwise = controlplanev1.StepwiseUpgradePath

	controlPlane := func(version string, mode controlplanev1.UpgradePathMode) *controlplanev1.TalosControlPlane {
		tcp := &controlplanev1.TalosControlPlane{}
		tcp.Spec.Version = version
		tcp.Spec.NodeOperations.UpgradePath.Mode = mode
		tcp.Status.Versions = []clusterv1.StatusVersion{{Version: "v1.35.4", Replicas: 3}}

		return tcp
	}

	for name, test := range map[string]struct {
		before, after *controlplanev1.TalosControlPlane
		errors        int
	}{
		"without the opt-in":          {controlPlane("v1.35.4", ""), controlPlane("v1.37.0", ""), 1},
		"opting in with the edit":     {controlPlane("v1.35.4", ""), controlPlane("v1.37.0", stepwise), 0},
		"opting out on the way":       {controlPlane("v1.37.0", stepwise), controlPlane("v1.37.0", ""), 1},
		"opting out for the last hop": {controlPlane("v1.36.3", stepwise), controlPlane("v1.36.3", ""), 0},
	} {
		t.Run(name, func(t *testing.T) {
			errs, _ := changeOfControlPlane(admission.Request{}, test.before, test.after)
			NewWithT(t).Expect(errs).To(HaveLen(test.errors), name)
		})
	}
}
