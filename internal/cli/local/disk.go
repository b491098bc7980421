// SPDX-License-Identifier: Apache-2.0

package local

import (
	"errors"
	"fmt"
	"io"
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

// RotateLogs moves the content of each large log to NAME.log.1. The processes append, so they continue at the start of the file.
func (s *State) RotateLogs() {
	entries, _ := os.ReadDir(s.Path(LogDirectory))

	for _, entry := range entries {
		if info, err := entry.Info(); err == nil && filepath.Ext(entry.Name()) == ".log" && info.Size() > maxLogSize {
			path := filepath.Join(s.Path(LogDirectory), entry.Name())

			// On a full disk, truncating matters more than the copy.
			_ = copyFile(path, path+".1")
			_ = os.Truncate(path, 0)
		}
	}
}

func copyFile(from, to string) error {
	source, err := os.Open(from)
	if err != nil {
		return err
	}
	defer source.Close() //nolint:errcheck // It is only read.

	target, err := os.OpenFile(to, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}

	_, err = io.Copy(target, source)

	return errors.Join(err, target.Close())
}

// Explain adds the remedy to a failure on a full disk, where a process cannot even log its cause.
func (s *State) Explain(failure error) error {
	var disk syscall.Statfs_t

	full := syscall.Statfs(s.Dir, &disk) == nil && disk.Bavail*uint64(disk.Bsize) < leastFreeSpace
	if failure == nil || !full && !errors.Is(failure, syscall.ENOSPC) {
		return failure
	}

	return errors.Join(failure, fmt.Errorf("the disk of %s is full or nearly so: free %d MB, keep that directory, and run the command again", s.Dir, leastFreeSpace>>20))
}
