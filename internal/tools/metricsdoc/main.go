// SPDX-License-Identifier: Apache-2.0

// Command metricsdoc writes the table of metrics into the documentation, between two comments. `make generate` runs it.
package main

import (
	"fmt"
	"os"
	"strings"

	"github.com/maesh-dev/ichor/internal/controller/metrics"
)

const (
	page  = "docs/observability.md"
	begin = "<!-- begin of the generated table of metrics: make generate-metrics -->\n"
	end   = "<!-- end of the generated table of metrics -->\n"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintf(os.Stderr, "metricsdoc: %s: %v\n", page, err)
		os.Exit(1)
	}
}

func run() error {
	content, err := os.ReadFile(page)
	if err != nil {
		return err
	}

	before, rest, hasBegin := strings.Cut(string(content), begin)

	_, after, hasEnd := strings.Cut(rest, end)
	if !hasBegin || !hasEnd {
		return fmt.Errorf("the line %q or the line %q is missing", begin, end)
	}

	return os.WriteFile(page, []byte(before+begin+"\n"+metrics.Markdown()+"\n"+end+after), 0o644)
}
