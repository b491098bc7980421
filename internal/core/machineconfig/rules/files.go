// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/constants"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
)

// criCustomization is the one file outside /var that Talos lets machine.files create.
const criCustomization = "/etc/cri/conf.d/20-customization.part"

// badFiles finds entries of machine.files that fail at boot, after the config was accepted.
func badFiles(merged *merge.Config) []Finding {
	machine, _ := merge.Legacy(merged.Documents())

	var findings []Finding

	for i, file := range machine.MachineFiles {
		at := func(field string, err error) {
			findings = append(findings, Finding{Document: legacyID, Field: fmt.Sprintf("/machine/files/%d/%s", i, field), Err: err})
		}

		if !slices.Contains([]string{"create", "append", "overwrite"}, file.FileOp) {
			at("op", fmt.Errorf("is %q: set create, append or overwrite", file.FileOp))
		}

		if err := checkFilePath(file.FilePath); err != nil {
			at("path", err)

			continue
		}

		writable := strings.HasPrefix(file.FilePath, "/var/") || path.Dir(file.FilePath) == constants.ManifestsDirectory
		if file.FileOp == "create" && !writable && path.Clean(file.FilePath) != criCustomization {
			at("path", fmt.Errorf("%q is not under /var, and Talos' file system is read-only elsewhere", file.FilePath))
		}
	}

	return findings
}

// checkFilePath rejects paths that are not canonical, or would replace the machine's config, secrets or etcd data.
func checkFilePath(name string) error {
	owned, reserved := reservedPath(name)

	switch canonical := path.IsAbs(name) && path.Clean(name) == name; {
	case reserved:
		return withRule(ClusterSecret, fmt.Errorf("%q is reserved for Talos: no file can be written below %s", name, owned))
	case !canonical:
		return fmt.Errorf(`%q is not a clean absolute path: start it with / and remove ".", ".." and empty segments`, name)
	default:
		return nil
	}
}
