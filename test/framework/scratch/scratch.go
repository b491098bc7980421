// SPDX-License-Identifier: Apache-2.0

package scratch

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"
)

const (
	// prefix begins the name of each directory.
	prefix = "ichor-run-"

	// Files with logExtension in an abandoned directory are kept for logLife after their last write.
	logExtension = ".log"
	logLife      = 24 * time.Hour
)

var (
	sweepOnce sync.Once

	mu sync.Mutex
	// locks holds the locks on this process's directories. The kernel releases them even if the process is killed.
	locks = map[string]*os.File{}
)

// Dir creates a directory named after purpose. The caller must call Remove.
func Dir(purpose string) (string, error) {
	sweepOnce.Do(sweep)

	for {
		dir, err := os.MkdirTemp("", prefix+purpose+"-")
		if err != nil {
			return "", err
		}

		lock, err := lockDir(dir, 0)
		if errors.Is(err, fs.ErrNotExist) {
			continue // another process swept it before it was locked
		}

		if err != nil {
			return "", fmt.Errorf("lock %s: %w", dir, err)
		}

		mu.Lock()
		defer mu.Unlock()

		locks[dir] = lock

		return dir, nil
	}
}

// Remove recursively deletes a directory created by Dir. It does nothing if dir is "".
func Remove(dir string) error {
	if dir == "" {
		return nil
	}

	mu.Lock()
	defer mu.Unlock()

	err := os.RemoveAll(dir)

	if lock := locks[dir]; lock != nil {
		delete(locks, dir)

		err = errors.Join(err, lock.Close())
	}

	return err
}

// lockDir locks a directory and verifies that it still exists.
func lockDir(dir string, how int) (*os.File, error) {
	lock, err := os.Open(dir)
	if err != nil {
		return nil, err
	}

	if err = syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|how); err == nil {
		_, err = os.Stat(dir)
	}

	if err != nil {
		return nil, errors.Join(err, lock.Close())
	}

	return lock, nil
}

// sweep removes abandoned directories. It ignores errors: the directory either belongs to another user or is retried by
// the next sweep.
func sweep() {
	left, err := filepath.Glob(filepath.Join(os.TempDir(), prefix+"*"))
	if err != nil {
		return
	}

	for _, dir := range left {
		lock, err := lockDir(dir, syscall.LOCK_NB)
		if err != nil {
			continue // still in use
		}

		if !keepLogs(dir) {
			_ = os.RemoveAll(dir)
		}

		_ = lock.Close()
	}
}

// keepLogs deletes all files in dir except recent logs, and reports whether any remain.
func keepLogs(dir string) (kept bool) {
	_ = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return nil //nolint:nilerr // The other entries are still checked.
		}

		info, err := entry.Info()
		if err == nil && strings.HasSuffix(path, logExtension) && time.Since(info.ModTime()) < logLife {
			kept = true

			return nil
		}

		_ = os.Remove(path)

		return nil
	})

	return kept
}
