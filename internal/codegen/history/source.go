// SPDX-License-Identifier: Apache-2.0

package history

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"strings"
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
	command.Dir = s.Dir
	command.Stdout = &out
	command.Stderr = &errOut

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
		return module{}, fmt.Errorf("module %s: go mod download reported no source directory", s.Module)
	}

	return found, nil
}
