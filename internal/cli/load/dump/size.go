// SPDX-License-Identifier: Apache-2.0

package dump

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
)

const (
	// maxSize limits a zip file, and the sum of all input after decompression. The YAML dump of 10,000 volumes has 134 MB.
	maxSize = 1 << 30

	// maxObjectSize limits what is parsed at once. By default, etcd stores objects of up to 1.5 MiB.
	maxObjectSize = 16 << 20

	// maxUntypedSize limits the items that wait for the kind of their list.
	maxUntypedSize = 128 << 20

	// maxPipeBuffer is the size above which piped input is copied to a temporary file.
	maxPipeBuffer = 4 << 20
)

var (
	errTooLarge = fmt.Errorf("the input exceeds the limit of %d GiB; "+
		"dump only the Nodes and longhorn.io objects, unzip a support bundle, or check the live cluster without -f", maxSize>>30)
	errObjectTooLarge = fmt.Errorf("an object exceeds the limit of %d MiB; use the output of kubectl get -o yaml or -o json", maxObjectSize>>20)
)

// reserve counts input against the limit before it is decoded.
func (l *loader) reserve(size int64) error {
	overflowed := size < 0
	if overflowed || size > l.remaining {
		return errTooLarge
	}

	l.remaining -= size

	return nil
}

// measure returns the content of r with its size, or errTooLarge. The caller must call release after reading it.
func measure(r io.Reader, limit int64) (content *io.SectionReader, release func(), err error) {
	if file, ok := r.(*os.File); ok {
		switch info, err := file.Stat(); {
		case err != nil || !info.Mode().IsRegular(): // Read it as a pipe, below.
		case info.Size() > limit:
			return nil, nil, errTooLarge
		default:
			return io.NewSectionReader(file, 0, info.Size()), func() {}, nil
		}
	}

	start, err := io.ReadAll(io.LimitReader(r, maxPipeBuffer))
	if err != nil {
		return nil, nil, err
	}

	if len(start) < maxPipeBuffer {
		return io.NewSectionReader(bytes.NewReader(start), 0, int64(len(start))), func() {}, nil
	}

	return spool(io.MultiReader(bytes.NewReader(start), r), limit)
}

// spool copies a pipe to a temporary file, so that oversized input is rejected in seconds and before it is decoded.
func spool(r io.Reader, limit int64) (content *io.SectionReader, release func(), err error) {
	file, err := os.CreateTemp("", "ichor-dump-")
	if err != nil {
		return nil, nil, spoolError(err)
	}

	// An interrupted command must not leave a copy behind. Windows removes only closed files, so release tries again.
	_ = os.Remove(file.Name())
	release = func() { _ = errors.Join(file.Close(), os.Remove(file.Name())) }

	size, err := io.Copy(file, io.LimitReader(r, limit+1))

	switch {
	case err != nil:
		err = spoolError(err)
	case size > limit:
		err = errTooLarge
	default:
		return io.NewSectionReader(file, 0, size), release, nil
	}

	release()

	return nil, nil, err
}

func spoolError(err error) error {
	return fmt.Errorf("copy to a temporary file: %w; set TMPDIR to a writable folder, or pass the dump as a file", err)
}
