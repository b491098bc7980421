// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"testing"
	"time"

	play "github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/stage"
	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/sim/infrastructure/machines"
)

// waitTimeout is the timeout for every expected event.
const waitTimeout = 4 * time.Minute

// suite is the environment shared by all scenarios.
var suite *play.Suite

func TestMain(m *testing.M) {
	tier.PreferVirtual()
	play.Main(m, &suite, stage.Options{
		CAPIFeatureGates: map[string]bool{"MachineTaintPropagation": true, "ClusterTopology": true},
		Machines:         machines.Options{NodeMonitorGrace: 25 * time.Second},
	})
}
