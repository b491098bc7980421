// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli/command/report"
	"github.com/maesh-dev/ichor/internal/cli/load/input"
)

func newRenderCommand(streams genericiooptions.IOStreams) *cobra.Command {
	o := &report.RenderOptions{Options: input.Options{IOStreams: streams}}

	command := &cobra.Command{
		Use:   "render [-f FILE...]",
		Short: "Print the machine config that each machine would get",
		Long: `Print the machine config that each machine would get, with secrets masked.

` + filesHelp + `

Without the cluster's secrets bundle (Secret CLUSTER-talos) in the input, a throwaway bundle is generated and a note is printed.`,
		Example: `  clusterctl ichor render -f cluster/ --machine worker-1
  clusterctl ichor render --context management -n fleet --machine worker-1`,
		RunE: runWithInputFlags(&o.Options, o.Run),
	}

	addInputFlags(command, &o.Options)
	addOutputFlag(command, &o.Output)
	command.Flags().StringVar(&o.Machine, "machine", "", "only this machine: NAME, KIND/NAME or NAMESPACE/NAME")
	command.Flags().BoolVar(&o.ShowSecrets, "show-secrets", false, "print secrets instead of masking them")

	return command
}
