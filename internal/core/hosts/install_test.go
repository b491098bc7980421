// SPDX-License-Identifier: Apache-2.0

package hosts_test

import (
	"testing"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/hosts"
)

// A host in maintenance mode gets a config only from current bootstrap data. Old data is discarded and missing data is
// awaited, and neither changes the host's record.
func TestBootstrapDataThatMayPredateAnEditIsNeverSent(t *testing.T) {
	for _, phase := range []infrastructurev1.HostPhase{infrastructurev1.HostClaimed, infrastructurev1.HostProvisioning} {
		for data, want := range map[hosts.Data]hosts.Call{hosts.DataOld: hosts.DiscardData, hosts.DataMissing: "", hosts.DataCurrent: hosts.ApplyConfig} {
			s := hostIn(phase)
			s.Node.Mode = hosts.Maintenance
			s.Install.Data = data

			if got := hosts.Next(s); got.Call != want || (want != hosts.ApplyConfig && got.Record != s.Record) {
				t.Errorf("phase %s with data %d: got call %q and record %+v, want call %q", phase, data, got.Call, got.Record, want)
			}
		}
	}
}
