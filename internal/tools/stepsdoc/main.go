// SPDX-License-Identifier: Apache-2.0

// Command stepsdoc prints the reference page of the steps of a node operation. `make generate` runs it.
package main

import (
	"cmp"
	"fmt"
	"os"
	"strings"

	"github.com/maesh-dev/ichor/internal/nodeops/steps"
)

const introduction = `<!-- Generated from internal/nodeops/steps/steps.go by make generate-steps. Do not edit. -->

# Steps of a node operation

An upgrade, a config change and a requested reboot all run through these steps. A cancelable step ends the operation when you change the
target, lock the Machine or switch to PlanOnly. A stuck operation keeps its lease and stops the rollout, and continues once its step succeeds.
[Aborting](how-to/upgrade.md#abort-an-operation) or deleting the Machine ends an operation at any step, after its cleanup.
The deadlines refer to spec.nodeOperations and to the manager's [timing flags](flags.md#control-plane-manager).

`

func main() {
	if _, err := os.Stdout.WriteString(introduction + diagram() + "\n" + table()); err != nil {
		fmt.Fprintln(os.Stderr, "stepsdoc:", err)
		os.Exit(1)
	}
}

func diagram() string {
	lines := []string{"```mermaid", "stateDiagram-v2"}

	for _, first := range steps.First {
		lines = append(lines, fmt.Sprintf("  [*] --> %s", first))
	}

	for _, rules := range steps.All {
		for _, next := range rules.Next {
			lines = append(lines, fmt.Sprintf("  %s --> %s", rules.Step, cmp.Or(next, "[*]")))
		}
	}

	return strings.Join(lines, "\n") + "\n```\n"
}

func table() string {
	lines := []string{"| Step | Action | Cancelable | Deadline | After the deadline |", "|---|---|---|---|---|"}

	for _, rules := range steps.All {
		cancelable := "No"
		if rules.Cancelable {
			cancelable = "Yes"
		}

		lines = append(lines, fmt.Sprintf("| `%s` | %s | %s | %s | %s |", rules.Step, rules.Purpose, cancelable, rules.Deadline.Text, rules.Overdue.Text))
	}

	return strings.Join(lines, "\n") + "\n"
}
