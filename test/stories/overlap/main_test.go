// SPDX-License-Identifier: Apache-2.0

package overlap_test

import (
	"testing"

	"github.com/maesh-dev/ichor/test/framework/bubble"
)

func TestMain(m *testing.M) { bubble.Main(m) }
