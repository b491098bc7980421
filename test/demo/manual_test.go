// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/test/framework/tier"
)

// stepPattern matches a block of commands, and the block of output that may follow it.
var stepPattern = regexp.MustCompile("(?s)```sh\n(.*?)```\n(?:\n```text\n(.*?)```\n)?")

// endOfStep separates the output of the steps, which run in one shell.
const endOfStep = "--- end of step ---"

// step is a block of commands in the manual, with the excerpt of their output that the page shows.
type step struct{ commands, excerpt string }

func TestTutorialCommandsPrintWhatThePageShows(t *testing.T) {
	root := useDemo(t)

	follow(t, root, stepsOf(t, root, "docs/tutorial.md"))
}

// The test runs the commands of four how-to guides on the demo cluster, and follow compares their output with the
// pages. The guides share one demo, so the one that replaces a worker is last.
func TestGuideCommandsPrintWhatThePagesShow(t *testing.T) {
	root := useDemo(t)

	createDemo := stepsOf(t, root, "docs/tutorial.md")[0]
	steps := []step{createDemo, {commands: "cd '" + t.TempDir() + "'\n"}}

	for _, guide := range []string{"upgrade", "take-back", "manifests", "local-volumes"} {
		steps = append(steps, stepsOf(t, root, "docs/how-to/"+guide+".md")...)
	}

	follow(t, root, steps)
}

func TestDemoPrintsWhatTheReadmeShows(t *testing.T) {
	root := useDemo(t)

	readme := stepsOf(t, root, "README.md")[0]
	NewWithT(t).Expect(readme.excerpt).NotTo(BeEmpty())

	follow(t, root, []step{{commands: "make demo\n", excerpt: readme.excerpt}})
}

// useDemo stops the demo when the test ends, and returns the root of the repository.
func useDemo(t *testing.T) string {
	tier.OnlyLong(t)

	g := NewWithT(t)

	s, err := findState()
	g.Expect(err).NotTo(HaveOccurred())

	_, running := s.pid()
	g.Expect(running).To(BeFalse(), "a demo is running: stop it with make demo-down")
	t.Cleanup(func() { g.Expect(down(context.Background(), s)).To(Succeed()) })

	return s.root
}

func stepsOf(t *testing.T, root, page string) []step {
	g := NewWithT(t)

	content, err := os.ReadFile(filepath.Join(root, page))
	g.Expect(err).NotTo(HaveOccurred())

	var steps []step
	for _, match := range stepPattern.FindAllStringSubmatch(string(content), -1) {
		steps = append(steps, step{commands: match[1], excerpt: match[2]})
	}

	g.Expect(steps).NotTo(BeEmpty(), page)

	return steps
}

// follow runs the steps in one shell, and compares the output of each with its excerpt.
func follow(t *testing.T, dir string, steps []step) {
	g := NewWithT(t)

	var script strings.Builder
	for _, step := range steps {
		script.WriteString(step.commands + "echo '" + endOfStep + "'\n")
	}

	shell := exec.CommandContext(t.Context(), "bash", "-euo", "pipefail", "-c", script.String())
	shell.Dir = dir

	output, err := shell.CombinedOutput()
	t.Logf("%s", output)
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(string(output)).NotTo(ContainSubstring("\nWarning: "), "the demo warns about itself")

	outputs := strings.Split(string(output), endOfStep)
	for i, step := range steps {
		g.Expect(outputs[i]).To(MatchRegexp(excerptPattern(step.excerpt)), "the output of:\n%s", step.commands)
	}
}

// excerptPattern matches output that has the lines of an excerpt in order. Within a line, spacing is free and "..."
// matches any text.
func excerptPattern(excerpt string) string {
	wildcards := strings.NewReplacer(regexp.QuoteMeta("..."), ".*", " ", " +")

	var patterns []string

	for line := range strings.Lines(excerpt) {
		if words := strings.Join(strings.Fields(line), " "); words != "" {
			patterns = append(patterns, wildcards.Replace(regexp.QuoteMeta(words)))
		}
	}

	return strings.Join(patterns, `.*\n(?s:.*)`)
}
