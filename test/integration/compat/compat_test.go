// SPDX-License-Identifier: Apache-2.0

package compat_test

import (
	"bytes"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/tools"
)

// The machinery of each older Talos minor strictly loads the golden configs of its config contract, and validates them
// as a node does.
func TestOlderMachineryAcceptsItsGoldenConfigs(t *testing.T) {
	t.Parallel()

	for _, contract := range version.Older() {
		t.Run(contract.String(), func(t *testing.T) {
			t.Parallel()

			validator, err := tools.Path(t.Context(), tools.Validator(contract))
			check.NoError(t, err)

			configs, err := filepath.Glob(filepath.Join("..", "..", "..", "internal", "core", "machineconfig", "testdata", "golden", contract.String(), "*.yaml"))
			check.NoError(t, err)

			if len(configs) < 8 {
				t.Fatalf("%d golden configs, want at least both machine types with and without registries and storage", len(configs))
			}

			var out bytes.Buffer

			command := exec.CommandContext(t.Context(), validator, append([]string{"-mode", "metal"}, configs...)...)
			command.Stdout = &out
			command.Stderr = &out

			check.NoError(t, command.Run(), out.String())

			if accepted := strings.Count(out.String(), `"ok":true`); accepted != len(configs) {
				t.Errorf("%d of %d configs are accepted:\n%s", accepted, len(configs), out.String())
			}
		})
	}
}

// Older machinery rejects a config for the newest Talos, which also shows that the validator binaries can fail.
func TestOlderMachineryRejectsNewerConfigs(t *testing.T) {
	t.Parallel()

	newer := filepath.Join("..", "..", "..", "internal", "core", "machineconfig", "testdata", "golden", version.Newest().String(), "worker-plain.yaml")

	for _, contract := range version.Older() {
		validator, err := tools.Path(t.Context(), tools.Validator(contract))
		check.NoError(t, err)

		out, err := exec.CommandContext(t.Context(), validator, "-mode", "metal", newer).CombinedOutput()
		if err == nil {
			t.Errorf("%s accepts %s:\n%s", contract, newer, out)
		}

		if !strings.Contains(string(out), "not registered") {
			t.Errorf("%s refuses %s for another reason than its kinds:\n%s", contract, newer, out)
		}
	}
}
