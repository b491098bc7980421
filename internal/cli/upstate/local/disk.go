// SPDX-License-Identifier: Apache-2.0

package local

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
)

const (
	// maxLogSize is the size in bytes above which a log is rotated.
	maxLogSize = 10 << 20

	// leastFreeSpace, in bytes, covers the two files that etcd allocates for its log.
	leastFreeSpace = 150 << 20
)

// ManagerLogs returns the paths of the managers' logs in a state directory.
func ManagerLogs(directory string) (paths []string) {
	for _, p := range providers {
		paths = append(paths, filepath.Join(directory, LogDirectory, p.manager+".log"))
	}

	return paths
}

// RotateLogs copies each large log to NAME.log.1 and truncates it, which is safe because the processes only append.
func (s *State) RotateLogs() {
	entries, _ := os.ReadDir(s.Path(LogDirectory))

	for _, entry := range entries {
		if info, err := entry.Info(); err == nil && filepath.Ext(entry.Name()) == ".log" && info.Size() > maxLogSize {
			path := filepath.Join(s.Path(LogDirectory), entry.Name())

			// On a full disk, truncating matters more than the copy.
			if content, err := os.ReadFile(path); err == nil {
				_ = os.WriteFile(path+".1", content, 0o600)
			}

			_ = os.Truncate(path, 0)
		}
	}
}

// Explain adds advice to an error if the state's disk is nearly full, because a process then cannot log why it failed.
func (s *State) Explain(failure error) error {
	var disk syscall.Statfs_t

	full := syscall.Statfs(s.Dir, &disk) == nil && disk.Bavail*uint64(disk.Bsize) < leastFreeSpace
	if failure == nil || (!full && !errors.Is(failure, syscall.ENOSPC)) {
		return failure
	}

	return errors.Join(failure, fmt.Errorf("the disk of %s is full or nearly so: free %d MB, keep that directory, and run the command again", s.Dir, leastFreeSpace>>20))
}
