// SPDX-License-Identifier: Apache-2.0

package report

import (
	"fmt"
	"slices"
	"strings"

	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Size limits in bytes. GitHub accepts 65,536 characters, which leaves a pipeline room for its own text. The parts are
// small enough that the messages and the first group always fit.
const (
	maxCommentSize  = 60_000
	maxMessagesSize = 12_000
	maxNamesSize    = 1_500
	maxNotesSize    = 6_000
	maxChangesSize  = 16_000
)

// DiffComment is the result of diff as a pull request comment.
type DiffComment struct {
	Machines []analysis.MachineDiff

	// Messages are the notes, warnings and errors that the command printed. Incomplete is true if there were errors.
	Messages   string
	Incomplete bool
}

// Markdown returns the comment, within GitHub's size limit.
func (c DiffComment) Markdown() string {
	comment := c.overview()
	groups := slices.DeleteFunc(analysis.GroupDiffs(c.Machines), func(group []analysis.MachineDiff) bool {
		return group[0].Effect == analysis.EffectUnchanged && len(group[0].Notes) == 0
	})

	for i, group := range groups {
		section := "\n\n" + groupSection(group)

		if len(comment)+len(section) > maxCommentSize {
			comment += fmt.Sprintf("\n\nThe size limit of a comment leaves out %s. Run diff with text output to see all changes.", prose.Plural(len(groups)-i, "more group"))

			break
		}

		comment += section
	}

	return comment + "\n"
}

// overview returns the summary, the count of each effect, and the messages.
func (c DiffComment) overview() string {
	blocks := []string{"### Machine config changes"}

	if c.Incomplete {
		blocks = append(blocks, "**The comparison is incomplete.** Fix the errors below.")
	}

	if len(c.Machines) > 0 {
		blocks = append(blocks, "**"+analysis.Summary(c.Machines)+"**", effectTable(c.Machines))
	}

	if c.Messages != "" {
		blocks = append(blocks, "#### Messages", codeList(bySeverity(c.Messages), maxMessagesSize))
	}

	return strings.Join(blocks, "\n\n")
}

// bySeverity returns the lines with errors first and notes last, so that the size limit cuts the least important.
func bySeverity(messages string) []string {
	var errors, warnings, notes []string

	group := &notes

	// A line without a prefix continues the previous message.
	for line := range strings.SplitSeq(strings.TrimSpace(messages), "\n") {
		switch prefix, _, _ := strings.Cut(line, ": "); analysis.Severity(prefix) {
		case analysis.SeverityError:
			group = &errors
		case analysis.SeverityWarning:
			group = &warnings
		case "note":
			group = &notes
		}

		*group = append(*group, line)
	}

	return slices.Concat(errors, warnings, notes)
}

func effectTable(machines []analysis.MachineDiff) string {
	counts := map[string]int{}
	for _, m := range machines {
		counts[m.Effect]++
	}

	rows := []string{"| Effect | Machine configs |", "|---|--:|"}

	for _, effect := range analysis.EffectOrder {
		if counts[effect] > 0 {
			rows = append(rows, fmt.Sprintf("| %s | %d |", analysis.EffectText(effect), counts[effect]))
		}
	}

	return strings.Join(rows, "\n")
}

func groupSection(group []analysis.MachineDiff) string {
	names := objectNames(group)

	blocks := []string{fmt.Sprintf("#### %s: %s", analysis.EffectText(group[0].Effect), prose.Plural(len(names), "machine config")), codeList(names, maxNamesSize)}

	if changes := group[0].ChangeLines(); len(changes) > 0 {
		blocks = append(blocks, codeBlock(changes, maxChangesSize))
	}

	if notes := group[0].Notes; len(notes) > 0 {
		blocks = append(blocks, "Notes:", codeList(notes, maxNotesSize))
	}

	return strings.Join(blocks, "\n\n")
}
