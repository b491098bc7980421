// SPDX-License-Identifier: Apache-2.0

package version

import (
	"fmt"
	"testing"

	"github.com/maesh-dev/ichor/test/framework/check"
)

func TestBackportedFieldNeedsTheTalosPatchReleaseThatAddedIt(t *testing.T) {
	t.Parallel()

	for talos, want := range map[string]string{"v1.12.8": "needs Talos v1.12.9", "v1.12.9": "<nil>", "v1.13.3": "needs Talos v1.13.4", "v1.13.4": "<nil>"} {
		check.Contains(t, fmt.Sprint(CheckDocument(mustTalos(talos), "OOMConfig", "/strictCgroupClassOrdering")), want)
	}

	for talos, want := range map[string]bool{"v1.13.5": false, "v1.13.6": true} {
		if err := CheckDocument(mustTalos(talos), "v1alpha1", "/machine/kubelet/extraArgs/v/1"); (err == nil) != want {
			t.Errorf("list of arguments on %s: got %v", talos, err)
		}
	}
}
