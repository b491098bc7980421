// SPDX-License-Identifier: Apache-2.0

package tools

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/onsi/gomega/gbytes"

	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// fakeCatalog replaces the catalog with one small program that builds quickly and offline. Its module requires only
// itself, which gives the tool a version.
func fakeCatalog(t *testing.T) *Builder {
	t.Helper()
	sources := t.TempDir()
	write(t, filepath.Join(sources, "small", "go.mod"), "module example.org/small\n\ngo 1.26.0\n\nrequire example.org/small v1.2.3\n")
	write(t, filepath.Join(sources, "small", "main.go"), "package main\n\nvar gitVersion string\n\nfunc main() { print(gitVersion) }\n")
	previous := catalog
	catalog = []tool{{
		name: "small", module: "small", versionOf: "example.org/small", mainPackage: ".", versionPackages: []string{"main"},
	}}
	t.Cleanup(func() { catalog = previous })
	return &Builder{Sources: sources, Cache: filepath.Join(t.TempDir(), "cache"), Progress: &bytes.Buffer{}}
}

func TestToolIsBuiltOnceAndCached(t *testing.T) {
	b := fakeCatalog(t)
	path := mustPath(t, b, "small")
	check.Equal(t, "v1.2.3", run(t, path))
	first := modified(t, path)

	b.Progress.(*bytes.Buffer).Reset()
	if again := mustPath(t, b, "small"); again != path || modified(t, again) != first {
		t.Errorf("the second call built %s again", again)
	}
	if progress := b.Progress.(*bytes.Buffer).String(); progress != "" {
		t.Errorf("a call that builds nothing prints %q, want nothing", progress)
	}

	write(t, filepath.Join(b.Sources, "small", "main.go"), "package main\n\nfunc main() { print(\"changed\") }\n")
	changed := mustPath(t, b, "small")
	if changed == path {
		t.Fatal("a changed source did not change the path")
	}
	check.Equal(t, "changed", run(t, changed))
	if !isFile(path) {
		t.Error("the earlier build is gone, although another checkout may use it")
	}
}

func TestConcurrentBuildsShareOneResult(t *testing.T) {
	b := fakeCatalog(t)
	progress := gbytes.NewBuffer() // safe for concurrent writes
	b.Progress = progress
	paths := make([]string, 4)
	var group sync.WaitGroup
	for i := range paths {
		group.Go(func() {
			path, err := b.Path(t.Context(), "small")
			if err != nil {
				t.Error(err)
			}
			paths[i] = path
		})
	}
	group.Wait()
	check.Equal(t, paths[:1], slices.Compact(slices.Clone(paths)))
	if n := bytes.Count(progress.Contents(), []byte("built small")); n != 1 {
		t.Errorf("built %d times, want once:\n%s", n, progress.Contents())
	}
}

func TestFailedBuildLeavesNoFilesInTheCache(t *testing.T) {
	b := fakeCatalog(t)
	write(t, filepath.Join(b.Sources, "small", "main.go"), "package main\n\nfunc main() { missing() }\n")
	_, err := b.Path(t.Context(), "small")
	check.ErrorContains(t, err, "test tool small v1.2.3")
	check.ErrorContains(t, err, "undefined: missing")

	left, err := fs.Glob(os.DirFS(b.Cache), "*")
	check.NoError(t, err)
	check.Equal(t, []string{".small.lock"}, left)
}

func TestNextBuildDeletesFilesLeftByAKilledBuild(t *testing.T) {
	b := fakeCatalog(t)
	leftover := filepath.Join(b.Cache, leftoverPrefix(catalog[0])+"123")
	write(t, filepath.Join(leftover, "small"), "half a program")
	mustPath(t, b, "small")
	if _, err := os.Stat(leftover); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("%s is still there: %v", leftover, err)
	}
}

func TestWaitingForLockEndsWithContext(t *testing.T) {
	b := fakeCatalog(t)
	check.NoError(t, os.MkdirAll(b.Cache, 0o755))
	unlock, err := lockFile(t.Context(), filepath.Join(b.Cache, ".small.lock"), func() {})
	check.NoError(t, err)
	defer unlock()
	ctx, cancel := context.WithTimeout(t.Context(), 150*time.Millisecond)
	defer cancel()
	if _, err := b.Path(ctx, "small"); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("error %v, want a deadline that passed", err)
	}
	check.Contains(t, b.Progress.(*bytes.Buffer).String(), "waiting for another process that builds small")
}

func TestUnknownToolErrorListsTheValidNames(t *testing.T) {
	_, err := Path(t.Context(), "kube-scheduler")
	check.ErrorContains(t, err, `"kube-scheduler"`)
	check.ErrorContains(t, err, Etcd)
}

func TestEveryOlderTalosMinorPinsItsFirstMachinery(t *testing.T) {
	for _, minor := range version.Older() {
		if got, err := Version(Validator(minor)); got != minor.Talos().String() {
			t.Errorf("test/tools/machinery must pin Talos' pkg/machinery %s (docs/new-talos-minor.md): got %q, %v", minor.Talos(), got, err)
		}
	}
}

// The test compares the tool catalog with the go.mod files, and builds no tool.
func TestEveryCatalogToolHasAPinnedVersionAndItsOwnCacheDirectory(t *testing.T) {
	b, err := NewBuilder(nil)
	check.NoError(t, err)
	seen := map[string]bool{}
	for _, row := range catalog {
		t.Run(row.name, func(t *testing.T) {
			id, err := b.identify(row)
			check.NoError(t, err)
			if !strings.HasPrefix(id.version, "v") || len(id.sum) != 12 {
				t.Errorf("identity %+v", id)
			}
			if (row.mainPackage == "") == (row.make == nil) {
				t.Error("exactly one of mainPackage and make must be set")
			}
			if seen[id.directory()] {
				t.Errorf("directory %s is another row's too", id.directory())
			}
			seen[id.directory()] = true
		})
	}
}

func mustPath(t *testing.T, b *Builder, name string) string {
	t.Helper()
	path, err := b.Path(t.Context(), name)
	check.NoError(t, err)
	return path
}

func write(t *testing.T, path, content string) {
	t.Helper()
	check.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
	check.NoError(t, os.WriteFile(path, []byte(content), 0o644))
}

func run(t *testing.T, path string) string {
	t.Helper()
	output, err := exec.Command(path).CombinedOutput()
	check.NoError(t, err, path, output)
	return string(output)
}

func modified(t *testing.T, path string) time.Time {
	t.Helper()
	info, err := os.Stat(path)
	check.NoError(t, err)
	return info.ModTime()
}
