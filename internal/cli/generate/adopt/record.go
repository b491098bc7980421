// SPDX-License-Identifier: Apache-2.0

package adopt

import (
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
)

// recordAllowedRules allows the rules that the nodes' configs break, each on the patch that causes the finding. An error can hide
// others, so it repeats until nothing is added.
func (p *verifier) recordAllowedRules() {
	for added := true; added; {
		added = false
		renderer := p.renderer()

		for _, patch := range renderer.AllPatches()[p.model.Namespace] {
			for _, fault := range machineconfig.Errors(patch.Check()) {
				added = p.allow(patch.Object().Name, fault.Rule) || added
			}

			if len(patch.UnfilledVariables()) > 0 {
				p.allow(patch.Object().Name, rules.UnfilledVariable)
			}
		}

		for _, m := range p.model.Members {
			rendered, err := renderer.Render(p.machines[m.Name], false)

			for _, fault := range machineconfig.Errors(err) {
				added = p.allow(m.patchFor(fault.Source), fault.Rule) || added
			}

			// The other severities also guard later changes and new machines, which an allowed rule would not.
			for _, each := range rendered.Warned {
				if each.Rule.Severity() == rules.SeverityWarning {
					p.allow(m.patchFor(each.Source), each.Rule)
				}
			}
		}
	}
}

// patchFor returns the patch that allows a finding: its source, or else the narrowest patch of the node. It is empty if there is none.
func (m *Member) patchFor(source machineconfig.Source) string {
	switch {
	case source.Kind == machineconfig.KindTalosConfigPatch:
		return source.Name
	case len(m.patches) > 0:
		return m.patches[len(m.patches)-1].Name
	default:
		return ""
	}
}

// allow adds a rule to a patch, both in the model and in the loaded manifests. It reports whether that changed anything.
func (p *verifier) allow(name string, rule rules.ID) (added bool) {
	if rule.Severity() == rules.SeverityProtected || rule == rules.PlaintextSecret {
		return false
	}

	inModel := xslices.FlatMap(p.model.Members, func(m *Member) []*bootstrapv1.TalosConfigPatch { return m.patches })
	for _, patch := range slices.Concat(p.set.TalosConfigPatches, inModel) {
		added = patch.Name == name && allow(patch, rule) || added
	}

	return added
}

// allow adds a rule to the annotation of a patch, and reports whether it was missing.
func allow(patch *bootstrapv1.TalosConfigPatch, rule rules.ID) bool {
	allowed := strings.FieldsFunc(patch.Annotations[bootstrapv1.AllowAnnotation], func(r rune) bool { return r == ',' })
	if slices.Contains(allowed, string(rule)) {
		return false
	}

	allowed = append(allowed, string(rule))
	slices.Sort(allowed)
	metav1.SetMetaDataAnnotation(&patch.ObjectMeta, bootstrapv1.AllowAnnotation, strings.Join(allowed, ","))

	return true
}
