// SPDX-License-Identifier: Apache-2.0

package report

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/maesh-dev/ichor/internal/cli/console"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/text/suggest"
)

// ExplainResult is the output of the explain command.
type ExplainResult struct {
	Machine analysis.MachineRef `json:"machine"`

	// Values of the config, in the order of its documents.
	Values []analysis.ExplainedValue `json:"values"`
}

// ExplainOptions configure the explain command.
type ExplainOptions struct {
	RenderOptions

	// Path limits the output to a document or a field.
	Path string
}

// Run prints the origin of each value of one machine's config.
func (o *ExplainOptions) Run(ctx context.Context) error {
	if o.Machine == "" {
		return errors.New("--machine is required: specify the machine to explain")
	}

	where, err := parseConfigPath(o.Path)
	if err != nil {
		return err
	}

	found, subjects, err := o.SelectMachines(ctx)
	if err != nil {
		return err
	}

	set := found.Set()
	subject := subjects[0]
	renderer := inventory.NewRenderer(set)
	renderer.Samples = true

	rendered, err := renderer.Render(subject, true)
	if err != nil {
		found.AddRender(subject, err)

		return o.PrintFindings(found)
	}

	o.noteThrowawayBundle(subject, rendered)
	found.AddSamples(rendered)

	result := ExplainResult{Machine: analysis.NewMachineRef(subject, rendered), Values: []analysis.ExplainedValue{}}

	for _, leaf := range rendered.Provenance.Leaves {
		if where.covers(leaf) {
			result.Values = append(result.Values, analysis.Explain(set, subject, leaf, &rendered, o.ShowSecrets))
		}
	}

	if len(result.Values) == 0 {
		return console.Finding(fmt.Errorf("the config of %s has nothing at %s; %s", subject.Machine.Name, o.Path, where.suggestAlternatives(rendered.Provenance.Leaves)))
	}

	return cmp.Or(o.Output.Write(o.Out, result, result.text()), o.PrintFindings(found))
}

// suggestAlternatives returns a hint for a path that matches nothing: the fields of its document, or else a similar
// document name or kind, or else all documents.
func (p configPath) suggestAlternatives(leaves []machineconfig.Leaf) string {
	var paths, names, kinds []string

	for _, leaf := range leaves {
		value := analysis.ExplainedValue{Document: leaf.Document, Path: leaf.Path, Value: leaf.Value.String()}
		if p.document != "" && p.pointer != "" && (configPath{document: p.document}).covers(leaf) && !value.Identifies() {
			paths = append(paths, leaf.Document+":"+leaf.Path)
		}

		if kind, _, _ := strings.Cut(leaf.Document, "/"); !slices.Contains(names, leaf.Document) {
			names = append(names, leaf.Document)
			kinds = append(kinds, kind)
		}
	}

	if len(paths) > 0 {
		return "there are " + strings.Join(paths, ", ")
	}

	if near := cmp.Or(suggest.Nearest(p.document, names), suggest.Nearest(p.document, kinds)); near != "" {
		return fmt.Sprintf("did you mean %s?", near)
	}

	return "its documents are " + strings.Join(names, ", ")
}

func (r ExplainResult) text() string {
	var b strings.Builder

	fmt.Fprintf(&b, "%s\n", r.Machine)

	document := ""

	for _, value := range r.Values {
		if len(r.Values) > 1 && value.Identifies() && len(value.Uses) == 0 {
			continue // The heading already shows the document's kind and name.
		}

		if value.Document != document {
			document = value.Document
			fmt.Fprintf(&b, "\n%s\n", document)
		}

		fmt.Fprintf(&b, "  %s: %s\n    set by  %s\n", value.Path, quoteIfEmptyOrMultiline(value.Value), value.SetBy)

		for _, used := range value.Uses {
			fmt.Fprintf(&b, "    uses    %s\n", used)
		}

		for _, covered := range value.Covered {
			fmt.Fprintf(&b, "    covers  %s from %s\n", quoteIfEmptyOrMultiline(covered.Value), covered.SetBy)
		}
	}

	return b.String()
}

func quoteIfEmptyOrMultiline(value string) string {
	if value == "" || strings.ContainsAny(value, "\n\t") {
		return fmt.Sprintf("%q", value)
	}

	return value
}

// configPath selects part of a config by document kind or ID, and by JSON Pointer. An empty field matches everything.
type configPath struct{ document, pointer string }

func parseConfigPath(path string) (configPath, error) {
	if strings.HasPrefix(path, "/") {
		return configPath{pointer: strings.TrimRight(path, "/")}, nil
	}

	document, pointer, _ := strings.Cut(path, ":/")
	if pointer != "" {
		pointer = "/" + strings.TrimRight(pointer, "/")
	}

	if path != "" && (document == "" || strings.ContainsAny(document, " \t")) {
		return configPath{}, fmt.Errorf("PATH is %q: write KIND/NAME:/json/pointer, KIND/NAME, KIND or /json/pointer", path)
	}

	return configPath{document: strings.TrimSuffix(document, ":"), pointer: pointer}, nil
}

func (p configPath) covers(leaf machineconfig.Leaf) bool {
	inDocument := p.document == "" || leaf.Document == p.document || strings.HasPrefix(leaf.Document, p.document+"/")

	return inDocument && merge.Within(leaf.Path, p.pointer)
}
