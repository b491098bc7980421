// SPDX-License-Identifier: Apache-2.0

package history

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"strings"

	"github.com/blang/semver/v4"
)

// Source locates the source code of one machinery release.
type Source struct {
	// Dir is a directory in the module whose build list and go.sum pin the release.
	Dir string
	// Modfile is the go command's -modfile value. Empty means go.mod.
	Modfile string
	// Module is the path of the module that is read.
	Module string
}

// module is the output of go mod download -json.
type module struct {
	Path, Version, Dir, Error string
}

// fetch downloads the module into the module cache if needed, and returns its location.
func (s Source) fetch(ctx context.Context) (module, error) {
	args := []string{"mod", "download", "-json"}
	if s.Modfile != "" {
		args = append(args, "-modfile="+s.Modfile)
	}

	var out, errOut bytes.Buffer

	command := exec.CommandContext(ctx, "go", append(args, s.Module)...)
	command.Dir, command.Stdout, command.Stderr = s.Dir, &out, &errOut

	runErr := command.Run()

	var found module

	// Prefer the error in the JSON output, which is more specific than the exit status.
	if err := json.Unmarshal(out.Bytes(), &found); err == nil && found.Error != "" {
		return module{}, fmt.Errorf("module %s: %s", s.Module, found.Error)
	}

	if runErr != nil {
		return module{}, fmt.Errorf("module %s: %w: %s", s.Module, runErr, strings.TrimSpace(errOut.String()))
	}

	if found.Dir == "" {
		return module{}, fmt.Errorf("module %s: the go command does not say where its source is", s.Module)
	}

	return found, nil
}

// minorOf returns a module's minor version. The major version must be 1, because the table stores only minors.
func minorOf(m module) (int, error) {
	version, err := semver.Parse(strings.TrimPrefix(m.Version, "v"))
	if err != nil {
		return 0, fmt.Errorf("module %s: version %q: %w", m.Path, m.Version, err)
	}

	if version.Major != 1 {
		return 0, fmt.Errorf("module %s: version %s: the table of first versions knows minors of 1 only", m.Path, m.Version)
	}

	return int(version.Minor), nil //nolint:gosec // a minor is far below the limit
}
