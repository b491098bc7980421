// SPDX-License-Identifier: Apache-2.0

package tools

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// CacheEnv names the environment variable that overrides the cache directory.
const CacheEnv = "ICHOR_TEST_TOOLS"

// modulePath identifies the repository's root among the directories above the working directory.
const modulePath = "github.com/maesh-dev/ichor"

// A Builder builds tools and caches them. Builders in any number of processes may share a cache.
type Builder struct {
	// Sources is the directory that holds the nested modules.
	Sources string

	// Cache is the directory for built tools.
	Cache string

	// Platform, such as darwin_arm64, selects static and reproducible binaries for a release. Empty builds for this computer.
	Platform string

	// Kubernetes is a directory that LinkKubernetes has filled. If it is unset or has no links, the builder returns the
	// pinned version.
	Kubernetes string

	// Progress receives a line when a build starts, periodically while it runs, and when it ends. Cached tools produce no output.
	Progress io.Writer
}

// NewBuilder returns a builder for the repository that holds the working directory. The cache is the directory in the
// environment variable ICHOR_TEST_TOOLS, or ichor/test-tools in the user's cache directory.
func NewBuilder(progress io.Writer) (*Builder, error) {
	root, err := RepositoryRoot()
	if err != nil {
		return nil, err
	}
	cache := os.Getenv(CacheEnv)
	if cache == "" {
		user, err := os.UserCacheDir()
		if err != nil {
			return nil, fmt.Errorf("test tools: %w; set %s to a cache directory", err, CacheEnv)
		}
		cache = filepath.Join(user, "ichor", "test-tools")
	}
	cache, err = filepath.Abs(cache)
	if err != nil {
		return nil, fmt.Errorf("test tools: cache %s: %w", cache, err)
	}
	return &Builder{Sources: filepath.Join(root, "test", "tools"), Cache: cache, Kubernetes: os.Getenv(KubernetesEnv), Progress: progress}, nil
}

// Path returns the absolute path of the named tool, which is one of this package's constants, and builds it if it is
// not cached. Progress goes to stderr. An error names the tool and the cause.
func Path(ctx context.Context, name string) (string, error) {
	b, err := NewBuilder(os.Stderr)
	if err != nil {
		return "", err
	}
	return b.Path(ctx, name)
}

// Version returns the version of a tool, for instance v1.14.2, without building it.
func Version(name string) (string, error) {
	b, err := NewBuilder(os.Stderr)
	if err != nil {
		return "", err
	}
	i := slices.IndexFunc(catalog, func(t tool) bool { return t.name == name })
	if i < 0 {
		return "", fmt.Errorf("test tool %q: unknown, use one of %s", name, strings.Join(Names(), ", "))
	}
	id, err := b.identify(catalog[i])
	if err != nil {
		return "", fmt.Errorf("test tool %s: %w", name, err)
	}
	return id.version, nil
}

// Names lists every tool in the preferred build order.
func Names() []string {
	names := make([]string, 0, len(catalog))
	for _, t := range catalog {
		names = append(names, t.name)
	}
	return names
}

// Path returns the absolute path of the named tool, and builds it if it is not cached.
func (b *Builder) Path(ctx context.Context, name string) (string, error) {
	i := slices.IndexFunc(catalog, func(t tool) bool { return t.name == name })
	if i < 0 {
		return "", fmt.Errorf("test tool %q: unknown, use one of %s", name, strings.Join(Names(), ", "))
	}
	if linked := filepath.Join(b.Kubernetes, name); b.Kubernetes != "" && isFile(linked) {
		return linked, nil
	}
	t := catalog[i]
	id, err := b.identify(t)
	if err != nil {
		return "", fmt.Errorf("test tool %s: %w", name, err)
	}
	path := b.cached(id)
	if isFile(path) {
		return path, nil
	}
	if installed := findInstalled(ctx, searchPath(), name, id.version); installed != "" && b.Platform == "" {
		return installed, nil
	}
	if err := b.build(ctx, t, id, path); err != nil {
		return "", fmt.Errorf("test tool %s %s: %w", name, id.version, err)
	}
	return path, nil
}

