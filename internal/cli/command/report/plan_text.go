// SPDX-License-Identifier: Apache-2.0

package report

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/mitchellh/go-wordwrap"
	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/cli/console"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// planText formats a Cluster's plan for a terminal of the given width. forTarget completes the commands in it.
func planText(p *analysis.ClusterPlan, width int, forTarget func(string) string) string {
	verb := "are"
	if p.Stale != "" {
		verb = "were"
	}

	lines := []string{fmt.Sprintf("Cluster %s/%s: %d of %d nodes %s up to date", p.Namespace, p.Cluster, p.UpToDate, p.Total, verb), p.Headline()}

	remarks := []string{p.Stage.Describe(time.Now()), p.Watch(time.Now()), p.Remark()}
	lines = append(lines, slices.DeleteFunc(remarks, func(line string) bool { return line == "" })...)

	if path := p.Path.String(); path != "" {
		lines = append(lines, "Upgrade path: "+path)
	}

	for _, warning := range p.Warnings {
		lines = append(lines, "Warning: "+warning)
	}

	return prose.JoinNonEmpty("\n", wrapped(lines, width, forTarget), planTable(p.Nodes, width), wrapped(blockerLines(p), width, forTarget)) + "\n"
}

// quotedCommand matches a command that the user may paste.
var quotedCommand = regexp.MustCompile(`'(clusterctl|talosctl)(\\.|[^'])*'`)

// wrapped word-wraps each line with a hanging indent. Quoted commands get their flags from forTarget and stay whole.
func wrapped(lines []string, width int, forTarget func(string) string) string {
	const indent, joiner = "  ", "\x00"

	var text strings.Builder

	for _, line := range lines {
		line = quotedCommand.ReplaceAllStringFunc(prose.InLine(forTarget(line)), strings.NewReplacer(" ", joiner).Replace)
		line = wordwrap.WrapString(line, uint(max(width-len(indent), 1)))
		text.WriteString(strings.NewReplacer("\n", "\n"+indent, joiner, " ").Replace(line) + "\n")
	}

	return text.String()
}

// blockerLines returns a line for each reason to wait, with its Machines. It does not repeat the headline's message.
func blockerLines(p *analysis.ClusterPlan) []string {
	blockers := groupedMessages{names: map[string][]string{}}

	for _, row := range p.Nodes {
		if strings.Contains(p.Headline(), "Machine "+row.Machine+":") {
			row.Message = ""
		} else if row.Message != "" && strings.Contains(p.Headline(), row.Message) {
			row.Message = "the same as above"
		}

		if wait := row.Wait(time.UTC); wait != "" {
			blockers.add(wait, row.Machine)
		}
	}

	return blockers.lines()
}

// groupedMessages collects each message once, with the names of the objects that it is about.
type groupedMessages struct {
	messages []string
	names    map[string][]string
}

func (g *groupedMessages) add(message, name string) {
	if g.names[message] == nil {
		g.messages = append(g.messages, message)
	}

	g.names[message] = append(g.names[message], name)
}

func (g *groupedMessages) lines() []string {
	return xslices.Map(g.messages, func(message string) string { return prose.Names(g.names[message]) + ": " + message })
}

func planTable(rows []schedule.Row, width int) string {
	table := [][]string{{"MACHINE", "NODE", "CURRENT", "TARGET", "OPERATION", "STEP"}}

	for _, row := range rows {
		if row.Current.Schematic == row.Target.Schematic {
			row.Current.Schematic = ""
			row.Target.Schematic = ""
		}

		table = append(table, []string{row.Machine, row.Node, row.Current.String(), row.Target.String(), string(row.Operation), string(row.Step)})
	}

	return fitted(table, width, "NODE", "OPERATION", "CURRENT")
}

// fitted formats a table, and drops optionalColumns one by one until it fits the width. The first row is the header.
func fitted(table [][]string, width int, optionalColumns ...string) string {
	tooWide := func(line string) bool { return len(line) > width }

	for _, optional := range optionalColumns {
		if !slices.ContainsFunc(strings.Split(aligned(table), "\n"), tooWide) {
			break
		}

		column := slices.Index(table[0], optional)
		for i := range table {
			table[i] = slices.Delete(table[i], column, column+1)
		}
	}

	return aligned(table)
}

func aligned(table [][]string) string {
	var text strings.Builder

	for _, cells := range table {
		cells = xslices.Map(cells, func(cell string) string { return prose.InLine(cmp.Or(cell, "-")) })
		text.WriteString(strings.Join(cells, "\t") + "\n")
	}

	return console.AlignColumns(text.String(), 3)
}
