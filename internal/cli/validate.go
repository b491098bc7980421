// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli/command/report"
	"github.com/maesh-dev/ichor/internal/cli/load/input"
)

func newValidateCommand(streams genericiooptions.IOStreams) *cobra.Command {
	o := &report.ValidateOptions{Options: input.Options{IOStreams: streams}}

	command := &cobra.Command{
		Use:   "validate [-f FILE...]",
		Short: "Check manifests for admission errors, rendering errors and likely mistakes",
		Long: `Check manifests for admission errors, rendering errors and likely mistakes. Suitable for CI.

` + filesHelp + `

Objects of Ichor's kinds are checked by the same schemas and rules as in the API server, then the config of each machine is
rendered and checked. Cluster API's own objects are only read: its webhooks may reject more. Secrets that are not in the input, and a control-plane endpoint that is not set yet, are warnings: they
are often added later. So are an installer image that contradicts spec.talos, and a version that a machine cannot reach. To check the
version steps between two sets of files, use diff.`,
		Example: `  clusterctl ichor validate -f cluster/ -o json`,
		RunE:    runWithInputFlags(&o.Options, o.Run),
	}

	addInputFlags(command, &o.Options)
	addOutputFlag(command, &o.Output)
	command.Flags().BoolVar(&o.Strict, "strict", false, "exit with 1 for warnings too")

	return command
}
