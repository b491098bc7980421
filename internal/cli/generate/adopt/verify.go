// SPDX-License-Identifier: Apache-2.0

package adopt

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/load/admission"
	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/cli/parallel"
	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// verifier holds manifests that are loaded as validate would load them.
type verifier struct {
	model *Model
	set   *manifest.Set

	// machines are the nodes by name, and templates are the machines that would be created later.
	machines  map[string]*inventory.Subject
	templates []*inventory.Subject

	// exemptions counts the rules that exempt has added to annotations.
	exemptions int
}

// renderedMember is the config that the manifests give a node, or why they give it none.
type renderedMember struct {
	member *Member
	config []byte
	err    error
}

func (model *Model) load(manifests []byte, schemas *admission.Rules) (*manifest.Set, error) {
	return manifest.Load(manifest.Files{Names: []string{manifest.Stdin}, Stdin: bytes.NewReader(manifests)}, model.Namespace, schemas)
}

func (model *Model) newVerifier(loaded *manifest.Set) (*verifier, error) {
	set := new(*loaded)
	set.TalosClusterConfigs = xslices.Map(loaded.TalosClusterConfigs, (*bootstrapv1.TalosClusterConfig).DeepCopy)

	// Ignore the endpoints: only new nodes get them in their certificates, so an adopted node would not change.
	for _, config := range set.TalosClusterConfigs {
		config.Spec.TalosAPI.Endpoints = nil
	}

	p := &verifier{model: model, set: set, machines: map[string]*inventory.Subject{}}
	subjects, _, err := inventory.Subjects(set)

	for _, subject := range subjects {
		if subject.Ref.Kind == machineconfig.KindMachine {
			p.machines[subject.Ref.Name] = subject
		} else {
			p.templates = append(p.templates, subject)
		}
	}

	return p, errors.Join(err, problemsOf(set))
}

func (p *verifier) renderer() *inventory.Renderer {
	renderer := inventory.NewRenderer(p.set)
	renderer.Proposed = true

	return renderer
}

// Verify renders manifests as validate would, and compares the result with each node's config. It fails on a difference
// that is not accepted, and on one that no running node can take.
func (model *Model) Verify(manifests []byte, acceptedChanges []string, schemas *admission.Rules) error {
	set, err := model.load(manifests, schemas)
	if err != nil {
		return err
	}

	p, err := model.newVerifier(set)
	if err != nil {
		return err
	}

	return p.check(p.renderMembers(p.renderer()), acceptedChanges)
}

// VerifiedFolder returns a Folder that passes Verify and the validate command. acceptedChanges are the paths from
// --accept-change. It changes the model: the nodes already run these settings, so each validation rule that they
// violate is exempted in an annotation of the patch, and the findings become notes.
func (model *Model) VerifiedFolder(acceptedChanges []string, schemas *admission.Rules) (*Folder, error) {
	folder, set, err := model.loadedFolder(schemas)
	if err != nil {
		return nil, err
	}

	p, err := model.newVerifier(set)
	if err != nil {
		return nil, err
	}

	if err := p.check(p.exemptErrors(), acceptedChanges); err != nil {
		return nil, err
	}

	// An exemption annotates a patch in the model, so the folder must then be built again.
	if p.exemptions > 0 {
		if folder, set, err = model.loadedFolder(schemas); err != nil {
			return nil, err
		}
	}

	result := analysis.Quietly(set)

	if result.Valid && p.exemptWarnings(result.Findings) {
		if folder, set, err = model.loadedFolder(schemas); err != nil {
			return nil, err
		}

		result = analysis.Quietly(set)
	}

	for _, finding := range result.Accepted {
		model.note("accepted: %s", finding)
	}

	for _, finding := range result.Findings {
		model.note("%s", finding)
	}

	return folder, errors.Join(xslices.Map(result.ErrorMessages(), func(finding string) error {
		return fmt.Errorf("validate would reject the manifests, so correct this with talosctl first: %s", finding)
	})...)
}

// loadedFolder builds the folder from the model, and loads it as the validate command would.
func (model *Model) loadedFolder(schemas *admission.Rules) (*Folder, *manifest.Set, error) {
	folder, err := model.folder()
	if err != nil {
		return nil, nil, err
	}

	set, err := model.load(folder.manifests(), schemas)

	return folder, set, err
}

