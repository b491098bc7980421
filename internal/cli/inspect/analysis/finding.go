// SPDX-License-Identifier: Apache-2.0

package analysis

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/lists"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Severity of a finding.
type Severity string

const (
	// SeverityError marks input that admission or rendering rejects.
	SeverityError Severity = "error"

	// SeverityWarning marks input that is allowed but probably unintended.
	SeverityWarning Severity = "warning"
)

// Finding is one problem in the input.
type Finding struct {
	Severity Severity `json:"severity"`

	// Location is the closest known position in the input. It is omitted if there is no single position.
	Location *manifest.Location `json:"location,omitempty"`

	// Object caused the finding. It is omitted if no single object did.
	Object *manifest.Ref `json:"object,omitempty"`

	// Path is the field within the object, for example "spec.documents[0]".
	Path string `json:"path,omitempty"`

	// Layer is the object's layer. It is set only for render findings.
	Layer machineconfig.Layer `json:"layer,omitempty"`

	// Document is the Talos document in the rendered config, for example "UserVolumeConfig/longhorn".
	Document string `json:"document,omitempty"`

	// Field is a JSON Pointer within Document.
	Field string `json:"field,omitempty"`

	// Reason is the reason of the TalosConfig's ConfigRendered condition. It is set only for render findings.
	Reason machineconfig.Reason `json:"reason,omitempty"`

	// Absent is the Secret or ConfigMap that the input lacks, if that is the finding.
	Absent manifest.Ref `json:"-"`

	// Message describes the problem and the remedy.
	Message string `json:"message"`

	// Machines lists the affected machines, sorted. It is omitted if the finding does not depend on a machine.
	Machines []string `json:"machines,omitempty"`

	// Rule is the ID by which Patch can accept a warning, and Accepted is set if a patch does.
	Rule     rules.ID `json:"-"`
	Patch    string   `json:"-"`
	Accepted bool     `json:"-"`
}

// String formats the finding for text output, without the severity. It is one line unless the message has several.
func (f *Finding) String() string {
	var parts []string

	if f.Location != nil {
		parts = append(parts, f.Location.String())
	}

	if f.Object != nil {
		parts = append(parts, f.Object.String())
	}

	parts = append(parts, prose.InLine(f.Path), prose.InLine(f.Document), prose.InLine(f.Field), prose.Printable(f.Message))

	text := strings.ReplaceAll(prose.JoinNonEmpty(": ", parts...), "\n", "\n    ")

	if len(f.Machines) > 0 {
		separator := " "
		if strings.Contains(text, "\n") {
			separator = "\n    "
		}

		text += separator + "(on " + strings.Join(f.Machines, ", ") + ")"
	}

	return text
}

// Findings collects findings and merges those that are identical across machines.
type Findings struct {
	set *manifest.Set
	all []*Finding

	// remarks are worth knowing, but are no problem in the input. They may repeat.
	remarks []string
}

// NewFindings returns an empty collection for findings about the objects of a set.
func NewFindings(set *manifest.Set) *Findings { return &Findings{set: set} }

// Set returns the objects that the findings are about.
func (fs *Findings) Set() *manifest.Set { return fs.set }

// All returns the findings in the order in which they were added.
func (fs *Findings) All() []*Finding { return fs.all }

// Add adds a finding, or only adds the machine to an equal one. machine is empty if the finding depends on none.
func (fs *Findings) Add(finding Finding, machine string) {
	if finding.Object != nil && finding.Location == nil {
		finding.Location = fs.set.Locate(*finding.Object, finding.Path)
	}

	text := finding.String()

	for _, each := range fs.all {
		bare := *each
		bare.Machines = nil

		if each.Severity == finding.Severity && each.Accepted == finding.Accepted && bare.String() == text {
			if machine != "" && len(each.Machines) > 0 && !slices.Contains(each.Machines, machine) {
				each.Machines = append(each.Machines, machine)
				slices.Sort(each.Machines)
			}

			return
		}
	}

	if machine != "" {
		finding.Machines = []string{machine}
	}

	fs.all = append(fs.all, &finding)
}

// AddProblems adds the problems found while loading objects.
func (fs *Findings) AddProblems() {
	for i := range fs.set.Problems {
		problem := &fs.set.Problems[i]

		finding := Finding{Severity: SeverityError, Object: &problem.Object.Ref, Path: problem.Field, Message: problem.Message}
		if problem.Warning {
			finding.Severity = SeverityWarning
		}

		if problem.Object.Kind == "" {
			finding.Object = nil
		}

		if location := problem.Object.At(problem.Field); location.File != "" {
			finding.Location = &location
		}

		fs.Add(finding, "")
	}
}

// AddRender adds the subject's render errors.
func (fs *Findings) AddRender(subject *inventory.Subject, err error) {
	faults := machineconfig.Errors(err)
	if len(faults) == 0 && err != nil {
		fs.Add(Finding{Severity: SeverityError, Object: &subject.Ref, Message: err.Error()}, subject.Machine.Name)
	}

	for _, fault := range faults {
		if finding := findingFromError(subject, fault); !fs.alreadyReported(&finding) {
			fs.Add(finding, subject.Machine.Name)
		}
	}
}

