// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/siderolabs/gen/xslices"
	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli/analysis"
	"github.com/maesh-dev/ichor/internal/cli/inventory"
	"github.com/maesh-dev/ichor/internal/text/prose"
)

// diffResult is the output of the diff command.
type diffResult struct {
	Machines []analysis.MachineDiff `json:"machines"`
}

type diffOptions struct {
	renderOptions

	from             []string
	failOnImpossible bool
}

func newDiffCommand(streams genericiooptions.IOStreams) *cobra.Command {
	o := &diffOptions{renderOptions: renderOptions{inputOptions: inputOptions{IOStreams: streams}}}

	command := &cobra.Command{
		Use:   "diff [--from FILE -f FILE]",
		Short: "Show which nodes a config change affects and which would reboot",
		Long: `Show which machine configs change, and which nodes would reboot. Secrets are masked.

With --from and -f, compare two sets of files, for example the base and the head of a pull request. Without them, compare the desired
config in the management cluster with what each node runs. That needs access to the Talos API, and prints only the desired values.

A change that Ichor would reject, such as a downgrade or a skipped minor version, is Impossible. -o markdown prints a pull request comment.

The exit status is 0 whether or not anything changes. It is 1 if a manifest is invalid or a node is unreachable and, with
--fail-on-impossible, if a change is Impossible.`,
		Example: `  clusterctl ichor diff --from base/cluster/ -f cluster/
  clusterctl ichor diff --from base/cluster/ -f cluster/ -R -o markdown --fail-on-impossible > comment.md
  clusterctl ichor diff -n fleet --machine worker-1`,
		Args: cobra.NoArgs,
		RunE: func(command *cobra.Command, args []string) error {
			if (len(o.from) == 0) != (len(o.files) == 0) {
				return usagef("--from and -f must be used together")
			}

			if err := o.validate(command, args); err != nil {
				return err
			}

			return o.run(command.Context())
		},
	}

	o.addTo(command)
	o.output.addTo(command, outputMarkdown)
	command.Flags().StringArrayVar(&o.from, "from", nil, "manifest or directory before the change; may be repeated")
	command.Flags().StringVar(&o.machine, "machine", "", "only this machine: NAME, KIND/NAME or NAMESPACE/NAME")
	command.Flags().BoolVar(&o.failOnImpossible, "fail-on-impossible", false, "exit with 1 if Ichor would reject a change or cannot apply it")

	return command
}

func (o *diffOptions) run(ctx context.Context) error {
	// A reader of the comment does not see stderr, so the comment repeats it.
	var messages strings.Builder

	o.ErrOut = io.MultiWriter(o.ErrOut, &messages)

	machines, err := o.compare(ctx)
	if err != nil && !errors.Is(err, errFindings) {
		return err
	}

	result := diffResult{Machines: machines}
	comment := diffComment{result: result, messages: messages.String(), incomplete: err != nil}

	var writeErr error

	if o.output.format == outputMarkdown {
		writeErr = o.output.write(o.Out, result, comment.markdown())
	} else if machines != nil {
		writeErr = o.output.write(o.Out, result, result.text())
	}

	return cmp.Or(writeErr, err, o.checkPossible(result))
}

// compare prints its findings. If some are errors, it returns errFindings with the machines that it could compare,
// which are nil if the input is invalid.
func (o *diffOptions) compare(ctx context.Context) ([]analysis.MachineDiff, error) {
	found, subjects, err := o.selectMachines(ctx)
	if err != nil {
		return nil, err
	}

	if len(o.from) > 0 {
		machines, err := o.compareWithFiles(ctx, subjects, found)

		return machines, cmp.Or(err, o.printFindings(found))
	}

	c, _, err := o.connection.connect()
	if err != nil {
		return nil, err
	}

	machines, err := analysis.CompareWithNodes(ctx, c, subjects, found)

	return machines, cmp.Or(err, o.printFindings(found))
}

func (o *diffOptions) checkPossible(result diffResult) error {
	rejected := xslices.Filter(result.Machines, func(m analysis.MachineDiff) bool { return m.Effect == analysis.EffectImpossible })
	if !o.failOnImpossible || len(rejected) == 0 {
		return nil
	}

	return &findingError{fmt.Errorf("the change is impossible for %s: the notes in the output give the remedy", prose.InLine(prose.Names(objectNames(rejected))))}
}

func objectNames(machines []analysis.MachineDiff) []string {
	return xslices.Map(machines, func(m analysis.MachineDiff) string { return m.Object.String() })
}

func (r diffResult) text() string {
	lines := xslices.FlatMap(r.Machines, analysis.MachineDiff.Lines)

	return fmt.Sprintf("%s\n\n%s\n", prose.Printable(strings.Join(lines, "\n")), analysis.Summary(r.Machines))
}

func (o *diffOptions) compareWithFiles(ctx context.Context, subjects []*inventory.Subject, found *analysis.Findings) ([]analysis.MachineDiff, error) {
	base := o.renderOptions
	base.files = o.from

	baseFound, earlier, err := base.selectMachines(ctx)
	if err != nil {
		return nil, fmt.Errorf("--from: %w", err)
	}

	diffs := analysis.CompareFiles(analysis.Side{Findings: baseFound, Subjects: earlier}, analysis.Side{Findings: found, Subjects: subjects}, o.machine == "")

	return diffs, o.printFindings(baseFound)
}
