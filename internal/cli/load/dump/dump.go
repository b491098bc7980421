// SPDX-License-Identifier: Apache-2.0

package dump

import (
	"archive/zip"
	"fmt"
	"io"
	"os"

	"github.com/maesh-dev/ichor/internal/adapter/longhornapi"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
)

const (
	stdinName    = "-"
	zipSignature = "PK\x03\x04"
)

// Files are the inputs that together describe one cluster.
type Files struct {
	// Names are files, folders, zip files, or "-" for Stdin.
	Names []string
	Stdin io.Reader

	// Note reports files that were skipped.
	Note func(message string)
}

// Read returns the state of the cluster that the files describe. Errors name the file.
func Read(files Files) (*longhorn.State, error) {
	l := &loader{Files: files, remaining: maxSize}

	return l.load()
}

type loader struct {
	Files

	objects longhornapi.Dump

	remaining int64

	// uncollected names a resource that a support bundle failed to collect.
	uncollected string
}

func (l *loader) load() (*longhorn.State, error) {
	for _, name := range l.Names {
		if err := l.readInput(name); err != nil {
			return nil, err
		}
	}

	if l.uncollected != "" {
		return longhorn.Incomplete("The support bundle lacks " + l.uncollected + " (see its " + bundleErrorLog + "); generate it again"), nil
	}

	return l.objects.State(), nil
}

func (l *loader) readInput(name string) error {
	if name == stdinName {
		return inFile("standard input", l.readFile("standard input", l.Stdin))
	}

	if info, err := os.Stat(name); err == nil && info.IsDir() {
		return inFile(name, l.readFolder(name, os.DirFS(name)))
	}

	file, err := os.Open(name)
	if err != nil {
		return err
	}

	defer func() { _ = file.Close() }() // The file was only read.

	return inFile(name, l.readFile(name, file))
}

// readFile reads a dump or a zip file.
func (l *loader) readFile(name string, r io.Reader) error {
	content, release, err := measure(r, l.remaining)
	if err != nil {
		return err
	}

	defer release()

	if isZip(content) {
		archive, err := zip.NewReader(content, content.Size())
		if err != nil {
			return fmt.Errorf("%w; download it again", err)
		}

		return l.readFolder(name, archive)
	}

	if err := l.reserve(content.Size()); err != nil {
		return err
	}

	return decode(content, l.objects.Add)
}

func isZip(content io.ReaderAt) bool {
	start := make([]byte, len(zipSignature))
	_, err := content.ReadAt(start, 0)

	return err == nil && string(start) == zipSignature
}

func inFile(name string, err error) error {
	if err == nil {
		return nil
	}

	return fmt.Errorf("%s: %w", name, err)
}
