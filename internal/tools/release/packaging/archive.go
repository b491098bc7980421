// SPDX-License-Identifier: Apache-2.0

package packaging

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/maesh-dev/ichor/internal/tools/release"
)

const (
	cli = "clusterctl-ichor"

	// components is the directory next to the CLI with what its up command runs.
	components = "ichor-components"
)

// WriteArchives writes a tar.gz with the CLI, its components and the license for each platform, and a checksum file.
func WriteArchives(binaries string, o release.Options) error {
	found, err := find(binaries, "*_*", cli)
	if err != nil {
		return err
	}

	if err := os.MkdirAll(o.Output, 0o755); err != nil {
		return err
	}

	var sums []byte

	for _, binary := range found {
		entries, err := archiveEntries(filepath.Dir(binary), o.Root)
		if err != nil {
			return err
		}

		content, err := compress(entries...)
		if err != nil {
			return err
		}

		file := fmt.Sprintf("%s_%s_%s.tar.gz", cli, o.Version, filepath.Base(filepath.Dir(binary)))
		sums = fmt.Appendf(sums, "%x  %s\n", sha256.Sum256(content), file)

		if err := os.WriteFile(filepath.Join(o.Output, file), content, 0o644); err != nil {
			return err
		}
	}

	return os.WriteFile(filepath.Join(o.Output, cli+"_SHA256SUMS"), sums, 0o644)
}

func archiveEntries(platform, root string) ([]entry, error) {
	entries := []entry{{cli, filepath.Join(platform, cli), 0o755}, {"LICENSE", filepath.Join(root, "LICENSE"), 0o644}}

	files, err := find(platform, components, "*")

	for _, file := range files {
		mode := int64(0o755)
		if filepath.Ext(file) == ".yaml" || filepath.Base(file) == "NOTICE" {
			mode = 0o644
		}

		entries = append(entries, entry{components + "/" + filepath.Base(file), file, mode})
	}

	return entries, err
}

func find(binaries, platforms, binary string) ([]string, error) {
	pattern := filepath.Join(binaries, platforms, binary)

	found, err := filepath.Glob(pattern)
	if err == nil && len(found) == 0 {
		err = fmt.Errorf("no binary matches %s: build it first", pattern)
	}

	return found, err
}

type entry struct {
	name, source string
	mode         int64
}

// compress returns a tar.gz without timestamps or owners.
func compress(entries ...entry) ([]byte, error) {
	var out bytes.Buffer

	zipped := gzip.NewWriter(&out)
	archive := tar.NewWriter(zipped)

	for _, e := range entries {
		content, err := os.ReadFile(e.source)
		if err != nil {
			return nil, err
		}

		if err := archive.WriteHeader(&tar.Header{Name: e.name, Mode: e.mode, Size: int64(len(content))}); err != nil {
			return nil, err
		}

		if _, err := archive.Write(content); err != nil {
			return nil, err
		}
	}

	err := errors.Join(archive.Close(), zipped.Close())

	return out.Bytes(), err
}
