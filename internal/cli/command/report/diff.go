// SPDX-License-Identifier: Apache-2.0

package report

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/cli/console"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/load/input"
	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// DiffResult is the output of the diff command.
type DiffResult struct {
	Machines []analysis.MachineDiff `json:"machines"`
}

// DiffOptions configure the diff command.
type DiffOptions struct {
	input.Options

	Output console.Format

	// From are the files before the change. Without any, the input is compared with what the nodes run.
	From []string

	FailOnImpossible bool
}

// Run prints how the config of each machine changes.
func (o *DiffOptions) Run(ctx context.Context) error {
	// The Markdown output is a pull request comment, whose reader does not see stderr, so it repeats the messages.
	var messages strings.Builder

	o.ErrOut = io.MultiWriter(o.ErrOut, &messages)

	machines, err := o.compare(ctx)
	if err != nil && !errors.Is(err, console.ErrFindings) {
		return err
	}

	result := DiffResult{Machines: machines}
	comment := DiffComment{Machines: machines, Messages: messages.String(), Incomplete: err != nil}

	var writeErr error

	if o.Output == console.Markdown {
		writeErr = o.Output.Write(o.Out, result, comment.Markdown())
	} else if machines != nil {
		writeErr = o.Output.Write(o.Out, result, result.Text())
	}

	if o.FailOnImpossible {
		err = cmp.Or(err, result.CheckPossible())
	}

	return cmp.Or(writeErr, err)
}

// compare prints its findings. If some are errors, it returns console.ErrFindings with the machines that it could
// compare, which are nil if the input is invalid.
func (o *DiffOptions) compare(ctx context.Context) ([]analysis.MachineDiff, error) {
	found, subjects, err := o.SelectMachines(ctx)
	if err != nil {
		return nil, err
	}

	if len(o.From) > 0 {
		machines, err := o.compareWithFiles(ctx, subjects, found)

		return machines, cmp.Or(err, o.PrintFindings(found))
	}

	c, _, err := o.Connection.Connect()
	if err != nil {
		return nil, err
	}

	machines, err := analysis.CompareWithNodes(ctx, c, subjects, found)

	return machines, cmp.Or(err, o.PrintFindings(found))
}

// CheckPossible returns an error if Ichor would reject a change.
func (r DiffResult) CheckPossible() error {
	rejected := xslices.Filter(r.Machines, func(m analysis.MachineDiff) bool { return m.Effect == analysis.EffectImpossible })
	if len(rejected) == 0 {
		return nil
	}

	return console.Finding(fmt.Errorf("the change is impossible for %s: the notes in the output give the remedy", prose.InLine(prose.Names(objectNames(rejected)))))
}

func objectNames(machines []analysis.MachineDiff) []string {
	return xslices.Map(machines, func(m analysis.MachineDiff) string { return m.Object.String() })
}

// Text returns the changes of each machine, and a summary.
func (r DiffResult) Text() string {
	lines := xslices.FlatMap(r.Machines, analysis.MachineDiff.Lines)

	return fmt.Sprintf("%s\n\n%s\n", prose.Printable(strings.Join(lines, "\n")), analysis.Summary(r.Machines))
}

func (o *DiffOptions) compareWithFiles(ctx context.Context, subjects []*inventory.Subject, found *analysis.Findings) ([]analysis.MachineDiff, error) {
	baseFound, earlier, err := o.SelectEarlier(ctx, o.From)
	if err != nil {
		return nil, err
	}

	diffs := analysis.CompareFiles(analysis.Side{Findings: baseFound, Subjects: earlier}, analysis.Side{Findings: found, Subjects: subjects}, o.Machine == "")

	return diffs, o.PrintFindings(baseFound)
}
