// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/test/framework/check"
)

func runWithInput(stdin string, args ...string) (code int, stdout, stderr string) {
	streams, in, out, errOut := genericiooptions.NewTestIOStreams()
	in.WriteString(stdin)
	code = Main(append([]string{"clusterctl-ichor"}, args...), "test", streams)

	return code, out.String(), errOut.String()
}

func runCLI(args ...string) (code int, stdout, stderr string) { return runWithInput("", args...) }

// exits runs a command that must end with the given exit code.
func exits(g Gomega, want int, args ...string) (stdout, stderr string) {
	code, stdout, stderr := runCLI(args...)
	g.Expect(code).To(Equal(want), "%q:\n%s%s", args, stderr, stdout)

	return stdout, stderr
}

func outputOf(args ...string) string {
	_, stdout, stderr := runCLI(args...)

	return stderr + stdout
}

func textOf(t *testing.T, file string) string {
	t.Helper()

	content, err := os.ReadFile(file)
	check.NoError(t, err)

	return string(content)
}

func tempFile(t *testing.T, content string) string {
	t.Helper()

	path := filepath.Join(t.TempDir(), "input.yaml")
	check.NoError(t, os.WriteFile(path, []byte(content), 0o600))

	return path
}

// edited returns the path of a copy of a file, with pairs of old and new strings replaced.
func edited(t *testing.T, file string, replacements ...string) string {
	t.Helper()

	return tempFile(t, strings.NewReplacer(replacements...).Replace(textOf(t, file)))
}
