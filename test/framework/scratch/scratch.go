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

	// logExtension and logLife say what stays of a process that did not end in order, and for how long after it was written.
	logExtension = ".log"
	logLife      = 24 * time.Hour
)

var (
	sweepOnce sync.Once

	mu sync.Mutex
	// locks are those of this process's directories. The kernel drops them when it ends, however it does.
	locks = map[string]*os.File{}
)

// Dir makes a directory, whose name tells what it is for. Remove it.
func Dir(purpose string) (string, error) {
	sweepOnce.Do(sweep)

	for {
		dir, err := os.MkdirTemp("", prefix+purpose+"-")
		if err != nil {
			return "", err
		}

		lock, err := lockDir(dir, 0)
		if errors.Is(err, fs.ErrNotExist) {
			continue // another process took it for one that was left, before it was locked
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

// Remove removes a directory that Dir has made, with all that is in it. An empty name is none.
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

// lockDir locks a directory that is there, and still is when it is locked.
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

// sweep removes what processes have left that are gone. What cannot be removed is another user's, or the next one's to remove.
func sweep() {
	left, err := filepath.Glob(filepath.Join(os.TempDir(), prefix+"*"))
	if err != nil {
		return
	}

	for _, dir := range left {
		lock, err := lockDir(dir, syscall.LOCK_NB)
		if err != nil {
			continue // its process lives
		}

		if !keepLogs(dir) {
			_ = os.RemoveAll(dir)
		}

		_ = lock.Close()
	}
}

// keepLogs removes everything from a directory but logs that are young, and tells whether there are any.
func keepLogs(dir string) (kept bool) {
	_ = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return nil //nolint:nilerr // The rest is looked at all the same.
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
