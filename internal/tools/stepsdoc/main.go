// SPDX-License-Identifier: Apache-2.0

// Command stepsdoc prints the reference page of the steps of a node operation. `make generate` runs it.
package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
)

const page = `<!-- Generated from internal/core/nodeops/steps/steps.go by make generate-steps. Do not edit. -->

# Steps of a node operation

An upgrade, a config change and a requested reboot all run through these steps. A cancelable step ends the operation when you change the
target, lock the Machine or switch to PlanOnly. A stuck operation keeps its lease and stops the rollout, and continues once its step succeeds.
[Aborting](how-to/upgrade.md#abort-an-operation) or deleting the Machine ends an operation at any step, after its cleanup.
The deadlines refer to spec.nodeOperations and to the manager's [timing flags](flags.md#control-plane-manager).

## Normal paths

An operation skips the steps that do not apply to it, such as a reboot hook that you have not set.
%s
## Ways back

The [glossary](glossary.md#reversing-a-change) defines these terms. A revert or a take-back that is not urgent follows the normal path of a
config change.
%s
## All steps

An operation starts at one of %s.

%s`

// path is one way through the steps. Its steps are separated by spaces.
type path struct{ title, steps string }

var normalPaths = []path{
	{
		"Talos upgrade",
		"Pull CanaryBefore BeforeDrainHook Prepare EvictReplicas Drain StopStorage Install Recheck Reboot Verify Restore AfterRebootHook Heal CanaryAfter AwaitWorkloads",
	},
	{"Live config change or Kubernetes upgrade", "Pull CanaryBefore Apply MoveVIP Try SyncManifests CanaryAfter"},
	{
		"Config change with a reboot",
		"CanaryBefore BeforeDrainHook Prepare EvictReplicas Drain StopStorage Reboot Verify SyncManifests Restore AfterRebootHook Heal CanaryAfter AwaitWorkloads",
	},
	{"Requested reboot", "BeforeDrainHook Prepare EvictReplicas Drain StopStorage Reboot Verify Restore AfterRebootHook Heal AwaitWorkloads"},
}

var waysBack = []path{
	{"Reverting an unconfirmed config change", "Try Undo Recover"},
	{"Canceling a drain", "Drain Restore AfterRebootHook"},
	{"Rolling back an upgrade", "Verify Rollback Recover Restore AfterRebootHook Heal"},
	{"Urgent revert", "Revert Recover SyncManifests"},
	{"Urgent revert with a reboot, on a drained node", "Revert Reboot Recover SyncManifests Restore AfterRebootHook Heal"},
}

func main() {
	normal, normalErr := diagrams(normalPaths)
	back, backErr := diagrams(waysBack)

	err := errors.Join(normalErr, backErr)
	if err == nil {
		_, err = fmt.Fprintf(os.Stdout, page, normal, back, names(steps.First), table())
	}

	if err != nil {
		fmt.Fprintln(os.Stderr, "stepsdoc:", err)
		os.Exit(1)
	}
}

// stepsPerRow keeps a diagram readable at the width of a page.
const stepsPerRow = 6

// diagrams draws each path. It fails if an arrow is not a transition of the state machine.
func diagrams(paths []path) (string, error) {
	var text strings.Builder

	for _, p := range paths {
		visited := strings.Fields(p.steps)

		for i, to := range visited[1:] {
			if !slices.Contains(steps.RulesOf(nodeops.Step(visited[i])).Next, nodeops.Step(to)) {
				return "", fmt.Errorf("diagram %q: step %s cannot follow %s; correct the path", p.title, to, visited[i])
			}
		}

		fmt.Fprintf(&text, "\n### %s\n\n```mermaid\nflowchart TB\n", p.title)

		for i, row := range slices.Collect(slices.Chunk(visited, stepsPerRow)) {
			fmt.Fprintf(&text, "  subgraph row%d [\" \"]\n    direction LR\n    %s\n  end\n", i, strings.Join(row, " --> "))

			if i > 0 {
				fmt.Fprintf(&text, "  row%d --> row%d\n", i-1, i)
			}
		}

		text.WriteString("```\n")
	}

	return text.String(), nil
}

func names(list []nodeops.Step) string {
	var quoted []string

	for _, step := range list {
		if step == nodeops.StepEnd {
			quoted = append(quoted, "the end")
		} else {
			quoted = append(quoted, "`"+string(step)+"`")
		}
	}

	return strings.Join(quoted, ", ")
}

func table() string {
	lines := []string{"| Step | Action | Cancelable | Deadline | After the deadline | Next |", "|---|---|---|---|---|---|"}

	for _, rules := range steps.All {
		cancelable := "No"
		if rules.Cancelable {
			cancelable = "Yes"
		}

		lines = append(lines, fmt.Sprintf("| `%s` | %s | %s | %s | %s | %s |",
			rules.Step, rules.Purpose, cancelable, rules.Deadline.Text, rules.Overdue.Text, names(rules.Next)))
	}

	return strings.Join(lines, "\n") + "\n"
}
