// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// Output formats.
const (
	outputText     = "text"
	outputYAML     = "yaml"
	outputJSON     = "json"
	outputMarkdown = "markdown"
)

var outputFormats = []string{outputText, outputYAML, outputJSON}

// outputFlag is the -o flag.
type outputFlag struct {
	format string

	// extra are the command's own formats. write treats them as text.
	extra []string
}

func (o *outputFlag) formats() []string { return slices.Concat(outputFormats, o.extra) }

func (o *outputFlag) addTo(command *cobra.Command) {
	command.Flags().StringVarP(&o.format, "output", "o", outputText, "output format: "+strings.Join(o.formats(), ", "))

	if err := command.RegisterFlagCompletionFunc("output", cobra.FixedCompletions(o.formats(), cobra.ShellCompDirectiveNoFileComp)); err != nil {
		panic(err) // the flag was defined on the line before
	}
}

func (o *outputFlag) validate() error {
	if !slices.Contains(o.formats(), o.format) {
		return usagef("--output is %q: must be one of %s", o.format, strings.Join(o.formats(), ", "))
	}

	return nil
}

// write writes a result as JSON or YAML, or with text in the text format.
func (o *outputFlag) write(out io.Writer, result any, text func(io.Writer) error) error {
	// Buffer the output so that an error does not leave it half written.
	var buffer bytes.Buffer

	if o.format == outputJSON || o.format == outputYAML {
		data, err := encodeObject(o.format, result)
		if err != nil {
			return err
		}

		buffer.Write(data)
	} else if err := text(&buffer); err != nil {
		return err
	}

	if _, err := out.Write(buffer.Bytes()); err != nil {
		return fmt.Errorf("write the output: %w", err)
	}

	return nil
}