// alreadyReported reports whether checkObjects has found an error in the same field, perhaps with another message.
func (fs *Findings) alreadyReported(finding *Finding) bool {
	return finding.Field != "" && slices.ContainsFunc(fs.all, func(each *Finding) bool {
		return each.Severity == SeverityError && len(each.Machines) == 0 &&
			each.Object != nil && finding.Object != nil && *each.Object == *finding.Object &&
			each.Path == finding.Path && each.Document == finding.Document && each.Field == finding.Field
	})
}

func findingFromError(subject *inventory.Subject, fault *machineconfig.Error) Finding {
	finding := Finding{
		Severity: SeverityError, Layer: fault.Source.Layer, Document: fault.Document, Field: fault.Field,
		Reason: fault.Reason, Message: fault.Err.Error(),
	}

	// The object may only be missing from the input files.
	if absent, ok := errors.AsType[*machineconfig.AbsentError](fault.Err); ok {
		finding.Message += fmt.Sprintf(", or add the file of the %s with -f", absent.Kind)
	}

	if fault.Source == (machineconfig.Source{}) {
		finding.Object = &subject.Ref

		return finding
	}

	ref, path := subject.Object(fault.Source)
	finding.Object = &ref
	finding.Path = path

	// Without a document, Field is a path in the object.
	if fault.Document == "" && fault.Field != "" {
		finding.Path = strings.TrimPrefix(path+"."+fault.Field, ".")
		finding.Field = ""
	}

	return finding
}

// addPatches validates each patch on its own, whether or not it selects a machine.
func (fs *Findings) addPatches(namespace string, patches []*machineconfig.Patch) {
	for _, patch := range patches {
		fs.addUnfilledVariables(patch)

		for _, fault := range machineconfig.Errors(patch.Check()) {
			fs.Add(Finding{
				Severity: SeverityError, Layer: fault.Source.Layer, Reason: fault.Reason,
				Object: &manifest.Ref{Kind: fault.Source.Kind, Namespace: namespace, Name: fault.Source.Name},
				Path:   fault.Source.Path, Document: fault.Document, Field: fault.Field, Message: fault.Err.Error(),
			}, "")
		}
	}
}

func (fs *Findings) addUnfilledVariables(patch *machineconfig.Patch) {
	const rule = rules.UnfilledVariable

	for _, warning := range patch.UnfilledVariables() {
		fs.Add(Finding{Severity: SeverityWarning, Message: warning, Rule: rule, Patch: patch.Object().Name, Accepted: patch.Accepts(rule)}, "")
	}
}

// Count returns the number of findings with the severity.
func (fs *Findings) Count(severity Severity) int {
	return lists.Count(fs.all, func(each *Finding) bool { return each.Severity == severity })
}

func (fs *Findings) warn(ref manifest.Ref, path, machine, format string, args ...any) {
	fs.Add(Finding{Severity: SeverityWarning, Object: &ref, Path: path, Message: fmt.Sprintf(format, args...)}, machine)
}

// AddWarnings adds the warnings of a rendered config.
func (fs *Findings) AddWarnings(subject *inventory.Subject, rendered inventory.Result) {
	for _, warning := range rendered.Warnings {
		warned := lists.First(rendered.Warned, func(each machineconfig.Warned) bool { return each.Text == warning })

		fs.addAcceptable(subject, rendered, warned, Finding{Message: warning})
	}
}

// warnByRule adds a warning about an object that depends on a machine's config, and that one of its patches can accept.
func (fs *Findings) warnByRule(subject *inventory.Subject, rendered inventory.Result, rule rules.ID, ref manifest.Ref, path, message string) {
	warned := machineconfig.Warned{Rule: rule, Source: machineconfig.Source{Kind: ref.Kind, Name: ref.Name}}

	fs.addAcceptable(subject, rendered, warned, Finding{Object: &ref, Path: path, Message: fmt.Sprintf("%s [rule: %s]", message, rule)})
}

func (fs *Findings) addAcceptable(subject *inventory.Subject, rendered inventory.Result, warned machineconfig.Warned, finding Finding) {
	finding.Severity = SeverityWarning
	finding.Rule = warned.Rule
	finding.Patch = rendered.AcceptingPatch(warned.Source)
	finding.Accepted = rendered.Accepts(warned.Rule, warned.Source)

	fs.Add(finding, subject.Machine.Name)
}

// AddSamples warns about each sample in a rendered config.
func (fs *Findings) AddSamples(rendered inventory.Result) {
	for _, sample := range rendered.Samples {
		fs.warn(sample.Object, sample.Path, "", "is not assigned yet: machine configs have the sample %s here; the controller waits for the real value", sample.Value)
	}
}
