// SPDX-License-Identifier: Apache-2.0

package adopt

import (
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
)

// exemptErrors annotates the patches that cause config errors, so that the violated rules let them pass. One error can
// hide others, so it repeats until no annotation is added. It returns the configs that the nodes then get.
func (p *verifier) exemptErrors() []renderedMember {
	for {
		before := p.exemptions
		renderer := p.renderer()

		for _, patch := range renderer.AllPatches()[p.model.Namespace] {
			for _, fault := range machineconfig.Errors(patch.Check()) {
				p.exempt(patch.Object().Name, annotationFor(fault.Rule), fault.Rule)
			}
		}

		rendered := p.renderMembers(renderer)

		for _, each := range rendered {
			for _, fault := range machineconfig.Errors(each.err) {
				p.exempt(each.member.patchFor(fault.Source), annotationFor(fault.Rule), fault.Rule)
			}
		}

		if p.exemptions == before {
			return rendered
		}
	}
}

// annotationFor returns the annotation that exempts a rule. With accept, an outage rule still checks later changes.
func annotationFor(rule rules.ID) string {
	if rule.Severity() == rules.SeverityOutage {
		return bootstrapv1.AcceptAnnotation
	}

	return bootstrapv1.AllowAnnotation
}

// exemptWarnings adds the rule of each finding to its patch's accept annotation, and reports whether any was new.
func (p *verifier) exemptWarnings(findings []*analysis.Finding) bool {
	before := p.exemptions

	for _, finding := range findings {
		p.exempt(finding.Patch, bootstrapv1.AcceptAnnotation, finding.Rule)
	}

	return p.exemptions > before
}

// patchFor names the patch to annotate for a finding: its source, or else the node's most specific patch, or "".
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

// exempt adds a rule to a patch's annotation, in the model and the loaded manifests, and counts it if it is new.
func (p *verifier) exempt(name, annotation string, rule rules.ID) {
	if rule.Severity() == rules.SeverityProtected || rule == rules.PlaintextSecret {
		return
	}

	inModel := xslices.FlatMap(p.model.Members, func(m *Member) []*bootstrapv1.TalosConfigPatch { return m.patches })
	for _, patch := range slices.Concat(p.set.TalosConfigPatches, inModel) {
		if patch.Name == name && annotate(patch, annotation, rule) {
			p.exemptions++
		}
	}
}

// annotate adds a rule to an annotation, and reports whether it was missing.
func annotate(patch *bootstrapv1.TalosConfigPatch, annotation string, rule rules.ID) bool {
	listed := strings.FieldsFunc(patch.Annotations[annotation], func(r rune) bool { return r == ',' })
	if slices.Contains(listed, string(rule)) {
		return false
	}

	listed = slices.Sorted(slices.Values(append(listed, string(rule))))
	metav1.SetMetaDataAnnotation(&patch.ObjectMeta, annotation, strings.Join(listed, ","))

	return true
}
