// SPDX-License-Identifier: Apache-2.0

package modernize

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/maesh-dev/ichor/internal/cli/command/report"
	"github.com/maesh-dev/ichor/internal/cli/console"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/load/admission"
	"github.com/maesh-dev/ichor/internal/cli/load/input"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/configchange"
)

// Options configure the modernize command.
type Options struct {
	input.Options

	// Write replaces the files.
	Write bool
}

// Run prints the effect of the rewrite on each machine, and writes the files if requested.
func (o *Options) Run(ctx context.Context) error {
	if len(o.Files) == 0 || slices.Contains(o.Files, manifest.Stdin) {
		return errors.New("-f is required, and cannot be standard input: specify the files or the directory to rewrite")
	}

	before, subjects, err := o.SelectMachines(ctx)
	if err != nil {
		return err
	}

	result, err := Rewrite(before.Set(), func(files Files) (*manifest.Set, error) {
		return manifest.Load(manifest.Files{Names: before.Set().FileNames(), Replaced: files}, o.Namespace, admission.Embedded())
	})
	if err != nil {
		return console.Finding(fmt.Errorf("no file was changed: %w", err))
	}

	console.PrintMessages(o.ErrOut, "note", result.Kept...)

	after := analysis.NewFindings(result.Set)
	diff := report.DiffResult{Machines: analysis.CompareFiles(
		analysis.Side{Findings: before, Subjects: subjects}, analysis.Side{Findings: after, Subjects: after.Subjects(o.PrintVerbose)}, true)}

	for i, machine := range diff.Machines {
		diff.Machines[i].Changes = slices.DeleteFunc(machine.Changes, func(change analysis.FieldDiff) bool { return change.Effect == configchange.None.String() })
	}

	if err := cmp.Or(console.Text.Write(o.Out, diff, diff.Text()), o.PrintFindings(after), diff.CheckPossible()); err != nil {
		return err
	}

	return o.finish(result.Changed)
}

func (o *Options) finish(changed Files) error {
	names := strings.Join(slices.Sorted(maps.Keys(changed)), ", ")
	message := "Run this command with --write to rewrite " + names

	switch {
	case len(changed) == 0:
		message = "No file needs to change."
	case o.Write:
		if err := changed.Write(); err != nil {
			return err
		}

		message = "Rewrote " + names
	}

	_, err := fmt.Fprintln(o.Out, message)

	return err
}
