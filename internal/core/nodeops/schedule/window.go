// SPDX-License-Identifier: Apache-2.0

package schedule

import (
	"errors"
	"time"

	"github.com/robfig/cron/v3"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// CheckWindows blocks unless there are no windows or one is open. A window opens by the wall clock of its time zone and lasts for
// elapsed time: a start time that daylight saving skips does not open it, and one that occurs twice opens it twice.
func CheckWindows(windows []controlplanev1.MaintenanceWindow, now time.Time) nodeops.Blocker {
	var (
		next time.Time
		name string
	)

	for _, window := range windows {
		schedule, cronErr := cron.ParseStandard(window.Cron)
		zone, zoneErr := time.LoadLocation(window.TimeZone)

		if err := errors.Join(cronErr, zoneErr); err != nil {
			return nodeops.Blocked(controlplanev1.OutsideWindowReason, "maintenance window %s is invalid: %v", window.Name, err)
		}

		// The window is open if it last opened less than its duration ago, so search from that time.
		switch opens := schedule.Next(now.In(zone).Add(-time.Duration(window.DurationMinutes) * time.Minute)); {
		case opens.IsZero(): // it never opens
		case !opens.After(now):
			return nodeops.Blocker{}
		case next.IsZero() || opens.Before(next):
			next = opens
			name = window.Name
		}
	}

	switch {
	case len(windows) == 0:
		return nodeops.Blocker{}
	case next.IsZero():
		return nodeops.Blocked(controlplanev1.OutsideWindowReason, "no maintenance window ever opens; correct the cron expression")
	default:
		return nodeops.Blocked(controlplanev1.OutsideWindowReason, "maintenance window %s opens at %s", name, next.Format(time.RFC3339))
	}
}
