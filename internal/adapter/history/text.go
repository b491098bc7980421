// SPDX-License-Identifier: Apache-2.0

package history

import (
	"time"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// Durations formats how long an entry took, and how long its node was down. Each is empty if it does not apply.
func Durations(entry *controlplanev1.HistoryEntry) (took, down string) {
	if !entry.EndTime.IsZero() {
		took = entry.EndTime.Sub(entry.StartTime.Time).String()
	}

	if entry.DownSeconds > 0 {
		down = (time.Duration(entry.DownSeconds) * time.Second).String()
	}

	return took, down
}

// Details returns a labeled line for each text that an entry has, so that the CLI and the web view use the same words.
func Details(entry *controlplanev1.HistoryEntry) (lines []string) {
	for _, detail := range [][2]string{
		{"What", entry.Description},
		{"Cause", entry.Cause},
		{"Requested by", entry.RequestedBy},
		{"Blocked by", entry.BlockedBy},
		{"Result", entry.Message},
	} {
		if label, text := detail[0], detail[1]; text != "" {
			lines = append(lines, label+": "+text)
		}
	}

	return lines
}
