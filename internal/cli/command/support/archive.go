// SPDX-License-Identifier: Apache-2.0

package support

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/cli/parallel"
)

const (
	// maxArchive limits the files of the archive, in bytes before compression.
	maxArchive = 100 << 20

	missingFile = "missing.txt"
)

// archive returns the files below a directory as a compressed tar archive, and the lines of its missingFile.
func (c *collector) archive(directory string, limit int) (content []byte, missing []string, err error) {
	var buffer bytes.Buffer

	compressor := gzip.NewWriter(&buffer)
	archive := tar.NewWriter(compressor)
	now := time.Now().Truncate(time.Second) // The format would round it into the future.

	add := func(path string, content []byte) error {
		headerErr := archive.WriteHeader(&tar.Header{Name: directory + "/" + path, Mode: 0o600, Size: int64(len(content)), ModTime: now})
		_, err := archive.Write(content)

		return errors.Join(headerErr, err)
	}

	m := c.secrets.masker()
	missing = xslices.Map(c.missing, m.known.Replace)

	for i, rendered := range renderAll(c.files, m) {
		switch path := c.files[i].path; {
		case rendered == nil:
			missing = append(missing, "Left out "+path+": it cannot be masked")
		case len(rendered) > limit:
			missing = append(missing, fmt.Sprintf("Left out %s: the archive has reached its limit of %d MiB", path, maxArchive>>20))
		default:
			limit -= len(rendered)
			err = errors.Join(err, add(path, rendered))
		}
	}

	list := strings.Join(slices.Concat(missing, []string{""}), "\n")
	err = errors.Join(err, add(missingFile, []byte(list)), archive.Close(), compressor.Close())

	return buffer.Bytes(), missing, err
}

// renderAll returns the content of each file, or nil instead of an error, which may quote a secret.
func renderAll(files []file, m masker) [][]byte {
	contents, _ := parallel.Map(files, func(f file) ([]byte, error) {
		content, err := f.render(m)
		if err != nil {
			return nil, err
		}

		return append([]byte{}, content...), nil
	})

	return contents
}
