// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"os/exec"
	"path/filepath"
	"testing"

	. "github.com/onsi/gomega"
)

// The real binary prints the version set at link time, can run a manager, and exits with 0 on success, 1 on findings
// and 2 on a usage error. Each case gives the arguments, the exit code, and substrings of standard output and standard
// error. clusterFiles is a valid cluster with three machines.
func TestBuiltBinaryPrintsItsVersionAndFindings(t *testing.T) {
	t.Parallel()
	g := NewWithT(t)

	binary := filepath.Join(t.TempDir(), "kubectl-ichor")

	build := exec.CommandContext(t.Context(), "go", "build", "-ldflags", "-s -w -X main.version=v1.2.3", "-o", binary, ".")
	output, err := build.CombinedOutput()
	g.Expect(err).NotTo(HaveOccurred(), string(output))

	for name, tc := range map[string]struct {
		args []string
		code int
		out  string
		err  string
	}{
		"version":  {[]string{"version"}, 0, "clusterctl-ichor v1.2.3\n", ""},
		"fine":     {[]string{"validate", "-f", clusterFiles}, 0, "0 errors, 0 warnings; 3 machine configs valid\n", ""},
		"findings": {[]string{"validate", "-f", clusterFiles, "-f", "testdata/broken.yaml"}, 1, "exclude each other", ""},
		"manager":  {[]string{"ichor-infrastructure-manager", "--help"}, 0, "--release-timeout", ""},
		"usage":    {[]string{"render"}, 2, "", "kubectl ichor render --help"},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)

			var out, errOut bytes.Buffer

			command := exec.CommandContext(t.Context(), binary, tc.args...)
			command.Stdout = &out
			command.Stderr = &errOut

			g.Expect(command.Run()).To(Or(Succeed(), BeAssignableToTypeOf(&exec.ExitError{})))
			g.Expect(command.ProcessState.ExitCode()).To(Equal(tc.code), errOut.String())
			g.Expect(out.String()).To(ContainSubstring(tc.out))
			g.Expect(errOut.String()).To(ContainSubstring(tc.err))
		})
	}
}
