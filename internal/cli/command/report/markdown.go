// SPDX-License-Identifier: Apache-2.0

package report

import (
	"fmt"
	"strings"

	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// maxBackticks limits a run of backticks, because GitHub does not recognize very long code delimiters.
const maxBackticks = 16

func printableLine(text string) string {
	text = prose.InLine(strings.ToValidUTF8(text, "\ufffd"))
	text = strings.ReplaceAll(text, strings.Repeat("`", maxBackticks), strings.Repeat(`\u0060`, maxBackticks))

	return prose.Shorten(text)
}

// delimiter extends a run of backticks until the text does not contain it.
func delimiter(backticks, text string) string {
	for strings.Contains(text, backticks) {
		backticks += "`"
	}

	return backticks
}

// codeList returns a list with a code span per item. Its length is at most limit, plus the markup of one more item.
func codeList(items []string, limit int) string {
	lines := make([]string, len(items))

	for i, item := range items {
		item = printableLine(item)
		lines[i] = fmt.Sprintf("- %[1]s %[2]s %[1]s", delimiter("`", item), item)
	}

	return joinWithin(lines, limit, "- and %d more")
}

// codeBlock returns a fenced block. It is at most limit long, plus the fences and a line that counts the omitted ones.
func codeBlock(lines []string, limit int) string {
	content := joinWithin(xslices.Map(lines, printableLine), limit, "... and %d more lines")

	return fmt.Sprintf("%[1]stext\n%[2]s\n%[1]s", delimiter("```", content), content)
}

// joinWithin joins the lines that fit into limit bytes. more is the format of a last line that counts the others.
func joinWithin(lines []string, limit int, more string) string {
	for i, line := range lines {
		limit -= len(line) + 1
		if limit < 0 {
			return strings.Join(append(lines[:i:i], fmt.Sprintf(more, len(lines)-i)), "\n")
		}
	}

	return strings.Join(lines, "\n")
}
