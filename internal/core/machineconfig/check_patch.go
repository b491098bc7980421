// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"errors"
	"fmt"
	"slices"

	"github.com/siderolabs/talos/pkg/machinery/config/config"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// Check returns an Error for each problem that the patch would cause on any machine, including those of Err. Referenced
// objects need not exist. It skips Talos' validation, which rejects sparse documents that are complete once merged.
func (p *Patch) Check() error {
	_, err := p.Review()

	return err
}

// Review is Check with warnings about what is allowed but probably unintended. They name the object, document and
// field, and contain no secrets.
func (p *Patch) Review() (warnings []string, err error) {
	read, filled := p.withPlaceholders()
	warnings = slices.Concat(read.warnings, read.removedEtcdFlags(), read.UnfilledVariables())
	budget := rules.ExpressionBudget

	var errs []error

	for _, each := range Errors(read.err) {
		if !filled.has(each) && !p.sampled(each) {
			errs = append(errs, each)
		}
	}

	report := func(found rules.Finding, each *Error) {
		switch {
		case filled.has(each), p.sampled(each): // The finding is about a placeholder, not the real value.
		case p.policy.Blocks(found):
			errs = append(errs, each)
		default:
			warnings = append(warnings, each.Error())
		}
	}

	read.visit(func(document config.Document) []rules.Finding { return rules.CheckDocument(document, &budget) }, report)

	if p.object.Spec.Role == bootstrapv1.MachineRoleWorker {
		read.visit(rules.CheckForWorkers, report)
	} else if p.selectsEveryRole() {
		read.visit(rules.CheckForWorkers, func(found rules.Finding, each *Error) {
			if p.policy.Blocks(found) {
				each.Err = fmt.Errorf("the patch selects workers too, which then get no config: %w", each.Err)
			}

			warnings = append(warnings, each.Error())
		})
	}

	return warnings, errors.Join(errs...)
}

// CheckForTalos returns the errors that a new or changed patch causes in a cluster that runs the given Talos version.
// Render reports the same problems as warnings unless Input.Strict is set.
func (p *Patch) CheckForTalos(talos version.Talos) error {
	if p.object.Spec.Role != bootstrapv1.MachineRoleWorker && !p.selectsEveryRole() {
		return nil
	}

	var errs []error

	read, _ := p.withPlaceholders()
	policy := rules.Policy{Allowed: p.policy.Allowed, Strict: true}

	read.visit(func(document config.Document) []rules.Finding { return rules.CheckWorkerTaints(document, talos) }, func(found rules.Finding, each *Error) {
		if policy.Blocks(found) {
			errs = append(errs, each)
		}
	})

	return errors.Join(errs...)
}

// UnfilledVariables returns a warning for each single-line value that contains ${NAME}.
func (p *Patch) UnfilledVariables() []string {
	read, _ := p.withPlaceholders()

	if !read.variables {
		return nil
	}

	return read.messages(func(document config.Document) []rules.Finding { return rules.UnfilledVariables(document, false) })
}

// GoneFlags returns a warning for each etcd flag that works before Talos 1.14 and stops etcd from starting on 1.14.
func (p *Patch) GoneFlags() []string {
	read, _ := p.withPlaceholders()

	return read.removedEtcdFlags()
}

func (p *Patch) removedEtcdFlags() []string {
	if p.object.Spec.Role == bootstrapv1.MachineRoleWorker {
		return nil
	}

	return p.messages(rules.RemovedEtcdFlags)
}

// Kubernetes returns the version that an image in the patch pins. Such a patch renders only for that version.
func (p *Patch) Kubernetes() (version.Kubernetes, bool) {
	read, _ := p.withPlaceholders()

	for _, document := range talosDocuments(read.documents...) {
		if pinned, ok := rules.PinnedKubernetes([]config.Document{document}); ok {
			return pinned, true
		}
	}

	return version.Kubernetes{}, false
}

// selectsEveryRole reports whether the patch targets a cluster without a role or machine selector.
func (p *Patch) selectsEveryRole() bool {
	spec := &p.object.Spec
	everyMachine := spec.MachineSelector == nil || len(spec.MachineSelector.MatchLabels)+len(spec.MachineSelector.MatchExpressions) == 0

	return spec.Role == "" && everyMachine && (spec.ClusterName != "" || spec.ClusterSelector != nil)
}

// visit runs a check on each parsed document and reports every finding together with its Error.
func (p *Patch) visit(check func(config.Document) []rules.Finding, report func(rules.Finding, *Error)) {
	for i, parsed := range p.documents {
		for _, document := range talosDocuments(parsed) {
			for _, found := range check(document) {
				report(found, newError(ReasonRenderFailed, p.source(documentPath(i)), found))
			}
		}
	}
}

func (p *Patch) messages(check func(config.Document) []rules.Finding) []string {
	var messages []string

	p.visit(check, func(_ rules.Finding, each *Error) { messages = append(messages, each.Error()) })

	return messages
}

// talosDocuments returns the documents of the patches, skipping patches that were not parsed.
func talosDocuments(patches ...*merge.Patch) []config.Document {
	var documents []config.Document

	for _, patch := range patches {
		if patch == nil {
			continue
		}

		for _, part := range patch.Documents() {
			if part.Document != nil {
				documents = append(documents, part.Document)
			}
		}
	}

	return documents
}
