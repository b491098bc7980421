// SPDX-License-Identifier: Apache-2.0

// Command doclinks checks that Markdown links in a directory tree point to existing files, directories and headings. It
// does not fetch external URLs. make verify-docs runs it from the repository root.
package main

import (
	"fmt"
	"os"
)

func main() {
	root := "."
	if len(os.Args) > 1 {
		root = os.Args[1]
	}
	broken, err := check(os.DirFS(root))
	if err != nil {
		fmt.Fprintln(os.Stderr, "doclinks:", err)
		os.Exit(2)
	}
	for _, b := range broken {
		fmt.Fprintln(os.Stderr, b)
	}
	if len(broken) > 0 {
		os.Exit(1)
	}
}
