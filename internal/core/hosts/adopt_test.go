// SPDX-License-Identifier: Apache-2.0

package hosts_test

import (
	"testing"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/hosts"
)

// An adopted host already runs a node, so Ichor sends it no config, and resets it only if the release policy explicitly
// says Reset. Each case edits a host in the given phase. A step without a call expects no Talos call.
func TestAdoptedHostIsNotModifiedUnlessReleasedWithTheResetPolicy(t *testing.T) {
	nodeOfThisCluster := func(s *hosts.Snapshot) { s.Node.Mode = hosts.Member }
	adopted := func(s *hosts.Snapshot) { s.Record.Adopted = true }
	notRendered := func(s *hosts.Snapshot) { s.Claimant.HasBootstrapData = false }

	checkNextStep(t, infrastructurev1.HostClaimed, stepCases{
		"a node of the cluster": {given{adopted, nodeOfThisCluster}, step{enters: infrastructurev1.HostProvisioned, reason: infrastructurev1.ProvisionedReason}},
		"no bootstrap data yet": {given{adopted, nodeOfThisCluster, notRendered}, step{reason: infrastructurev1.WaitingForBootstrapDataReason}},
		"in maintenance mode":   {given{adopted, inMaintenanceMode}, step{reason: infrastructurev1.ConfigLostReason}},
		"another CA or role":    {given{adopted, nodeOfAnotherCA}, step{reason: infrastructurev1.IdentityMismatchReason}},
		"other hardware":        {given{adopted, nodeOfThisCluster, otherHardware}, step{reason: infrastructurev1.IdentityMismatchReason}},
		"unreachable":           {given{adopted, unreachable}, step{reason: infrastructurev1.UnreachableReason}},
	})
	checkNextStep(t, infrastructurev1.HostProvisioned, stepCases{
		"released":              {given{adopted, deletedAndDrained}, step{enters: infrastructurev1.HostRetained, reason: infrastructurev1.RetainedReason}},
		"released with a reset": {given{adopted, deletedAndDrained, releasePolicy(infrastructurev1.ReleaseReset)}, step{enters: infrastructurev1.HostReleasing, call: hosts.Reset, reason: infrastructurev1.ReleasingReason}},
	})
}
