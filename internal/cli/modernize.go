// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli/command/modernize"
	"github.com/maesh-dev/ichor/internal/cli/load/input"
)

func newModernizeCommand(streams genericiooptions.IOStreams) *cobra.Command {
	o := &modernize.Options{Options: input.Options{IOStreams: streams}}

	command := &cobra.Command{
		Use:   "modernize -f FILE [--write]",
		Short: "Rewrite a cluster's legacy settings as the documents of Talos 1.14",
		Long: `Rewrite the legacy machine: and cluster: settings in a cluster's manifests as the documents of Talos 1.14, and set
spec.talos.configDocuments. The nodes must run Talos 1.14 or newer.

It prints the effect on each machine. A section stays in the legacy document, with a note, unless every machine keeps its values.
No file changes without --write. Apply the result like any other config change.`,
		Example: "  clusterctl ichor modernize -f cluster/\n  clusterctl ichor modernize -f cluster/ --write",
		RunE: func(command *cobra.Command, args []string) error {
			addFileArguments(&o.Options, args)

			return o.Run(command.Context())
		},
	}

	flags := command.Flags()
	flags.StringArrayVarP(&o.Files, "file", "f", nil, "manifest or directory; may be repeated")
	flags.BoolVarP(&o.Recursive, "recursive", "R", false, "read subdirectories too")
	flags.StringVarP(&o.Namespace, "namespace", "n", "default", "namespace of the objects that specify none")
	flags.BoolVar(&o.Write, "write", false, "replace the files")

	return command
}
