// SPDX-License-Identifier: Apache-2.0

package secretsfile

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// Check rejects an existing path that is not a regular file. A terminal or pipe would expose the secrets.
func Check(name string) error {
	switch info, err := os.Lstat(name); {
	case name == "" || errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return fmt.Errorf("--secrets-file: %w", err)
	case !info.Mode().IsRegular():
		return fmt.Errorf("--secrets-file is %s: must be a regular file", name)
	default:
		return nil
	}
}

// WriteOnce is WritePrivate for a file that Git must ignore. It never replaces other content, which may have no copy.
func WriteOnce(name string, data []byte) error {
	switch present, err := os.ReadFile(name); {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return err
	case !bytes.Equal(present, data):
		return differentContentError(name)
	}

	return writeIgnored(name, data)
}

func differentContentError(name string) error {
	return fmt.Errorf("%s already exists with different content: delete it if it is no longer needed, or choose another file", name)
}

// WritePrivate atomically writes a file that only its owner can read.
func WritePrivate(name string, data []byte) error {
	file, err := os.CreateTemp(filepath.Dir(name), ".secret-*") // created with mode 0600
	if err != nil {
		return err
	}

	return Replace(name, file, data)
}

// Replace replaces a file atomically: it writes a temporary file of the same directory, closes it, and renames it.
func Replace(name string, temporary *os.File, data []byte) error {
	defer os.Remove(temporary.Name()) //nolint:errcheck // It is gone after a successful rename.

	_, err := temporary.Write(data)
	if err = errors.Join(err, temporary.Sync(), temporary.Close()); err != nil {
		return err
	}

	return os.Rename(temporary.Name(), name)
}
