// SPDX-License-Identifier: Apache-2.0

package adopt

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/maesh-dev/ichor/internal/cli/admission"
	"github.com/maesh-dev/ichor/internal/cli/inventory"
	"github.com/maesh-dev/ichor/internal/cli/manifest"
	"github.com/maesh-dev/ichor/internal/configchange"
	"github.com/maesh-dev/ichor/internal/machineconfig"
	"github.com/maesh-dev/ichor/internal/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/text/prose"
	"github.com/maesh-dev/ichor/internal/text/yamlsyntax"
)

// Encode returns objects as a YAML stream.
func Encode(objects ...any) ([]byte, error) {
	documents := make([][]byte, len(objects))

	for i, object := range objects {
		var err error
		if documents[i], err = yamlsyntax.Marshal(object); err != nil {
			return nil, err
		}
	}

	return bytes.Join(documents, []byte("---\n")), nil
}

// Prove renders manifests as validate would, and compares the result with each node's config. It fails on a difference that is not
// accepted, and on one that no running node can take.
func (model *Model) Prove(manifests []byte, accepted []string, schemas *admission.Rules) error {
	set, err := manifest.Load(manifest.Files{Names: []string{manifest.Stdin}, Stdin: bytes.NewReader(manifests)}, model.Namespace, schemas)
	if err != nil {
		return err
	}

	subjects, _, err := inventory.Subjects(set)
	if err := errors.Join(err, problemsOf(set), model.checkCredentials(set)); err != nil {
		return err
	}

	renderer := inventory.NewRenderer(set)
	renderer.Proposed = true

	machines := map[string]*inventory.Subject{}

	for _, subject := range subjects {
		if subject.Ref.Kind == machineconfig.KindMachine {
			machines[subject.Ref.Name] = subject
		} else if _, err := renderer.Render(subject, false); err != nil {
			model.note("a new Machine of %s gets no config until this is corrected: %v", subject.Ref, err)
		}
	}

	found := &differences{nodes: map[difference][]string{}}

	for _, m := range model.Members {
		if err := found.compare(m, renderer, machines[m.Name]); err != nil {
			return err
		}
	}

	return model.judge(found, accepted)
}

func problemsOf(set *manifest.Set) error {
	var errs []error

	for _, problem := range set.Problems {
		if !problem.Warning {
			errs = append(errs, fmt.Errorf("the generated %s is invalid: %s: %s", problem.Object.Ref, problem.Field, problem.Message))
		}
	}

	return errors.Join(errs...)
}

// checkCredentials keeps what looks like a secret, but cannot move to a Secret, out of Git.
func (model *Model) checkCredentials(set *manifest.Set) error {
	if slices.Contains(model.Allow, rules.PossibleSecret) {
		return nil
	}

	var errs []error

	for _, patch := range set.TalosConfigPatches {
		for _, found := range machineconfig.ParsePatch(patch).Credentials() {
			errs = append(errs, fmt.Errorf("TalosConfigPatch %s: %s %s appears to be a credential, and cannot move to a Secret: "+
				"to write it to the manifests as it is, pass --allow %s", patch.Name, found.Document, found.Field, rules.PossibleSecret))
		}
	}

	return errors.Join(errs...)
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

func (d *differences) compare(m *Member, renderer *inventory.Renderer, subject *inventory.Subject) error {
	rendered, err := renderer.Render(subject, false)
	if err != nil {
		return m.errorf("%w; to keep a setting that a rule rejects, pass --allow with the rule's ID", err)
	}

	desired, err := configchange.Parse(rendered.Bytes)
	if err != nil {
		return m.errorf("%w", err)
	}

	for _, change := range configchange.Diff(m.running, desired, m.talos, configchange.Node{}).Effective() {
		// Node operations leave the installer image of an adopted config alone.
		if (configchange.Changes{change}).OnlyInstallerImage() {
			continue
		}

		each := difference{change.String(), change.Type, change.Effect}
		if d.nodes[each] = append(d.nodes[each], m.Source); len(d.nodes[each]) == 1 {
			d.all = append(d.all, each)
		}
	}

	return nil
}

func (model *Model) judge(found *differences, accepted []string) error {
	var errs []error

	for _, each := range found.all {
		what := fmt.Sprintf("%s would be %s on %s, because Ichor generates this value and no patch can keep the present one",
			each.path, strings.ToLower(string(each.change)), prose.Names(found.nodes[each]))

		switch {
		case each.effect == configchange.Impossible:
			errs = append(errs, fmt.Errorf("%s. Ichor cannot make that change on a running node: make the nodes agree with talosctl first", what))
		case slices.Contains(accepted, each.path):
			model.note("%s (%s), once node operations are enabled", what, each.effect)
		default:
			errs = append(errs, fmt.Errorf("%s. The effect is %s: to accept it, pass --accept-change %s", what, each.effect, each.path))
		}
	}

	for _, path := range accepted {
		if !slices.ContainsFunc(found.all, func(each difference) bool { return each.path == path }) {
			model.note("--accept-change %s matches no difference", path)
		}
	}

	return errors.Join(errs...)
}
