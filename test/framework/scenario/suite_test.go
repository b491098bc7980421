// SPDX-License-Identifier: Apache-2.0

package scenario_test

import (
	"testing"

	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/stage"
)

// suite is the environment shared by this package's scenarios.
var suite *scenario.Suite

func TestMain(m *testing.M) { scenario.Main(m, &suite, stage.Options{}) }
