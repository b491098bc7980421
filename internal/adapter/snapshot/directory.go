// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"k8s.io/apimachinery/pkg/types"
)

// Directory is a Store in a file system. It cannot leave Root, even through symbolic links.
type Directory struct {
	Root string

	// Path is relative to Root.
	Path string
}

// NewDirectory returns the Store DIRECTORY/NAMESPACE/CLUSTER. The directory must be inside root.
func NewDirectory(root, directory string, cluster types.NamespacedName) (Directory, error) {
	if root == "" {
		return Directory{}, errors.New("etcdSnapshot.directory is not allowed; mount a volume into the manager and set its flag --etcd-snapshot-root")
	}

	relative, err := filepath.Rel(root, directory)
	if err != nil || !filepath.IsLocal(relative) {
		return Directory{}, fmt.Errorf("etcdSnapshot.directory must be inside %s, the manager's --etcd-snapshot-root", root)
	}

	return Directory{Root: root, Path: filepath.Join(relative, cluster.Namespace, cluster.Name)}, nil
}

func (d Directory) with(use func(*os.Root) error) error {
	root, err := os.OpenRoot(d.Root)
	if err != nil {
		return err
	}

	return errors.Join(use(root), root.Close())
}

// Put implements Store.
func (d Directory) Put(_ context.Context, name string, content io.Reader) error {
	return d.with(func(root *os.Root) error {
		if err := root.MkdirAll(d.Path, 0o700); err != nil {
			return err
		}

		partial := filepath.Join(d.Path, ".partial-"+rand.Text())

		file, err := root.OpenFile(partial, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if err != nil {
			return d.withoutTempName(err)
		}

		_, err = io.Copy(file, content)
		if err := errors.Join(err, file.Sync(), file.Close()); err != nil {
			return d.withoutTempName(errors.Join(err, root.Remove(partial)))
		}

		return root.Rename(partial, filepath.Join(d.Path, name))
	})
}

// withoutTempName removes the random file name from an error, so that a repeated failure has the same message.
func (d Directory) withoutTempName(err error) error {
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		return fmt.Errorf("write to %s: %w", filepath.Join(d.Root, d.Path), failed.Err)
	}

	return err
}

// Get implements Store.
func (d Directory) Get(_ context.Context, name string, to io.Writer) error {
	return d.with(func(root *os.Root) error {
		file, err := root.Open(filepath.Join(d.Path, name))
		if err != nil {
			return err
		}

		_, err = io.Copy(to, file)

		return errors.Join(err, file.Close())
	})
}

// List implements Store.
func (d Directory) List(context.Context) (objects []Object, err error) {
	err = d.with(func(root *os.Root) error {
		entries, err := fs.ReadDir(root.FS(), filepath.ToSlash(d.Path))
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}

		for _, entry := range entries {
			if info, err := entry.Info(); err == nil { // Otherwise it has been deleted since.
				objects = append(objects, Object{Name: entry.Name(), Size: info.Size()})
			}
		}

		return err
	})

	return objects, err
}

// Delete implements Store.
func (d Directory) Delete(_ context.Context, name string) error {
	return d.with(func(root *os.Root) error { return root.Remove(filepath.Join(d.Path, name)) })
}
