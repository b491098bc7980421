// SPDX-License-Identifier: Apache-2.0

package tools

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// buildFastRetry builds Cluster API's main.go with one added call: the ClusterCache hook that Cluster API's own integration tests use, for
// which there is no flag. The temporary module is named below Cluster API's path because main.go imports internal packages.
func buildFastRetry(j job) error {
	const (
		anchor = "crdMigratorConfig := "
		hook   = "clusterCache.(interface{ SetConnectionCreationRetryInterval(time.Duration) }).SetConnectionCreationRetryInterval(time.Second)\n"
	)
	source, err := j.download(j.tool.versionOf)
	if err != nil {
		return err
	}
	dir := filepath.Dir(j.output)
	if err := errors.Join(
		copyReplacing(filepath.Join(source, "core", "main.go"), dir, anchor, hook+anchor),
		copyReplacing(filepath.Join(j.moduleDir, "go.mod"), dir, modulePath+"/test/tools/capi", j.tool.versionOf+"/fastretry"),
		copyReplacing(filepath.Join(j.moduleDir, "go.sum"), dir, "", ""),
	); err != nil {
		return err
	}
	j.moduleDir, j.tool.make, j.tool.mainPackage = dir, nil, "."
	return j.run()
}

func copyReplacing(file, dir, old, replacement string) error {
	content, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	if !strings.Contains(string(content), old) {
		return fmt.Errorf("%s no longer contains %q: update test/tools/fastretry.go", file, old)
	}
	return os.WriteFile(filepath.Join(dir, filepath.Base(file)), []byte(strings.Replace(string(content), old, replacement, 1)), 0o644)
}
