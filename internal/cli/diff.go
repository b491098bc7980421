// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli/inventory"
	"github.com/maesh-dev/ichor/internal/cli/manifest"
	"github.com/maesh-dev/ichor/internal/configchange"
	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/internal/text/prose"
)

// diffResult is the output of the diff command.
type diffResult struct {
	Machines []machineDiff `json:"machines"`
}

type machineDiff struct {
	Object manifest.Ref `json:"object"`

	// Effect is the strongest effect of the changes, or Unchanged, Created or Deleted.
	Effect string `json:"effect"`
	Reboot bool   `json:"reboot"`

	Current nodeops.System `json:"current,omitzero"`
	Target  nodeops.System `json:"target,omitzero"`

	Changes []fieldDiff `json:"changes,omitempty"`
	Notes   []string    `json:"notes,omitempty"`
}

type fieldDiff struct {
	Path   string            `json:"path"`
	Type   configchange.Type `json:"type"`
	Effect string            `json:"effect"`

	// From and To have their secrets masked.
	From any `json:"from,omitempty"`
	To   any `json:"to,omitempty"`
}

const unchanged = "Unchanged"

type diffOptions struct {
	renderOptions

	from []string
}

func newDiffCommand(streams genericiooptions.IOStreams) *cobra.Command {
	o := &diffOptions{renderOptions: renderOptions{inputOptions: inputOptions{IOStreams: streams}}}

	command := &cobra.Command{
		Use:   "diff [--from FILE -f FILE]",
		Short: "Show which nodes a config change affects and which would reboot",
		Long: `Show which machine configs change, and which nodes would reboot. Secrets are masked.

With --from and -f, compare two sets of files, for example the base and the head of a pull request. Without them, compare the desired
config in the management cluster with what each node runs. That needs access to the Talos API, and prints only the desired values.

The exit status is 0 whether or not anything changes.`,
		Example: `  clusterctl ichor diff --from base/cluster/ -f cluster/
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
	o.output.addTo(command)
	command.Flags().StringArrayVar(&o.from, "from", nil, "manifest or directory before the change; may be repeated")
	command.Flags().StringVar(&o.machine, "machine", "", "only this machine: NAME, KIND/NAME or NAMESPACE/NAME")

	return command
}

func (o *diffOptions) run(ctx context.Context) error {
	found, subjects, err := o.selectMachines(ctx)
	if err != nil {
		return err
	}

	renderer, compare := inventory.NewRenderer(found.set), o.compareWithNodes
	if len(o.from) > 0 {
		compare = o.compareWithFiles
	}

	machines, err := compare(ctx, renderer, subjects, found)
	if err != nil {
		return err
	}

	result := diffResult{Machines: append([]machineDiff{}, machines...)}
	if err := o.output.write(o.Out, result, result.text); err != nil {
		return err
	}

	return found.tellAll(&o.inputOptions)
}

func (r diffResult) text(out io.Writer) error {
	var (
		lines            []string
		changed, reboots int
	)

	for _, m := range r.Machines {
		lines = append(lines, fmt.Sprintf("%s: %s", m.Object, m.Effect))

		if m.Current != m.Target {
			lines = append(lines, fmt.Sprintf("  Talos %s -> %s", m.Current, m.Target))
		}

		for _, change := range m.Changes {
			lines = append(lines, fmt.Sprintf("  %s %s (%s)", change.Type, prose.InLine(change.Path), change.Effect))

			for i, value := range []any{change.From, change.To} {
				if encoded, err := json.Marshal(value); value != nil && err == nil {
					lines = append(lines, fmt.Sprintf("    %c %s", "-+"[i], prose.Shorten(string(encoded))))
				}
			}
		}

		for _, note := range m.Notes {
			lines = append(lines, "  Note: "+note)
		}

		if m.Effect != unchanged {
			changed++
		}

		if m.Reboot {
			reboots++
		}
	}

	_, err := fmt.Fprintf(out, "%s\n\n%d of %d change, %d with a reboot\n", strings.Join(lines, "\n"), changed, len(r.Machines), reboots)

	return err
}
