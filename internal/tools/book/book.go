// SPDX-License-Identifier: Apache-2.0

// Package book builds the manual in docs as a website, with mdBook.
//
// The pages are written for a repository host, so the book is built from a copy with other links. Its table of
// contents comes from docs/README.md.
package book

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
)

// RepositoryURL is where the book links to for a file that is not one of its pages.
const RepositoryURL = "https://github.com/maesh-dev/ichor/blob/main/"

//go:embed book.toml
var config []byte

var (
	// codeOrLink matches code too, so that text in code that looks like a link is not taken for one.
	codeOrLink = regexp.MustCompile("(?s)```.*?```|`[^`\n]*`|\\]\\([^)\\s]+\\)")
	indexEntry = regexp.MustCompile(`^- \[(.+)\]\((.+)\)$`)
	pageTitle  = regexp.MustCompile(`(?m)^# (.+)$`)
)

// Build writes the manual in the directory docs as a book to output. It needs mdbook and mdbook-mermaid on the PATH.
func Build(ctx context.Context, docs, output string) (err error) {
	output, err = filepath.Abs(output)
	if err != nil {
		return err
	}

	project, err := os.MkdirTemp("", "ichor-book")
	if err != nil {
		return err
	}

	defer func() { err = errors.Join(err, os.RemoveAll(project)) }()

	if err := writeProject(os.DirFS(docs), project); err != nil {
		return err
	}

	// This writes Mermaid's scripts, which the repository does not have.
	if err := run(ctx, "mdbook-mermaid", "install", project); err != nil {
		return err
	}

	return run(ctx, "mdbook", "build", "--dest-dir", output, project)
}

func run(ctx context.Context, program string, args ...string) error {
	output, err := exec.CommandContext(ctx, program, args...).CombinedOutput() //nolint:gosec // The programs are fixed.
	if err != nil {
		return fmt.Errorf("%s: %w\n%s", program, err, output)
	}

	// mdBook only warns of a placeholder such as <name> outside code, and drops it from the page.
	if strings.Contains(string(output), "WARN") {
		return fmt.Errorf("%s has warnings:\n%s", program, output)
	}

	return nil
}

// writeProject writes mdBook's input: its config, the table of contents, the pages and the images.
func writeProject(docs fs.FS, project string) error {
	summary, err := tableOfContents(docs)
	if err != nil {
		return err
	}

	files := map[string][]byte{"book.toml": config, "src/SUMMARY.md": []byte(summary)}

	err = fs.WalkDir(docs, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || !isInBook(name) {
			return err
		}

		content, err := fs.ReadFile(docs, name)
		if path.Ext(name) == ".md" {
			content = []byte(rewriteLinks(name, string(content)))
		}

		files["src/"+nameInBook(name)] = content

		return err
	})
	if err != nil {
		return err
	}

	for name, content := range files {
		file := filepath.Join(project, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o750); err != nil {
			return err
		}

		if err := os.WriteFile(file, content, 0o644); err != nil { //nolint:gosec // mdBook copies the mode to public files.
			return err
		}
	}

	return nil
}

// isInBook reports whether a path, relative to docs, is a page or an image of the book.
func isInBook(name string) bool {
	isPage := fs.ValidPath(name) && path.Ext(name) == ".md"

	return isPage || strings.HasPrefix(name, "images/")
}

// nameInBook renames README.md to index.md, because a web server shows index.html for a folder.
func nameInBook(name string) string {
	return strings.Replace(name, "README.md", "index.md", 1)
}

// rewriteLinks makes the relative links of a page work in the book.
func rewriteLinks(page, content string) string {
	return codeOrLink.ReplaceAllStringFunc(content, func(match string) string {
		target, isLink := strings.CutPrefix(match, "](")
		if !isLink || strings.HasPrefix(target, "#") || strings.Contains(target, "://") {
			return match
		}

		target = strings.TrimSuffix(target, ")")
		file, _, _ := strings.Cut(target, "#")

		if isInBook(path.Join(path.Dir(page), file)) {
			return "](" + nameInBook(target) + ")"
		}

		return "](" + RepositoryURL + path.Join("docs", path.Dir(page), target) + ")"
	})
}

// tableOfContents turns the sections and lists of docs/README.md into mdBook's SUMMARY.md.
func tableOfContents(docs fs.FS) (string, error) {
	index, err := fs.ReadFile(docs, "README.md")
	if err != nil {
		return "", err
	}

	var summary strings.Builder

	summary.WriteString("[Contents](index.md)\n")

	for line := range strings.SplitSeq(string(index), "\n") {
		if section, isSection := strings.CutPrefix(line, "## "); isSection {
			fmt.Fprintf(&summary, "\n# %s\n\n", section)
		}

		entry := indexEntry.FindStringSubmatch(line)
		if entry == nil || !isInBook(entry[2]) {
			continue
		}

		title, page := entry[1], entry[2]
		fmt.Fprintf(&summary, "- [%s](%s)\n", title, nameInBook(page))

		if path.Base(page) == "README.md" {
			if err := listFolder(&summary, docs, path.Dir(page)); err != nil {
				return "", err
			}
		}
	}

	return summary.String(), nil
}

// listFolder adds the pages of a folder that has its own README, below the entry of that README.
func listFolder(summary *strings.Builder, docs fs.FS, folder string) error {
	pages, err := fs.Glob(docs, folder+"/*.md")
	if err != nil {
		return err
	}

	for _, page := range pages {
		if path.Base(page) == "README.md" {
			continue
		}

		content, err := fs.ReadFile(docs, page)
		if err != nil {
			return err
		}

		title := pageTitle.FindSubmatch(content)
		if title == nil {
			return fmt.Errorf("docs/%s has no title", page)
		}

		fmt.Fprintf(summary, "  - [%s](%s)\n", title[1], page)
	}

	return nil
}
