// SPDX-License-Identifier: Apache-2.0

package input

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/siderolabs/gen/xslices"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli/console"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/load/admission"
	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/cli/load/kustomize"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
)

// Options select manifests, and have the streams on which to report about them.
type Options struct {
	genericiooptions.IOStreams

	// Files are read with Namespace as the default. Without any, the objects come from the Connection.
	Files      []string
	Recursive  bool
	Namespace  string
	Connection Connection

	// Kustomizations are directories that are built, and read like Files.
	Kustomizations []string

	// OnlyManifests rejects any other YAML in a directory, for a command that applies the directory.
	OnlyManifests bool

	// Machine limits SelectMachines to one machine.
	Machine string

	Verbose bool
}

// HasFiles reports whether the objects come from files instead of the Connection.
func (o *Options) HasFiles() bool { return len(o.Files)+len(o.Kustomizations) > 0 }

// Load reads the files, or else the live cluster. Only unreadable input is an error: the set records invalid objects.
func (o *Options) Load(ctx context.Context) (*manifest.Set, error) {
	if !o.HasFiles() {
		c, namespace, err := o.Connection.Connect()
		if err != nil {
			return nil, err
		}

		return manifest.LoadLive(ctx, c, namespace, o.PrintNote)
	}

	files := manifest.Files{
		Names: o.Files, Kustomizations: o.Kustomizations, SkipForeign: !o.OnlyManifests,
		Recursive: o.Recursive, RecursiveFlag: "-R", Stdin: o.In, Note: o.PrintNote,
	}

	set, err := manifest.Load(files, o.Namespace, admission.Embedded())
	if err != nil {
		return nil, err
	}

	o.NoteIgnored(set)

	return set, nil
}

// NoteIgnored lists the objects that affect no machine config, if -v is set.
func (o *Options) NoteIgnored(set *manifest.Set) {
	for _, object := range set.Ignored {
		o.PrintVerbose(fmt.Sprintf("%s: %s %s does not affect machine configs and is ignored", object.Location, object.GVK.GroupVersion(), object.Ref))
	}
}

// PrintNote prints a note to the error stream.
func (o *Options) PrintNote(message string) { console.PrintMessages(o.ErrOut, "note", message) }

// Notes returns where an analysis prints its remarks.
func (o *Options) Notes() analysis.Notes {
	return analysis.Notes{Important: o.PrintNote, Verbose: o.PrintVerbose}
}

// PrintVerbose prints a note if -v is set.
func (o *Options) PrintVerbose(message string) {
	if o.Verbose {
		o.PrintNote(message)
	}
}

// SelectMachines loads the input and returns the machines to render. Unless one machine was requested, it also reports
// each Cluster in the files that has no machine to render, which would otherwise pass without any check.
func (o *Options) SelectMachines(ctx context.Context) (*analysis.Findings, []*inventory.Subject, error) {
	found, subjects, err := o.selectMachines(ctx)
	if err == nil && o.Machine == "" {
		found.AddUnchecked(subjects, o.PrintNote)
	}

	return found, subjects, err
}

func (o *Options) selectMachines(ctx context.Context) (*analysis.Findings, []*inventory.Subject, error) {
	set, err := o.Load(ctx)
	if err != nil {
		return nil, nil, err
	}

	found := analysis.NewFindings(set)
	found.AddProblems()

	if set.Failed() {
		return nil, nil, o.PrintFindings(found)
	}

	if o.Machine != "" {
		subject, err := o.subject(set, o.Machine)

		return found, []*inventory.Subject{subject}, err
	}

	subjects := found.Subjects(o.PrintVerbose)
	if len(subjects) == 0 && found.Count(analysis.SeverityError) == 0 {
		_ = o.PrintFindings(found) // They are only warnings, which may name the cause.

		return nil, nil, errors.New("the input has no machine that Ichor manages: add a Machine, MachinePool, MachineDeployment or MachineSet, " +
			"or a TalosControlPlane and the Cluster that has it in spec.controlPlaneRef")
	}

	return found, subjects, nil
}

// SelectEarlier is SelectMachines for the files of --from. Their kustomizations are built if the input has one.
func (o *Options) SelectEarlier(ctx context.Context, from []string) (*analysis.Findings, []*inventory.Subject, error) {
	earlier := *o
	earlier.Files = nil
	earlier.Kustomizations = nil

	for _, name := range from {
		if len(o.Kustomizations) > 0 && kustomize.In(name) != "" {
			earlier.Kustomizations = append(earlier.Kustomizations, name)
		} else {
			earlier.Files = append(earlier.Files, name)
		}
	}

	found, subjects, err := earlier.selectMachines(ctx)
	if err != nil {
		return nil, nil, fmt.Errorf("--from: %w", err)
	}

	return found, subjects, nil
}

// subject returns the named machine. If there is none, it prints the unresolved references, which may be the cause.
func (o *Options) subject(set *manifest.Set, name string) (*inventory.Subject, error) {
	missing := analysis.NewFindings(set)
	missing.AddProblems()

	subject, err := findMachine(missing.Subjects(o.PrintVerbose), name)
	if err != nil && o.PrintFindings(missing) != nil {
		return nil, console.ErrFindings
	}

	return subject, err
}

func findMachine(subjects []*inventory.Subject, name string) (*inventory.Subject, error) {
	matching := xslices.Filter(subjects, func(each *inventory.Subject) bool { return each.Matches(name) })
	if len(matching) == 0 {
		matching = xslices.Filter(subjects, func(each *inventory.Subject) bool { return each.MatchesHost(name) })
	}

	switch {
	case len(matching) == 1:
		return matching[0], nil
	case len(matching) > 1:
		return nil, fmt.Errorf("--machine %q is ambiguous: %s; write KIND/NAME or NAMESPACE/NAME", name, joinRefs(matching))
	case len(subjects) == 0:
		return nil, fmt.Errorf("--machine %q: the input has no machine that Ichor manages", name)
	default:
		return nil, fmt.Errorf("--machine %q is not in the input; available: %s", name, joinRefs(subjects))
	}
}

func joinRefs(subjects []*inventory.Subject) string {
	return strings.Join(xslices.Map(subjects, func(subject *inventory.Subject) string { return subject.Ref.String() }), ", ")
}

// PrintFindings writes the findings to the error stream, errors last, and returns console.ErrFindings for any error.
func (o *Options) PrintFindings(found *analysis.Findings) error {
	for _, severity := range []analysis.Severity{analysis.SeverityWarning, analysis.SeverityError} {
		for _, each := range found.All() {
			if each.Severity == severity {
				console.PrintMessages(o.ErrOut, string(severity), each.String())
			}
		}
	}

	if found.Count(analysis.SeverityError) > 0 {
		return console.ErrFindings
	}

	return nil
}

// ParseAllowed returns the validation rules that --allow names.
func ParseAllowed(ids []string) ([]rules.ID, error) {
	allow, err := rules.ParseAllowed(strings.Join(ids, ","))
	if err != nil {
		return nil, fmt.Errorf("--allow: %w", err)
	}

	return allow, nil
}
