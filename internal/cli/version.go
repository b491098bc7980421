// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli/command/report"
	"github.com/maesh-dev/ichor/internal/cli/console"
)

func newVersionCommand(version string, streams genericiooptions.IOStreams) *cobra.Command {
	var output console.Format

	command := &cobra.Command{
		Use:   "version",
		Short: "Print the CLI version, the Talos machinery version and the supported contracts",
		Args:  noArguments,
		RunE: func(*cobra.Command, []string) error {
			result := report.NewVersionResult(version)

			return output.Write(streams.Out, result, result.Text())
		},
	}

	addOutputFlag(command, &output)

	return command
}
