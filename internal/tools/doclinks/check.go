// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
)

var (
	fence   = regexp.MustCompile("^\\s*(```|~~~)")
	code    = regexp.MustCompile("`[^`]*`")
	link    = regexp.MustCompile(`\]\(\s*<?([^)\s>]+)>?[^)]*\)`)
	heading = regexp.MustCompile(`^#{1,6}\s+(.*?)\s*#*$`)

	notInAnchor = regexp.MustCompile(`[^\pL\p{Nd}_-]`)
)

// check returns one "file:line: problem" entry per broken link.
func check(root fs.FS) ([]string, error) {
	var broken []string
	err := fs.WalkDir(root, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && name != "." && (strings.HasPrefix(d.Name(), ".") || slices.Contains(skipped, d.Name())):
			return fs.SkipDir
		case d.IsDir() || path.Ext(name) != ".md":
			return nil
		}
		lines, err := prose(root, name)
		if err != nil {
			return err
		}
		for i, line := range lines {
			for _, m := range link.FindAllStringSubmatch(code.ReplaceAllString(line, ""), -1) {
				if err := resolve(root, name, m[1]); err != nil {
					broken = append(broken, fmt.Sprintf("%s:%d: link %q: %v", name, i+1, m[1], err))
				}
			}
		}
		return nil
	})
	return broken, err
}

// skipped lists directories of build output and test data.
var skipped = []string{"bin", "node_modules", "testdata", "_artifacts"}

// prose returns a file's lines. It blanks fenced code, preserving line numbers.
func prose(root fs.FS, name string) ([]string, error) {
	data, err := fs.ReadFile(root, name)
	if err != nil {
		return nil, err
	}
	lines := strings.Split(string(data), "\n")
	fenced := false
	for i, line := range lines {
		if fence.MatchString(line) {
			fenced = !fenced
			lines[i] = ""
		} else if fenced {
			lines[i] = ""
		}
	}
	return lines, nil
}

func resolve(root fs.FS, from, target string) error {
	u, err := url.Parse(target)
	if err != nil {
		return err
	}
	if u.Scheme != "" || u.Host != "" {
		return nil
	}
	to := from
	if u.Path != "" {
		if strings.HasPrefix(u.Path, "/") {
			return errors.New("starts at the root of the host that shows the page: make it relative")
		}
		to = path.Join(path.Dir(from), u.Path)
	}
	if !fs.ValidPath(to) {
		return errors.New("leaves the repository")
	}
	if _, err := fs.Stat(root, to); err != nil {
		return errors.New("no such file or directory")
	}
	if u.Fragment == "" || path.Ext(to) != ".md" {
		return nil
	}
	lines, err := prose(root, to)
	if err != nil {
		return err
	}
	if !slices.Contains(anchors(lines), u.Fragment) {
		return fmt.Errorf("%s has no heading with that anchor", to)
	}
	return nil
}

// anchors returns each heading's URL fragment as common Markdown hosts generate it: lowercase, with hyphens for spaces,
// no punctuation, and "-1", "-2", ... appended to duplicates.
func anchors(lines []string) []string {
	var all []string
	seen := map[string]int{}
	for _, line := range lines {
		m := heading.FindStringSubmatch(line)
		if m == nil {
			continue
		}
		slug := strings.ToLower(notInAnchor.ReplaceAllString(strings.ReplaceAll(m[1], " ", "-"), ""))
		n := seen[slug]
		seen[slug]++
		if n > 0 {
			slug = fmt.Sprintf("%s-%d", slug, n)
		}
		all = append(all, slug)
	}
	return all
}
