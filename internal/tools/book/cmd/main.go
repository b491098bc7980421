// SPDX-License-Identifier: Apache-2.0

// Command cmd builds the manual as a website. make book runs it from the repository root.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"

	"github.com/maesh-dev/ichor/internal/tools/book"
)

func main() {
	output := flag.String("output", "_artifacts/book", "the directory to write, whose content is replaced")

	flag.Parse()

	if err := book.Build(context.Background(), "docs", *output); err != nil {
		fmt.Fprintln(os.Stderr, "book:", err)
		os.Exit(1)
	}
}