// cached returns the path of a tool in the cache, whether or not it is built.
func (b *Builder) cached(id identity) string { return filepath.Join(b.Cache, id.directory(), id.name) }

// lock waits until no other process writes the named entry of the cache.
func (b *Builder) lock(ctx context.Context, name string) (unlock func(), err error) {
	if err := os.MkdirAll(b.Cache, 0o755); err != nil {
		return nil, err
	}
	return lockFile(ctx, filepath.Join(b.Cache, "."+name+".lock"), func() {
		b.printf("waiting for another process that builds %s\n", name)
	})
}

// build builds one tool under a lock, so that concurrent processes build it only once.
func (b *Builder) build(ctx context.Context, t tool, id identity, path string) error {
	unlock, err := b.lock(ctx, t.name)
	if err != nil {
		return err
	}
	defer unlock()
	if isFile(path) {
		return nil
	}

	if err := b.removeLeftovers(t); err != nil {
		return err
	}
	temporary, err := os.MkdirTemp(b.Cache, leftoverPrefix(t)+"*")
	if err != nil {
		return err
	}
	defer os.RemoveAll(temporary) //nolint:errcheck // A leftover is removed before the next build of this tool.
	if err := os.Chmod(temporary, 0o755); err != nil {
		return err
	}

	j := job{
		ctx: ctx, tool: t, identity: id, platform: b.Platform,
		moduleDir: filepath.Join(b.Sources, t.module),
		output:    filepath.Join(temporary, t.name),
	}
	start := time.Now()
	stop := b.showProgress(t, id, start)
	err = j.run()
	stop()
	if err != nil {
		return err
	}
	if err := os.Rename(temporary, filepath.Dir(path)); err != nil {
		return err
	}
	b.printf("built %s %s in %s\n", t.name, id.version, time.Since(start).Round(time.Second))
	return nil
}

// removeLeftovers deletes the files of killed builds of the same tool. The caller holds the tool's lock, so no build is running.
func (b *Builder) removeLeftovers(t tool) error {
	leftovers, err := filepath.Glob(filepath.Join(b.Cache, leftoverPrefix(t)+"*"))
	if err != nil {
		return err
	}
	for _, l := range leftovers {
		if err := os.RemoveAll(l); err != nil {
			return err
		}
	}
	return nil
}

func leftoverPrefix(t tool) string {
	return "." + t.name + ".partial-"
}

// progressInterval is long enough not to fill a CI log, and short enough to show that a long build is still running.
const progressInterval = 15 * time.Second

func (b *Builder) showProgress(t tool, id identity, start time.Time) (stop func()) {
	b.printf("building %s %s ...\n", t.name, id.version)
	done := make(chan struct{})
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		ticker := time.NewTicker(progressInterval)
		defer ticker.Stop()
		for {
			select {
			case <-done:
				return
			case <-ticker.C:
				b.printf("building %s %s ... %s\n", t.name, id.version, time.Since(start).Round(time.Second))
			}
		}
	}()
	return func() {
		close(done)
		<-stopped
	}
}

func (b *Builder) printf(format string, args ...any) {
	if b.Progress != nil {
		fmt.Fprintf(b.Progress, format, args...)
	}
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

// RepositoryRoot finds the repository's root above the working directory. This source file's path is unknown in a build
// with -trimpath.
func RepositoryRoot() (string, error) {
	start, err := os.Getwd()
	if err != nil {
		return "", fmt.Errorf("test tools: %w", err)
	}
	for dir := start; ; dir = filepath.Dir(dir) {
		content, err := os.ReadFile(filepath.Join(dir, "go.mod"))
		switch {
		case err == nil && bytes.HasPrefix(content, []byte("module "+modulePath+"\n")):
			return dir, nil
		case err != nil && !errors.Is(err, fs.ErrNotExist):
			return "", fmt.Errorf("test tools: %w", err)
		}
		if dir == filepath.Dir(dir) {
			return "", fmt.Errorf("test tools: %s is not inside a checkout of %s: run from within the repository",
				start, modulePath)
		}
	}
}
