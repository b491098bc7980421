// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"errors"
	"maps"
	"slices"

	"go.yaml.in/yaml/v4"

	"github.com/maesh-dev/ichor/internal/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/machineconfig/rules"
)

// maxInline is the size in bytes above which a file or manifest of a running config would bury the other settings of its patch.
const maxInline = 2 << 10

var errSuspect = errors.New("appears to be a credential, and cannot move to a Secret: to write it to the manifests as it is, pass --allow " +
	string(rules.PossibleSecret))

// findSuspects marks what may be a credential, so that it moves to the Secret.
func (w *walker) findSuspects() {
	w.suspects = map[string]bool{}

	for _, pointer := range rules.Suspects(w.s.document) {
		if w.plain[pointer] == nil {
			w.named[pointer], w.suspects[pointer] = true, true
		}
	}
}

// reportSuspects keeps the suspects in fields without references out of Git.
func (w *walker) reportSuspects() {
	if slices.Contains(w.s.policy.Allowed, rules.PossibleSecret) {
		return
	}

	for _, pointer := range slices.Sorted(maps.Keys(w.suspects)) {
		w.s.fault(pointer, w.s.at(pointer).Line, errSuspect.Error())
	}
}

func (w *walker) isLarge(node *yaml.Node) bool {
	return w.secret.running && len(node.Value) > maxInline
}

// isPublic reports whether a value of a running config has no sign of a credential.
func (w *walker) isPublic(pointer string) bool {
	credentials := slices.AppendSeq(slices.Collect(maps.Keys(w.plain)), maps.Keys(w.named))

	return w.secret.running && !slices.ContainsFunc(credentials, func(each string) bool { return merge.Within(each, pointer) })
}
