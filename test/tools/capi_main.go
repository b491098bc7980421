// SPDX-License-Identifier: Apache-2.0

package tools

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// The cache does not track these edits. After changing one, rename its tool in the catalog.
var (
	// buildFastRetry builds the core manager for tests.
	buildFastRetry = editMain(
		// Shorten the ClusterCache's retry through the hook of Cluster API's integration tests, because there is no flag.
		insertBefore("crdMigratorConfig := ",
			"clusterCache.(interface{ SetConnectionCreationRetryInterval(time.Duration) }).SetConnectionCreationRetryInterval(time.Second)\n"),

		// Tests turn off the gate ReconcilerRateLimiting, so controllers do not wait for their own writes to reach the cache.
		// A MachineSet that misses its new Machine deletes that Machine's bootstrap config and infrastructure as orphans, so
		// it lists Machines live.
		insertBefore("func main() {", liveMachines),
		edit{
			old:         "(&machineset.Reconciler{\n\t\tClient:           mgr.GetClient(),",
			replacement: "(&machineset.Reconciler{Client: liveMachines{mgr.GetClient(), mgr.GetAPIReader()},",
		},
	)

	// buildLoopback builds the core manager with a webhook server that accepts only local, authenticated clients. These
	// options have no flags.
	buildLoopback = editMain(insertBefore("Port:     webhookPort,", `Host: "127.0.0.1", ClientCAName: "ca.crt",`+"\n"))
)

// liveMachines is the source of a client that lists Machines from the API server.
const liveMachines = `type liveMachines struct {
	client.Client
	live client.Reader
}

func (c liveMachines) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	if _, machines := list.(*clusterv1.MachineList); machines {
		return c.live.List(ctx, list, options...)
	}
	return c.Client.List(ctx, list, options...)
}

`

// edit replaces the first occurrence of a text in a file.
type edit struct{ old, replacement string }

func insertBefore(anchor, text string) edit { return edit{anchor, text + anchor} }

// editMain builds an edited copy of Cluster API's main.go. The temporary module is named below Cluster API's path,
// because main.go imports internal packages.
func editMain(edits ...edit) func(job) error {
	return func(j job) error {
		source, err := j.download(j.tool.versionOf)
		if err != nil {
			return err
		}
		dir := filepath.Dir(j.output)
		if err := errors.Join(
			copyEdited(filepath.Join(source, "core", "main.go"), dir, edits...),
			copyEdited(filepath.Join(j.moduleDir, "go.mod"), dir, edit{modulePath + "/test/tools/capi", j.tool.versionOf + "/ichor"}),
			copyEdited(filepath.Join(j.moduleDir, "go.sum"), dir),
		); err != nil {
			return err
		}
		j.moduleDir = dir
		j.tool.make = nil
		j.tool.mainPackage = "."
		return j.run()
	}
}

func copyEdited(file, dir string, edits ...edit) error {
	content, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	text := string(content)
	for _, e := range edits {
		if !strings.Contains(text, e.old) {
			return fmt.Errorf("%s no longer contains %q: update test/tools/capi_main.go", file, e.old)
		}
		text = strings.Replace(text, e.old, e.replacement, 1)
	}
	return os.WriteFile(filepath.Join(dir, filepath.Base(file)), []byte(text), 0o644)
}
