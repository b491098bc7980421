// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli/command/patches"
)

func newPatchCommand(streams genericiooptions.IOStreams) *cobra.Command {
	o := &patches.MergeOptions{IOStreams: streams}

	command := &cobra.Command{
		Use:   "patch -f BASE.yaml -p PATCH.yaml...",
		Short: "Merge Talos documents into a Talos config, keeping fields that the patches omit",
		Long: `Merge Talos documents into a Talos config, as Ichor does, and print the result.

BASE is a machine config or any part of one; each PATCH is a file with Talos documents, "$patch: delete" included.
Patches apply in their order. "-" is standard input, for one of them.

Omitted fields are kept, and specified fields are set, even to zero values. "talosctl machineconfig patch" loses
disk selectors, sizes and explicit zeros in such merges. Comments of the files are not kept.

Nothing is masked: this is a filter on your own files.`,
		Example: `  clusterctl ichor patch -f controlplane.yaml -p volumes.yaml -p node-1.yaml > node-1-config.yaml`,
		Args:    noArguments,
		RunE:    func(*cobra.Command, []string) error { return o.Run() },
	}

	command.Flags().StringVarP(&o.Base, "file", "f", "", `config to patch; "-" is standard input`)
	command.Flags().StringArrayVarP(&o.Patches, "patch", "p", nil, `patch to apply; "-" is standard input; may be repeated`)

	return command
}
