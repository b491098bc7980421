// SPDX-License-Identifier: Apache-2.0

package hosts_test

import (
	"testing"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/test/framework/check"
)

func TestAdoptedHostIsNotModifiedUnlessReleasedWithTheResetPolicy(t *testing.T) {
	member := func(s *hosts.Snapshot) { s.Node.Mode = hosts.Member }

	for name, test := range map[string]struct {
		from    infrastructurev1.HostPhase
		changes []change
		want    string
	}{
		"a node of the cluster": {infrastructurev1.HostClaimed, []change{member}, "Provisioned  Provisioned"},
		"in maintenance mode":   {infrastructurev1.HostClaimed, []change{maintenance}, "Claimed  ConfigLost"},
		"another CA or role":    {infrastructurev1.HostClaimed, []change{foreign}, "Claimed  IdentityMismatch"},
		"other hardware":        {infrastructurev1.HostClaimed, []change{member, swapped}, "Claimed  IdentityMismatch"},
		"unreachable":           {infrastructurev1.HostClaimed, []change{unreachable}, "Claimed  Unreachable"},
		"released":              {infrastructurev1.HostProvisioned, []change{drained}, "Retained  Retained"},
		"released with a reset": {infrastructurev1.HostProvisioned, []change{drained, policy(infrastructurev1.ReleaseReset)}, "Releasing Reset Releasing"},
	} {
		s := in(test.from)
		s.Record.Adopted = true

		for _, each := range test.changes {
			each(&s)
		}

		d := hosts.Next(s)
		check.EqualIn(t, name, test.want, string(d.Record.Phase)+" "+string(d.Call)+" "+d.Reason)
	}
}
