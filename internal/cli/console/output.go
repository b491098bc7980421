// SPDX-License-Identifier: Apache-2.0

package console

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"strings"
	"text/tabwriter"

	"golang.org/x/term"

	"github.com/maesh-dev/ichor/internal/core/text/prose"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

// Format is a value of the -o flag.
type Format string

// Output formats.
const (
	Text     Format = "text"
	YAML     Format = "yaml"
	JSON     Format = "json"
	Markdown Format = "markdown"
)

// CheckChoice returns an error unless the value of a flag is one of its choices.
func CheckChoice(flag, value string, choices []string) error {
	if !slices.Contains(choices, value) {
		return fmt.Errorf("--%s is %q: must be one of %s", flag, value, strings.Join(choices, ", "))
	}

	return nil
}

// Write writes a result as JSON or YAML. In any other format, it writes the text, with its control characters escaped.
func (f Format) Write(out io.Writer, result any, text string) error {
	return f.WriteExactly(out, result, prose.Printable(text))
}

// WriteExactly is like Write, but does not escape the text. It is for data, such as a machine config.
func (f Format) WriteExactly(out io.Writer, result any, text string) (err error) {
	data := []byte(text)

	if f == JSON || f == YAML {
		if data, err = Encode(f, result); err != nil {
			return err
		}
	}

	if _, err := out.Write(data); err != nil {
		return fmt.Errorf("write the output: %w", err)
	}

	return nil
}

// Encode encodes a YAML or JSON stream that kubectl can apply.
func Encode(format Format, objects ...any) ([]byte, error) {
	if format == YAML {
		return yamlsyntax.MarshalAll(objects...)
	}

	var out bytes.Buffer

	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "  ")

	for _, object := range objects {
		if err := encoder.Encode(object); err != nil {
			return nil, err
		}
	}

	return out.Bytes(), nil
}

// AlignColumns pads the tab-separated cells of the text.
func AlignColumns(text string, padding int) string {
	var out strings.Builder

	table := tabwriter.NewWriter(&out, 0, 0, padding, ' ', 0)
	_, _ = io.WriteString(table, prose.Printable(text)) // Writing to memory cannot fail.
	_ = table.Flush()

	return out.String()
}

// Width returns the number of columns of a terminal. Any other output has no limit.
func Width(out io.Writer) int {
	if file, isFile := out.(*os.File); isFile {
		if width, _, err := term.GetSize(int(file.Fd())); err == nil && width > 0 {
			return width
		}
	}

	return math.MaxInt
}

// PrintMessages writes lines such as "note: ..." to stderr. It ignores write errors, which it could not report.
func PrintMessages(stderr io.Writer, severity string, messages ...string) {
	for _, message := range messages {
		_, _ = fmt.Fprintf(stderr, "%s: %s\n", severity, prose.Printable(message))
	}
}
