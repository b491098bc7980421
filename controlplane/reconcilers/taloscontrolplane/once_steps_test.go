// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"fmt"
	"testing"

	"github.com/go-logr/logr"
	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/maesh-dev/ichor/test/framework/tier"
)

// Each run kills the manager once, before or after one API request, with no other faults. The next manager must still bring the control
// plane up. Some requests are skipped unless -lives is set.
func TestEtcdIsBootstrappedOnceWhenKilledAtAnyStep(t *testing.T) {
	tier.OnlyLong(t)

	ctrl.SetLogger(logr.Discard())

	made := newLifeSecrets(t)

	stride := defaultStride
	if *lives > 0 {
		stride = 1
	}

	for step, last := 1, false; !last; step += stride {
		for _, after := range []bool{false, true} {
			t.Run(fmt.Sprintf("step %d, done %t", step, after), func(t *testing.T) {
				l := newLife(t, 1, made, 1)
				defer l.end()

				l.storm, l.killAt, l.killAfter = false, step, after
				l.finish(1, false)

				// If killAt is still set, the control plane came up in fewer API requests than step, so no later step needs testing.
				last = l.killAt > 0
			})
		}
	}
}
