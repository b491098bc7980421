// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli/analysis"
	"github.com/maesh-dev/ichor/internal/cli/manifest"
	"github.com/maesh-dev/ichor/internal/cli/modernize"
	"github.com/maesh-dev/ichor/internal/configchange"
)

type modernizeOptions struct {
	diffOptions

	write bool
}

func newModernizeCommand(streams genericiooptions.IOStreams) *cobra.Command {
	o := &modernizeOptions{}
	o.IOStreams, o.failOnImpossible = streams, true

	command := &cobra.Command{
		Use:   "modernize -f FILE [--write]",
		Short: "Rewrite a cluster's legacy settings as the documents of Talos 1.14",
		Long: `Rewrite the legacy machine: and cluster: settings in a cluster's manifests as the documents of Talos 1.14, and set
spec.talos.configDocuments. The nodes must run Talos 1.14 or newer.

It prints the effect on each machine. A section stays in the legacy document, with a note, unless every machine keeps its values.
No file changes without --write. Apply the result like any other config change.`,
		Example: "  clusterctl ichor modernize -f cluster/\n  clusterctl ichor modernize -f cluster/ --write",
		RunE: func(command *cobra.Command, args []string) error {
			if o.complete(args); len(o.files) == 0 || slices.Contains(o.files, manifest.Stdin) {
				return usagef("-f is required, and cannot be standard input: specify the files or the directory to rewrite")
			}

			return o.run(command.Context())
		},
	}

	flags := command.Flags()
	flags.StringArrayVarP(&o.files, "file", "f", nil, "manifest or directory; may be repeated")
	flags.BoolVarP(&o.recursive, "recursive", "R", false, "read subdirectories too")
	flags.StringVarP(&o.namespace, "namespace", "n", "default", "namespace of the objects that specify none")
	flags.BoolVar(&o.write, "write", false, "replace the files")

	return command
}

func (o *modernizeOptions) run(ctx context.Context) error {
	before, subjects, err := o.selectMachines(ctx)
	if err != nil {
		return err
	}

	result, err := modernize.Rewrite(before.Set(), func(files modernize.Files) (*manifest.Set, error) {
		return manifest.Load(manifest.Files{Names: before.Set().FileNames(), Replaced: files}, o.namespace, crdRules())
	})
	if err != nil {
		return &findingError{fmt.Errorf("no file was changed: %w", err)}
	}

	printMessages(o.ErrOut, "note", result.Kept...)

	after := analysis.NewFindings(result.Set)
	diff := diffResult{analysis.CompareFiles(
		analysis.Side{Findings: before, Subjects: subjects}, analysis.Side{Findings: after, Subjects: after.Subjects(o.printVerbose)}, true)}

	for i, machine := range diff.Machines {
		diff.Machines[i].Changes = slices.DeleteFunc(machine.Changes, func(change analysis.FieldDiff) bool { return change.Effect == configchange.None.String() })
	}

	if err := cmp.Or(o.output.write(o.Out, diff, diff.text()), o.printFindings(after), o.checkPossible(diff)); err != nil {
		return err
	}

	return o.finish(result.Changed)
}

func (o *modernizeOptions) finish(changed modernize.Files) error {
	names := strings.Join(slices.Sorted(maps.Keys(changed)), ", ")
	message := "Run this command with --write to rewrite " + names

	switch {
	case len(changed) == 0:
		message = "No file needs to change."
	case o.write:
		if err := changed.Write(); err != nil {
			return err
		}

		message = "Rewrote " + names
	}

	_, err := fmt.Fprintln(o.Out, message)

	return err
}
