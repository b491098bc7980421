// SPDX-License-Identifier: Apache-2.0

package tools

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

var (
	// buildFastRetry builds the core manager with a shorter ClusterCache retry. It uses the hook of Cluster API's integration tests,
	// because there is no flag.
	buildFastRetry = insertInMain("crdMigratorConfig := ",
		"clusterCache.(interface{ SetConnectionCreationRetryInterval(time.Duration) }).SetConnectionCreationRetryInterval(time.Second)\n")

	// buildLoopback builds the core manager with a webhook server that accepts only local, authenticated clients. These options have no
	// flags.
	buildLoopback = insertInMain("Port:     webhookPort,", `Host: "127.0.0.1", ClientCAName: "ca.crt",`+"\n")
)

// insertInMain builds Cluster API's main.go with a line added before the anchor. The temporary module is named below Cluster API's path,
// because main.go imports internal packages.
func insertInMain(anchor, line string) func(job) error {
	return func(j job) error {
		source, err := j.download(j.tool.versionOf)
		if err != nil {
			return err
		}
		dir := filepath.Dir(j.output)
		if err := errors.Join(
			copyReplacing(filepath.Join(source, "core", "main.go"), dir, anchor, line+anchor),
			copyReplacing(filepath.Join(j.moduleDir, "go.mod"), dir, modulePath+"/test/tools/capi", j.tool.versionOf+"/ichor"),
			copyReplacing(filepath.Join(j.moduleDir, "go.sum"), dir, "", ""),
		); err != nil {
			return err
		}
		j.moduleDir, j.tool.make, j.tool.mainPackage = dir, nil, "."
		return j.run()
	}
}

func copyReplacing(file, dir, old, replacement string) error {
	content, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	if !strings.Contains(string(content), old) {
		return fmt.Errorf("%s no longer contains %q: update test/tools/capi_main.go", file, old)
	}
	return os.WriteFile(filepath.Join(dir, filepath.Base(file)), []byte(strings.Replace(string(content), old, replacement, 1)), 0o644)
}