// renderMembers renders each node's config from the manifests.
func (p *verifier) renderMembers(renderer *inventory.Renderer) []renderedMember {
	var rendered []renderedMember

	subjects := xslices.Map(p.model.Members, func(m *Member) *inventory.Subject { return p.machines[m.Name] })

	for outcome := range renderer.RenderAll(subjects, false) {
		rendered = append(rendered, renderedMember{p.model.Members[len(rendered)], outcome.Result.Bytes, outcome.Err})
	}

	return rendered
}

// check fails on differences between the rendered and the running configs, except for acceptedChanges. A template that
// does not render only gets a note.
func (p *verifier) check(rendered []renderedMember, acceptedChanges []string) error {
	for outcome := range p.renderer().RenderAll(p.templates, false) {
		if outcome.Err != nil {
			p.model.note("a new Machine of %s gets no config until this is corrected: %v", outcome.Subject.Ref, outcome.Err)
		}
	}

	changes, err := parallel.Map(rendered, renderedMember.changes)
	found := &differences{nodes: map[difference][]string{}}

	for i, each := range rendered {
		found.add(each.member, changes[i])
	}

	return errors.Join(err, p.model.rejectUnaccepted(found, acceptedChanges))
}

// changes returns the effective changes from a node's running config to the rendered one.
func (rendered renderedMember) changes() (configchange.Changes, error) {
	m := rendered.member
	if rendered.err != nil {
		return nil, m.errorf("%w%s", rendered.err, m.remedyFor(rendered.err))
	}

	desired, err := m.caches.parser.Parse(rendered.config)
	if err != nil {
		return nil, m.errorf("%w", err)
	}

	return configchange.Diff(m.running, desired, m.talos, configchange.Node{}).Effective(), nil
}

// remedyFor returns the advice to append to the error of a failed render.
func (m *Member) remedyFor(err error) string {
	faults := machineconfig.Errors(err)

	overridable := func(fault *machineconfig.Error) bool { return fault.Rule.Severity() != rules.SeverityProtected }
	aboutVersion := func(fault *machineconfig.Error) bool { return fault.Source.Path == "spec.version" }

	switch {
	case m.Reported.Version == "" && slices.ContainsFunc(faults, aboutVersion):
		return "; the installer image in a file is often outdated, so set --talos-version to the one that the nodes run"
	case slices.ContainsFunc(faults, overridable):
		return "; to keep a setting that a rule other than " + string(rules.ClusterSecret) + " rejects, pass --allow with the rule's ID"
	default:
		return "; no flag overrides this, so change the node with talosctl first"
	}
}

func problemsOf(set *manifest.Set) error {
	failed := xslices.Filter(set.Problems, func(problem manifest.Problem) bool { return !problem.Warning })

	return errors.Join(xslices.Map(failed, func(problem manifest.Problem) error {
		return fmt.Errorf("the generated %s is invalid: %s: %s", problem.Object.Ref, problem.Field, problem.Message)
	})...)
}

// difference never holds a value.
type difference struct {
	path   string
	change configchange.Type
	effect configchange.Effect
}

type differences struct {
	all   []difference
	nodes map[difference][]string
}

func (d *differences) add(m *Member, changes configchange.Changes) {
	for _, change := range changes {
		// Node operations leave the installer image of an adopted config alone.
		if (configchange.Changes{change}).OnlyInstallerImage() {
			continue
		}

		each := difference{change.String(), change.Type, change.Effect}
		if d.nodes[each] == nil {
			d.all = append(d.all, each)
		}

		d.nodes[each] = append(d.nodes[each], m.Source)
	}
}

func (model *Model) rejectUnaccepted(found *differences, acceptedChanges []string) error {
	var errs []error

	for _, each := range found.all {
		what := fmt.Sprintf("%s would be %s on %s, because Ichor generates this value and no patch can keep the present one",
			each.path, strings.ToLower(string(each.change)), prose.Names(found.nodes[each]))

		switch {
		case each.effect == configchange.Impossible:
			errs = append(errs, fmt.Errorf("%s. Ichor cannot make that change on a running node: make the nodes agree with talosctl first", what))
		case slices.Contains(acceptedChanges, each.path):
			model.note("%s (%s), once node operations are enabled", what, each.effect)
		default:
			errs = append(errs, fmt.Errorf("%s. The effect is %s: to accept it, pass --accept-change %s", what, each.effect, each.path))
		}
	}

	for _, path := range acceptedChanges {
		if !slices.ContainsFunc(found.all, func(each difference) bool { return each.path == path }) {
			model.note("--accept-change %s matches no difference", path)
		}
	}

	return errors.Join(errs...)
}
