// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"

	"github.com/maesh-dev/ichor/internal/text/yamlsyntax"
)

// Output formats.
const (
	outputText     = "text"
	outputYAML     = "yaml"
	outputJSON     = "json"
	outputMarkdown = "markdown"
)

// outputFlag is the -o flag.
type outputFlag struct{ format string }

// addTo adds the flag, and validates it before the command runs. write treats the command's extra formats as text.
func (o *outputFlag) addTo(command *cobra.Command, extra ...string) {
	formats := append([]string{outputText, outputYAML, outputJSON}, extra...)

	command.Flags().StringVarP(&o.format, "output", "o", outputText, "output format: "+strings.Join(formats, ", "))
	completeChoices(command, "output", formats)

	command.PreRunE = func(*cobra.Command, []string) error { return checkChoice("output", o.format, formats) }
}

// completeChoices registers the shell completion of a flag that the command has already defined.
func completeChoices(command *cobra.Command, flag string, choices []string) {
	utilruntime.Must(command.RegisterFlagCompletionFunc(flag, cobra.FixedCompletions(choices, cobra.ShellCompDirectiveNoFileComp)))
}

func checkChoice(flag, value string, choices []string) error {
	if !slices.Contains(choices, value) {
		return usagef("--%s is %q: must be one of %s", flag, value, strings.Join(choices, ", "))
	}

	return nil
}

// write writes a result as JSON or YAML. In any other format, it writes the text.
func (o *outputFlag) write(out io.Writer, result any, text string) (err error) {
	data := []byte(text)

	if o.format == outputJSON || o.format == outputYAML {
		if data, err = encodeObjects(o.format, result); err != nil {
			return err
		}
	}

	if _, err := out.Write(data); err != nil {
		return fmt.Errorf("write the output: %w", err)
	}

	return nil
}

// encodeObjects encodes a YAML or JSON stream that kubectl can apply.
func encodeObjects(format string, objects ...any) ([]byte, error) {
	if format == outputYAML {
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

// alignColumns pads the tab-separated cells of the text.
func alignColumns(text string, padding int) string {
	var out strings.Builder

	table := tabwriter.NewWriter(&out, 0, 0, padding, ' ', 0)
	_, _ = io.WriteString(table, text) // Writing to memory cannot fail.
	_ = table.Flush()

	return out.String()
}

// printMessages writes lines such as "note: ..." to stderr. Write errors are ignored, because there is nowhere to report them.
func printMessages(stderr io.Writer, severity string, messages ...string) {
	for _, message := range messages {
		_, _ = fmt.Fprintf(stderr, "%s: %s\n", severity, message)
	}
}
