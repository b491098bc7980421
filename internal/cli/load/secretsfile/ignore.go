// SPDX-License-Identifier: Apache-2.0

package secretsfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

var specialToGit = regexp.MustCompile(`[\\*?[ ]`)

// setIgnored adds a file to the .gitignore beside it, or removes it, even if the repository does not exist yet.
func setIgnored(name string, ignored bool) error {
	list := filepath.Join(filepath.Dir(name), ".gitignore")
	pattern := "/" + specialToGit.ReplaceAllString(filepath.Base(name), `\$0`)

	content, err := os.ReadFile(list)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("keep %s out of Git: %w", name, err)
	}

	lines := slices.Collect(strings.Lines(string(content)))
	isPattern := func(line string) bool { return strings.TrimRight(line, "\r\n") == pattern }

	if slices.ContainsFunc(lines, isPattern) == ignored {
		return nil
	}

	text := strings.Join(slices.DeleteFunc(lines, isPattern), "")
	if text != "" && !strings.HasSuffix(text, "\n") {
		text += "\n"
	}

	if ignored {
		text += pattern + "\n"
	}

	if err := os.WriteFile(list, []byte(text), 0o644); err != nil { //nolint:gosec // It names the file, and holds no secret.
		return fmt.Errorf("update the entry of %s: %w", name, err)
	}

	return nil
}

// writeIgnored writes a file of unencrypted secrets that Git never sees.
func writeIgnored(name string, data []byte) error {
	if err := setIgnored(name, true); err != nil {
		return err
	}

	return WritePrivate(name, data)
}
