// SPDX-License-Identifier: Apache-2.0

package harness

import "testing"

// ForTest starts a management cluster that stops with the test. If the test fails, it prints the end of each
// component's log. A component that exits unexpectedly fails the test.
func ForTest(t testing.TB, options Options) *ManagementCluster {
	t.Helper()
	mc, err := StartManagementCluster(t.Context(), options)
	if err != nil {
		t.Fatalf("%v", err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			if err := mc.ShowLogs(t.Output()); err != nil {
				t.Errorf("show logs: %v", err)
			}
		}
		if err := mc.Stop(); err != nil {
			t.Errorf("stop management cluster: %v", err)
		}
	})
	return mc
}
