// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/maesh-dev/ichor/internal/cli/analysis"
	"github.com/maesh-dev/ichor/internal/text/prose"
)

// Size limits in bytes. GitHub accepts 65,536 characters, which leaves a pipeline room for its own text. The parts are small enough that the
// messages and the first group always fit.
const (
	maxCommentSize  = 60_000
	maxMessagesSize = 12_000
	maxNamesSize    = 1_500
	maxNotesSize    = 6_000
	maxChangesSize  = 16_000
)

// diffComment is the result of diff as a pull request comment.
type diffComment struct {
	result diffResult

	// messages are the notes, warnings and errors that the command printed. incomplete is true if there were errors.
	messages   string
	incomplete bool
}

// diffGroup is a set of machines with the same changes and notes.
type diffGroup struct {
	effect                string
	names, changes, notes []string
}

func (c diffComment) write(out io.Writer) error {
	comment := c.overview()
	groups := groupMachines(c.result.Machines)

	for i, group := range groups {
		section := "\n\n" + group.markdown()

		if len(comment)+len(section) > maxCommentSize {
			comment += fmt.Sprintf("\n\nThe size limit of a comment leaves out %s. Run diff with text output to see all changes.", prose.Plural(len(groups)-i, "more group"))

			break
		}

		comment += section
	}

	_, err := fmt.Fprintln(out, comment)

	return err
}

// overview returns the summary, the count of each effect, and the messages.
func (c diffComment) overview() string {
	blocks := []string{"### Machine config changes"}

	if c.incomplete {
		blocks = append(blocks, "**The comparison is incomplete.** Fix the errors below.")
	}

	if len(c.result.Machines) > 0 {
		blocks = append(blocks, "**"+analysis.Summary(c.result.Machines)+"**", effectTable(c.result.Machines))
	}

	if c.messages != "" {
		blocks = append(blocks, "#### Messages", codeList(bySeverity(c.messages), maxMessagesSize))
	}

	return strings.Join(blocks, "\n\n")
}

// bySeverity returns the lines of the messages with errors first and notes last, so that the size limit cuts the least important.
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
			rows = append(rows, fmt.Sprintf("| %s | %d |", effect, counts[effect]))
		}
	}

	return strings.Join(rows, "\n")
}

// groupMachines returns the groups in effectOrder. It omits unchanged machines without notes.
func groupMachines(machines []analysis.MachineDiff) []*diffGroup {
	var groups []*diffGroup

	byContent := map[string]*diffGroup{}

	for _, m := range machines {
		if m.Effect == analysis.EffectUnchanged && len(m.Notes) == 0 {
			continue
		}

		changes := m.ChangeLines()
		key := fmt.Sprintf("%s %q %q", m.Effect, changes, m.Notes)

		if byContent[key] == nil {
			byContent[key] = &diffGroup{effect: m.Effect, changes: changes, notes: m.Notes}
			groups = append(groups, byContent[key])
		}

		byContent[key].names = append(byContent[key].names, m.Object.String())
	}

	slices.SortStableFunc(groups, func(a, b *diffGroup) int {
		return cmp.Compare(slices.Index(analysis.EffectOrder, a.effect), slices.Index(analysis.EffectOrder, b.effect))
	})

	return groups
}

func (g *diffGroup) markdown() string {
	blocks := []string{fmt.Sprintf("#### %s: %s", g.effect, prose.Plural(len(g.names), "machine config")), codeList(g.names, maxNamesSize)}

	if len(g.changes) > 0 {
		blocks = append(blocks, codeBlock(g.changes, maxChangesSize))
	}

	if len(g.notes) > 0 {
		blocks = append(blocks, "Notes:", codeList(g.notes, maxNotesSize))
	}

	return strings.Join(blocks, "\n\n")
}
