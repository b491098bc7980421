// SPDX-License-Identifier: Apache-2.0

package tools

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// job is one running build.
type job struct {
	ctx       context.Context //nolint:containedctx // A job lives for one call and is passed to the catalog's functions.
	tool      tool
	identity  identity
	platform  string
	moduleDir string
	output    string
}

// goBuildEnvironment overrides the caller's settings that could change or break the build. The compiler's settings are
// the Makefile's, because any others would recompile every dependency that the tools share with Ichor.
var goBuildEnvironment = []string{
	"GOFLAGS=-trimpath -gcflags=all=-dwarf=false -tags=kustomize_disable_go_plugin_support,grpcnotrace",
	"CGO_ENABLED=0", "GOWORK=off", "GO111MODULE=on", "GOOS=", "GOARCH=", "GOEXPERIMENT=",
}

func (j job) run() error {
	if j.tool.make != nil {
		return j.tool.make(j)
	}
	args := append([]string{"build", "-modfile=" + j.tool.goModFile(), "-o", j.output},
		buildFlags(j.tool, j.identity.version)...)
	_, err := j.goCommand(append(args, j.tool.mainPackage)...)
	return err
}

// buildFlags affect only the linker.
func buildFlags(t tool, version string) []string {
	ldflags := []string{"-s", "-w"}
	major, minor := majorMinor(version)
	for _, p := range t.versionPackages {
		ldflags = append(ldflags,
			"-X", p+".gitVersion="+version,
			"-X", p+".gitMajor="+major,
			"-X", p+".gitMinor="+minor,
			"-X", p+".gitTreeState=clean",
		)
	}
	return []string{"-mod=readonly", "-buildvcs=false", "-ldflags=" + strings.Join(ldflags, " ")}
}

func majorMinor(version string) (major, minor string) {
	parts := strings.SplitN(strings.TrimPrefix(version, "v"), ".", 3)
	if len(parts) < 3 {
		return "", ""
	}
	return parts[0], parts[1]
}

// kustomizeModule renders a kustomization in a module's sources.
func kustomizeModule(module, directory string) func(job) error {
	return func(j job) error {
		moduleDir, err := j.download(module)
		if err != nil {
			return err
		}
		kustomization := filepath.Join(moduleDir, filepath.FromSlash(directory))
		j.platform = "" // kustomize runs on this computer.
		rendered, err := j.goCommand("-C", "../../..", "run", "-buildvcs=false", "./internal/tools/kustomize", kustomization)
		if err != nil {
			return err
		}
		return os.WriteFile(j.output, rendered, 0o644)
	}
}

// download returns the source directory of a dependency.
func (j job) download(module string) (string, error) {
	if _, err := j.goCommand("mod", "download", module); err != nil {
		return "", err
	}
	dir, err := j.goCommand("list", "-mod=readonly", "-m", "-f", "{{.Dir}}", module)
	return strings.TrimSpace(string(dir)), err
}

// goCommand runs the go command in the nested module and returns its stdout. An error includes stderr.
func (j job) goCommand(args ...string) ([]byte, error) {
	var stdout, stderr bytes.Buffer
	cmd := exec.CommandContext(j.ctx, "go", args...)
	cmd.Dir = j.moduleDir
	cmd.Env = append(os.Environ(), goBuildEnvironment...)
	if system, architecture, cross := strings.Cut(j.platform, "_"); cross {
		cmd.Env = append(cmd.Env, "GOOS="+system, "GOARCH="+architecture)
	}
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	// An interrupted go command ends its compilers; a killed one would leave them running.
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.WaitDelay = 20 * time.Second
	if err := cmd.Run(); err != nil {
		if j.ctx.Err() != nil {
			return nil, j.ctx.Err()
		}
		return nil, fmt.Errorf("go %s: %w\n%s", strings.Join(args, " "), err, lastLines(stderr.String(), 30))
	}
	return stdout.Bytes(), nil
}

func lastLines(s string, n int) string {
	lines := strings.Split(strings.TrimRight(s, "\n"), "\n")
	return strings.Join(lines[max(0, len(lines)-n):], "\n")
}
