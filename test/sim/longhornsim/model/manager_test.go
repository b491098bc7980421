// SPDX-License-Identifier: Apache-2.0

package model_test

import (
	"fmt"
	"testing"

	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
)

func TestManagerPodsOfALargeClusterHaveDistinctNames(t *testing.T) {
	t.Parallel()

	nodeOf := map[string]string{}

	for i := range 10_000 {
		node := fmt.Sprint("node", i)
		pod := model.ManagerPodName(node)

		if other, taken := nodeOf[pod]; taken {
			t.Fatalf("%s and %s both have pod %s", other, node, pod)
		}

		nodeOf[pod] = node
	}
}
