// SPDX-License-Identifier: Apache-2.0

package report

import (
	"context"
	"fmt"
	"strings"

	"github.com/maesh-dev/ichor/internal/cli/console"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/load/input"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// ValidateOptions configure the validate command.
type ValidateOptions struct {
	input.Options

	Output console.Format

	// Strict fails for warnings too.
	Strict bool
}

// Run prints the findings in the input.
func (o *ValidateOptions) Run(ctx context.Context) error {
	set, err := o.Load(ctx)
	if err != nil {
		return err
	}

	result := analysis.Validate(set, o.Notes())

	if err = o.Output.Write(o.Out, result, validateText(result)); err != nil {
		return err
	}

	if !result.Valid || (o.Strict && result.Warnings > 0) {
		return console.ErrFindings
	}

	return nil
}

func validateText(r analysis.ValidateResult) string {
	var b strings.Builder

	for _, finding := range r.Findings {
		fmt.Fprintf(&b, "%s: %s\n", finding.Severity, finding)
	}

	counts := prose.Plural(r.Errors, "error") + ", " + prose.Plural(r.Warnings, "warning")
	if len(r.Accepted) > 0 {
		counts += fmt.Sprintf(", %d accepted", len(r.Accepted))
	}

	fmt.Fprintf(&b, "%s; %s valid\n", counts, prose.Plural(len(r.Machines), "machine config"))

	return b.String()
}
