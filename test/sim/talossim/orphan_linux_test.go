// SPDX-License-Identifier: Apache-2.0

package talossim_test

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// orphanDirectory is set for the child process of TestKilledTestLeavesNoProcesses, and names its machines' directory.
const orphanDirectory = "ICHOR_TALOSSIM_TEST_DIRECTORY"

// A test process with real etcd members and API servers dies in several ways, without closing its simulation.
func TestKilledTestLeavesNoProcesses(t *testing.T) {
	if dir := os.Getenv(orphanDirectory); dir != "" {
		panicOnRequest(t, dir)
	}
	tier.OnlyLong(t) // TestUpAppliesEditsToTheManifestFolder kills a process that has started its servers with package process too.
	tests := map[string]struct {
		end  func(g *WithT, child *exec.Cmd, input io.Writer)
		exit string
	}{
		"killed": {end: func(g *WithT, child *exec.Cmd, _ io.Writer) { g.Expect(child.Process.Kill()).To(Succeed()) }, exit: "killed"},
		"panics": {end: func(g *WithT, _ *exec.Cmd, input io.Writer) {
			_, err := fmt.Fprintln(input, "panic")
			g.Expect(err).NotTo(HaveOccurred())
		}, exit: "exit status 2"},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			dir := t.TempDir()
			child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestKilledTestLeavesNoProcesses$")
			child.Env = append(os.Environ(), orphanDirectory+"="+dir)
			input, err := child.StdinPipe()
			g.Expect(err).NotTo(HaveOccurred())
			g.Expect(child.Start()).To(Succeed())
			g.Eventually(func() ([]string, error) { return programsOf(dir) }, fullWait, "200ms").
				Should(Equal([]string{"etcd", "kube-apiserver", "kube-controller-manager"}))
			tt.end(g, child, input)
			g.Expect(child.Wait()).To(MatchError(ContainSubstring(tt.exit)))
			g.Eventually(func() ([]string, error) { return programsOf(dir) }, wait, "50ms").Should(BeEmpty())
		})
	}
}

// panicOnRequest runs a control-plane machine and panics on request.
func panicOnRequest(t *testing.T, dir string) {
	startKubernetes(t, talossim.Options{Full: true, Dir: dir}, 1)
	_, _ = bufio.NewReader(os.Stdin).ReadString('\n')
	panic("as a test does that has a fault")
}

// programsOf returns the processes whose arguments name a directory.
func programsOf(dir string) ([]string, error) {
	files, err := filepath.Glob("/proc/[0-9]*/cmdline")
	if err != nil {
		return nil, err
	}
	var names []string
	for _, file := range files {
		content, err := os.ReadFile(file)
		if err != nil {
			continue // The process has exited.
		}
		program, arguments, _ := strings.Cut(string(content), "\x00")
		if strings.Contains(arguments, dir) {
			names = append(names, filepath.Base(program))
		}
	}
	slices.Sort(names)
	return names, nil
}
