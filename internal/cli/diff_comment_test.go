// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/cli/command/report"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

const gitHubCommentLimit = 65536

var markupFragments = []string{
	"`", "``", "```", "~~~", strings.Repeat("`", 100), "\n", "\n\n", "\r", "\t", "    ", " ", "|", `\`, "*", "_", "$", "# ", "- ", "> ",
	"<img src=x>", "</code>", "<!--", "&lt;", "@user", "#1", ":smile:", "[a](https://example.com)", "![a][b]", "www.example.com",
	"\x00", "\xff", "\u2028", "\u202e", "é", strings.Repeat("long", 200),
}

// commentLine matches every line that a pull request comment may have outside of code spans and blocks.
var commentLine = regexp.MustCompile(`^(|### Machine config changes|#### Messages|#### [A-Za-z]+: \d+ machine configs?|Notes:|- and \d+ more` +
	`|\*\*\d+ of \d+ change, \d+ with a reboot\*\*|\*\*The comparison is incomplete\.\*\* Fix the errors below\.` +
	`|\| Effect \| Machine configs \||\|---\|--:\||\| [A-Za-z]+ \| \d+ \||The size limit of a comment [a-zA-Z0-9 .]+)$`)

var backtickRun = regexp.MustCompile("`+")

// isCodeItem reports whether a line is a Markdown list item that consists of one code span. In CommonMark, a code span
// ends at the next run of backticks that is as long as the opening run.
func isCodeItem(line string) bool {
	runs := backtickRun.FindAllString(line, -1)
	if len(runs) < 2 || len(runs[0]) > 80 {
		return false
	}

	closedEarly := slices.Contains(runs[1:len(runs)-1], runs[0])

	return !closedEarly && strings.HasPrefix(line, "- "+runs[0]+" ") && strings.HasSuffix(line, " "+runs[0])
}

// expectOnlyCode fails if a pull request comment exceeds GitHub's size limit, or if any text other than the fixed lines
// in commentLine appears outside of Markdown code spans and blocks.
func expectOnlyCode(t *testing.T, comment string) {
	t.Helper()

	if len(comment) > gitHubCommentLimit || !utf8.ValidString(comment) || strings.ContainsAny(comment, "\r\x00\u2028\u202e") {
		t.Fatalf("the comment of %d bytes is too large or not printable", len(comment))
	}

	fence := ""

	for line := range strings.SplitSeq(comment, "\n") {
		switch {
		case fence != "" && strings.HasPrefix(strings.TrimSpace(line), fence):
			fence = ""
		case fence != "":
		case strings.HasPrefix(line, "```"):
			fence = strings.TrimSuffix(line, "text")
		case !isCodeItem(line) && !commentLine.MatchString(line):
			t.Fatalf("line %q is outside of code", line)
		}
	}

	if fence != "" {
		t.Fatal("a code block is not closed")
	}
}

// commentWith returns a pull request comment in which every user-controlled string comes from a call of text.
func commentWith(t *testing.T, machines int, text func() string) string {
	t.Helper()

	comment := report.DiffComment{Messages: text(), Incomplete: true}

	for i := range machines {
		comment.Machines = append(comment.Machines, analysis.MachineDiff{
			Object: manifest.Ref{Kind: "Machine", Namespace: text(), Name: text()}, Effect: analysis.EffectOrder[i%len(analysis.EffectOrder)],
			Target: nodeops.System{Version: text()}, Notes: []string{text(), text()},
			Changes: []analysis.FieldDiff{{Path: text(), From: text(), To: map[string]any{text(): text()}}},
		})
	}

	return comment.Markdown()
}

// The Markdown report is posted as a pull request comment, so names and values from manifests must not become markup.
// commentWith fills a report's strings with random markup, and expectOnlyCode verifies that it appears only inside
// code.
func TestMarkdownDiffEscapesUserInput(t *testing.T) {
	for seed := range uint64(200) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))

			expectOnlyCode(t, commentWith(t, random.IntN(40), func() string {
				var text strings.Builder
				for range random.IntN(12) {
					text.WriteString(markupFragments[random.IntN(len(markupFragments))])
				}

				return text.String()
			}))
		})
	}
}

func FuzzDiffComment(f *testing.F) {
	for _, fragment := range markupFragments {
		f.Add(fragment, uint8(2))
	}

	f.Add(strings.Repeat("`a\n", 20000), uint8(20))

	f.Fuzz(func(t *testing.T, text string, machines uint8) {
		expectOnlyCode(t, commentWith(t, int(machines), func() string { return text }))
	})
}

// 5,000 machines each have their own change, 5,000 share one, and one change is impossible. The report must stay within
// a comment's size limit, which expectOnlyCode checks. It keeps the totals, lists the most severe groups first, and
// states what it leaves out.
func TestMarkdownDiffOfALargeClusterFitsIntoAComment(t *testing.T) {
	var comment report.DiffComment

	for i := range 5000 {
		own := analysis.MachineDiff{Object: manifest.Ref{Name: fmt.Sprint("host-", i)}, Effect: "Immediate", Changes: []analysis.FieldDiff{{Path: "hostname", To: i}}}
		alike := analysis.MachineDiff{Object: manifest.Ref{Name: fmt.Sprint("worker-", i)}, Effect: "Reboot", Reboot: true, Changes: []analysis.FieldDiff{{Path: "udev"}}}
		comment.Machines = append(comment.Machines, own, alike)
	}

	comment.Machines = append(comment.Machines, analysis.MachineDiff{Effect: analysis.EffectImpossible, Notes: []string{"the remedy"}})

	g := NewWithT(t)
	markdown := comment.Markdown()
	expectOnlyCode(t, markdown)
	g.Expect(markdown).To(MatchRegexp(`(?s)\| Immediate \| 5000 \|.*the remedy.*Reboot: 5000 machine configs.*- and 49\d\d more.*leaves out \d+ more groups`))
}

// The Markdown report names a changed password without showing either value. If a file is invalid, the report must
// still be written, and include the error. expectOnlyCode verifies that text from the files cannot become markup.
func TestMarkdownDiffReportsChangesAndErrorsInFiles(t *testing.T) {
	g := NewWithT(t)
	head := editedDemo(t, "correct-horse", "wrong-horse")

	out, _ := exits(g, ExitFine, "diff", "--from", demo, "-f", head, "-o", "markdown")
	g.Expect(out).To(And(ContainSubstring("/password (Restart)"), Not(ContainSubstring("-horse"))))
	expectOnlyCode(t, out)

	invalid := edited(t, diffCases+"skipped-minor/after.yaml", "platform: metal", "'@user <b>': metal")

	out, _ = exits(g, ExitFindings, "diff", "--from", diffCases+"skipped-minor/before.yaml", "-f", invalid, "-o", "markdown")
	g.Expect(out).To(MatchRegexp(`(?s)The comparison is incomplete.*error: .*@user <b>`))
	expectOnlyCode(t, out)
}
