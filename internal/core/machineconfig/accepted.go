// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"slices"

	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
)

// Accepts reports whether the patch's annotations accept or allow a rule.
func (p *Patch) Accepts(rule rules.ID) bool {
	return slices.Contains(p.accepted, rule) || slices.Contains(p.policy.Allowed, rule)
}

// Accepts reports whether the user has accepted what a rule finds in an object.
func (c Config) Accepts(rule rules.ID, source Source) bool { return accepts(c.patches, rule, source) }

// AcceptingPatch returns the name of a patch that can accept a finding about an object. Without a patch, it is "".
func (c Config) AcceptingPatch(source Source) string {
	if patches := patchesThatMayAccept(c.patches, source); len(patches) > 0 {
		return patches[0].object.Name
	}

	return ""
}

func accepts(patches []*Patch, rule rules.ID, source Source) bool {
	return slices.ContainsFunc(patchesThatMayAccept(patches, source), func(patch *Patch) bool { return patch.Accepts(rule) })
}

// patchesThatMayAccept returns the patch that source names, or all patches if source is another kind of object.
func patchesThatMayAccept(patches []*Patch, source Source) []*Patch {
	if source.Kind != KindTalosConfigPatch {
		return patches
	}

	return xslices.Filter(patches, func(patch *Patch) bool { return patch.object.Name == source.Name })
}

// acceptedAsRunning reports whether an enforced finding is excused because a patch declares that nodes already run the
// faulty setting. That never excuses a duplicate hostname, or a node whose running config is known. A first install is
// excused only if the nodes have been read, and cause, the object with the setting, applies to no joined node.
func (r *render) acceptedAsRunning(found rules.Finding, cause ObjectKey) bool {
	switch {
	case !found.Enforced, found.Rule == rules.DuplicateHostname, r.in.Running != nil:
		return false
	case !accepts(r.patches, found.Rule, Source{Kind: cause.Kind, Name: cause.Name}):
		return false
	case r.in.FirstInstall:
		return r.in.InUse != nil && !r.appliesToJoinedNode(cause)
	default:
		return true
	}
}
