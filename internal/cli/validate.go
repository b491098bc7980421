// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli/analysis"
	"github.com/maesh-dev/ichor/internal/text/prose"
)

type validateOptions struct {
	inputOptions
	output outputFlag
	strict bool
}

func newValidateCommand(streams genericiooptions.IOStreams) *cobra.Command {
	o := &validateOptions{inputOptions: inputOptions{IOStreams: streams}}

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
		RunE:    o.runE(o.validate, o.run),
	}

	o.addTo(command)
	o.output.addTo(command)
	command.Flags().BoolVar(&o.strict, "strict", false, "exit with 1 for warnings too")

	return command
}

func (o *validateOptions) run(ctx context.Context) error {
	set, err := o.load(ctx)
	if err != nil {
		return err
	}

	result := analysis.Validate(set, o.notes())

	if err = o.output.write(o.Out, result, validateText(result)); err != nil {
		return err
	}

	if !result.Valid || o.strict && result.Warnings > 0 {
		return errFindings
	}

	return nil
}

// validateText is one line per finding, followed by a summary.
func validateText(r analysis.ValidateResult) string {
	var b strings.Builder

	for _, finding := range r.Findings {
		fmt.Fprintf(&b, "%s: %s\n", finding.Severity, finding)
	}

	fmt.Fprintf(&b, "%s, %s; %s valid\n", prose.Plural(r.Errors, "error"), prose.Plural(r.Warnings, "warning"), prose.Plural(len(r.Machines), "machine config"))

	return b.String()
}
