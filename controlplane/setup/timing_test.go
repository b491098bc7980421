// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"testing"

	"github.com/spf13/pflag"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// By default only some config changes are watched for harm after they are applied. Setting --operation-watch-period
// turns on WatchAll, which watches all of them; another timing flag must not.
func TestExplicitWatchPeriodAppliesToEveryChange(t *testing.T) {
	for flag, want := range map[string]bool{"--operation-retry-delay=5m": false, "--operation-watch-period=5m": true} {
		t.Run(flag, func(t *testing.T) {
			timing := nodeops.DefaultTiming()
			set := &pflag.FlagSet{}
			addTimingFlags(set, &timing)

			check.NoError(t, set.Parse([]string{flag}))
			check.EqualIn(t, flag, want, timing.WatchAll)
		})
	}
}
