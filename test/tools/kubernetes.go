// SPDX-License-Identifier: Apache-2.0

package tools

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/blang/semver/v4"
)

// KubernetesEnv names a directory that LinkKubernetes has filled. Its binaries then replace the pinned ones.
const KubernetesEnv = "ICHOR_TEST_KUBERNETES"

// oldestKubernetesMinor is the minor of the oldest Kubernetes that Ichor supports in a management cluster.
const oldestKubernetesMinor = 33

// installTimeout ends a download that hangs. By then, a build from source would have finished.
const installTimeout = 5 * time.Minute

// kubernetesTools must have the same version, because Kubernetes limits their skew.
var kubernetesTools = []string{KubeAPIServer, KubeControllerManager, Kubectl}

// kubernetesRelease is a complete set of kubernetesTools. The zero value is none.
type kubernetesRelease struct {
	version string
	paths   []string
}

func (r kubernetesRelease) found() bool { return len(r.paths) == len(kubernetesTools) }

// LinkKubernetes fills dir with links to a supported Kubernetes that needs no compiling, and reports its version. It
// takes the cached build of the pinned version, an installed one, or conda-forge's, in that order. If there is none,
// dir stays empty, and Path builds the pinned version.
func (b *Builder) LinkKubernetes(ctx context.Context, dir string) error {
	if err := errors.Join(os.RemoveAll(dir), os.MkdirAll(dir, 0o755)); err != nil {
		return err
	}
	pinned, err := b.cachedKubernetes()
	if err != nil {
		return err
	}

	release := pinned
	if !release.found() {
		release = findKubernetes(ctx, searchPath())
	}
	if !release.found() {
		release, err = b.condaKubernetes(ctx)
	}
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case err != nil:
		b.printf("Using Kubernetes %s, which takes minutes to build from source, because no supported version is installed and %v\n", pinned.version, err)
		return nil
	}

	b.printf("Using Kubernetes %s from %s\n", release.version, release.paths[0])
	for _, path := range release.paths {
		if err := os.Symlink(path, filepath.Join(dir, filepath.Base(path))); err != nil {
			return err
		}
	}
	return nil
}

// cachedKubernetes returns the pinned version, with those of its binaries that are already built.
func (b *Builder) cachedKubernetes() (release kubernetesRelease, err error) {
	for _, name := range kubernetesTools {
		id, err := b.identify(kubernetes(name))
		if err != nil {
			return release, fmt.Errorf("test tool %s: %w", name, err)
		}
		release.version = id.version
		if path := b.cached(id); isFile(path) {
			release.paths = append(release.paths, path)
		}
	}
	return release, nil
}

// findKubernetes returns the first supported version of which dirs have every binary.
func findKubernetes(ctx context.Context, dirs []string) kubernetesRelease {
	for _, dir := range dirs {
		release := kubernetesRelease{version: installedVersion(ctx, dir, KubeAPIServer)}
		if parsed, err := semver.ParseTolerant(release.version); err != nil || parsed.Minor < oldestKubernetesMinor {
			continue
		}
		for _, name := range kubernetesTools {
			if path := findInstalled(ctx, dirs, name, release.version); path != "" {
				release.paths = append(release.paths, path)
			}
		}
		if release.found() {
			return release
		}
	}
	return kubernetesRelease{}
}

// condaKubernetes returns conda-forge's Kubernetes from the cache, and first installs it there if it is missing or incomplete.
func (b *Builder) condaKubernetes(ctx context.Context) (kubernetesRelease, error) {
	root := filepath.Join(b.Cache, "conda-forge")
	prefix := filepath.Join(root, "kubernetes")
	dirs := []string{filepath.Join(prefix, "bin")}

	unlock, err := b.lock(ctx, "conda-forge")
	if err != nil {
		return kubernetesRelease{}, fmt.Errorf("the cache cannot be locked: %w", err)
	}
	defer unlock()
	if release := findKubernetes(ctx, dirs); release.found() {
		return release, nil
	}

	if err := b.installKubernetes(ctx, root, prefix); err != nil {
		return kubernetesRelease{}, err
	}
	if release := findKubernetes(ctx, dirs); release.found() {
		return release, nil
	}
	return kubernetesRelease{}, fmt.Errorf("the binaries that micromamba installed in %s do not run, or differ in version", prefix)
}

// installKubernetes runs micromamba, with its downloads in root and without the user's channels.
func (b *Builder) installKubernetes(ctx context.Context, root, prefix string) error {
	micromamba, err := exec.LookPath("micromamba")
	if err != nil {
		return errors.New("micromamba is not on the PATH")
	}
	if err := os.RemoveAll(root); err != nil {
		return fmt.Errorf("an incomplete installation cannot be removed: %w", err)
	}

	b.printf("Installing Kubernetes from conda-forge into %s\n", root)
	ctx, cancel := context.WithTimeout(ctx, installTimeout)
	defer cancel()
	command := exec.CommandContext(ctx, micromamba, "create", "--quiet", "--yes", "--root-prefix", root, "--prefix", prefix,
		"--override-channels", "--channel", "conda-forge", fmt.Sprintf("kubernetes>=1.%d", oldestKubernetesMinor))
	command.WaitDelay = time.Second
	if output, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("micromamba failed: %w\n%s", err, lastLines(strings.TrimSpace(string(output)), 5))
	}
	return nil
}
