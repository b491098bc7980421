// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"testing"

	"github.com/maesh-dev/ichor/test/framework/check"
)

// lastError extracts the error from the end of a component's log (the key), whatever its format. It drops timestamps
// and process IDs, so that a condition that quotes it does not change with every restart.
func TestQuotedLogErrorHasNoTimesOrProcessIDs(t *testing.T) {
	for log, want := range map[string]string{
		`2026-01-02T03:04:05.6Z stderr F I0102 03:04:05.000001       1 options.go:249] external host was not specified
2026-01-02T03:04:05.7Z stderr F E0102 03:04:05.000002       1 run.go:72] "command failed" err="stat \"/var/x\": no such file"
2026-01-02T03:04:05.8Z stderr F I0102 03:04:05.000003       1 server.go:10] shutting down`: `stat "/var/x": no such file`,
		`{"ts":1767323045.1,"caller":"app/server.go:1","msg":"command failed","err":"unknown policy"}`: "unknown policy",
		"Error: unknown flag: --x\nUsage:\n": "unknown flag: --x",
		"2026-01-02T03:04:05.6Z stderr F \n": "",
		"killed\n\n":                         "killed",

		logOfEvent(`Error running Containerd(kubelet), going to restart forever: task "kubelet" failed: exit code 1 ` +
			`(last log "E0102 03:04:05.983120 264 run.go:72] \"command failed\" err=\"unknown flag: --max-podz\"")`): "unknown flag: --max-podz",
		logOfEvent("Failed to run pre stage: no such image"): "Failed to run pre stage: no such image",
	} {
		t.Run(log, func(t *testing.T) {
			check.Equal(t, want, lastError(log))
		})
	}
}
