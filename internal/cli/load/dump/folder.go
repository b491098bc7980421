// SPDX-License-Identifier: Apache-2.0

package dump

import (
	"errors"
	"io/fs"
	"path"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

var (
	dumpName = regexp.MustCompile(`(?i)\.(ya?ml|json)$`)
	logName  = regexp.MustCompile(`\.log(\.\d+)?$`)
)

// folder is a directory tree on disk or in a zip file.
type folder struct {
	fs.FS

	// root is the name that the user gave.
	root string

	// files are read, and skipped are reported.
	files, skipped []string
}

func (l *loader) readFolder(root string, tree fs.FS) error {
	f := &folder{FS: tree, root: filepath.ToSlash(root)}
	if err := fs.WalkDir(f, ".", f.visit); err != nil {
		return err
	}

	if len(f.files) == 0 {
		return errors.New("contains no .yaml, .yml or .json files with Nodes or longhorn.io objects")
	}

	// A zip file declares the size of each file, and archive/zip returns no more than that.
	for _, name := range f.files {
		info, err := fs.Stat(f, name)
		if err != nil {
			return err
		}

		if err := l.reserve(info.Size()); err != nil {
			return err
		}
	}

	for _, name := range f.files {
		if err := l.readMember(f, name); err != nil {
			return inFile(prose.InLine(name), err)
		}
	}

	if len(f.skipped) > 0 {
		l.Note(prose.InLine(root + ": skipped what is not a .yaml, .yml or .json file of Kubernetes objects: " + prose.Names(f.skipped)))
	}

	return nil
}

// visit is a WalkDirFunc that lists each file to read or to report as skipped. It ignores logs and unused resources.
func (f *folder) visit(name string, entry fs.DirEntry, err error) error {
	if err != nil || name == "." {
		return err
	}

	hidden := strings.HasPrefix(entry.Name(), ".")
	ignored := hidden || f.isBundleExtra(name)

	switch {
	case ignored && entry.IsDir():
		return fs.SkipDir
	case ignored || entry.IsDir():
	case entry.Name() == bundleErrorLog:
		f.files = append(f.files, name)
	case logName.MatchString(name), isUnusedResource(path.Join(f.root, name)):
	case dumpName.MatchString(name):
		f.files = append(f.files, name)
	default:
		f.skipped = append(f.skipped, name)
	}

	return nil
}

// readMember loads one file of a folder. It skips a file without objects, unless a storage check needs that file.
func (l *loader) readMember(f *folder, name string) error {
	file, err := f.Open(name)
	if err != nil {
		return err
	}

	defer func() { _ = file.Close() }() // The file was only read.

	if path.Base(name) == bundleErrorLog {
		return l.readErrorLog(file)
	}

	err = decode(file, l.objects.Add)
	required := usedResource(path.Join(f.root, name)) != ""

	if errors.Is(err, errUnrelated) && !required {
		f.skipped = append(f.skipped, name)

		return nil
	}

	return err
}
