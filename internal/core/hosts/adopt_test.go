// SPDX-License-Identifier: Apache-2.0

package hosts_test

import (
	"testing"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/hosts"
)

func TestAdoptedHostIsNotModifiedUnlessReleasedWithTheResetPolicy(t *testing.T) {
	member := func(s *hosts.Snapshot) { s.Node.Mode = hosts.Member }
	adopted := func(s *hosts.Snapshot) { s.Record.Adopted = true }

	checkNextStep(t, infrastructurev1.HostClaimed, stepCases{
		"a node of the cluster": {given{adopted, member}, step{enters: infrastructurev1.HostProvisioned, reason: infrastructurev1.ProvisionedReason}},
		"in maintenance mode":   {given{adopted, maintenance}, step{reason: infrastructurev1.ConfigLostReason}},
		"another CA or role":    {given{adopted, otherCA}, step{reason: infrastructurev1.IdentityMismatchReason}},
		"other hardware":        {given{adopted, member, otherHardware}, step{reason: infrastructurev1.IdentityMismatchReason}},
		"unreachable":           {given{adopted, unreachable}, step{reason: infrastructurev1.UnreachableReason}},
	})
	checkNextStep(t, infrastructurev1.HostProvisioned, stepCases{
		"released":              {given{adopted, drained}, step{enters: infrastructurev1.HostRetained, reason: infrastructurev1.RetainedReason}},
		"released with a reset": {given{adopted, drained, policy(infrastructurev1.ReleaseReset)}, step{enters: infrastructurev1.HostReleasing, call: hosts.Reset, reason: infrastructurev1.ReleasingReason}},
	})
}
