// SPDX-License-Identifier: Apache-2.0

package invariants

import (
	"maps"
	"regexp"
	"slices"
	"strings"
)

// bootstrapCall matches a Bootstrap call in a transcript and captures the node.
var bootstrapCall = regexp.MustCompile(`^(\S+): Bootstrap\b.* by \S+: \w+$`)

// checkBootstrap verifies that at most one Bootstrap call took effect. Repeated calls are allowed, because a node that
// goes down can lose one. All calls, even failed ones, must target the same node, because a call to another could
// create a second cluster.
func (w *Watch) checkBootstrap() {
	made := w.options.Bootstraps()
	called := map[string]bool{}

	for line := range strings.Lines(w.options.Transcript()) {
		if call := bootstrapCall.FindStringSubmatch(strings.TrimSpace(line)); call != nil {
			called[call[1]] = true
		}
	}

	w.mu.Lock()
	defer w.mu.Unlock()

	if made > 1 {
		w.fault(Bootstrap, "etcd was bootstrapped %d times", made)
	}

	if len(called) > 1 {
		w.fault(Bootstrap, "Bootstrap was called on several nodes: %s", strings.Join(slices.Sorted(maps.Keys(called)), ", "))
	}
}
