// SPDX-License-Identifier: Apache-2.0

package scratch_test

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/test/framework/scratch"
)

// child is the environment variable that makes the re-executed test binary create a temporary directory and then exit
// or wait to be killed.
const child = "ICHOR_SCRATCH_TEST_CHILD"

func TestMain(m *testing.M) {
	role := os.Getenv(child)
	if role == "" {
		os.Exit(m.Run())
	}

	dir, err := scratch.Dir("test")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}

	fmt.Fprintln(os.Stdout, dir)

	if role == "waits" {
		<-time.After(time.Hour) // Without a timer, the runtime would report a deadlock and exit.
	}
}

// play starts a child process that creates a temporary directory, and returns that directory.
func play(t *testing.T, role string) (*exec.Cmd, string) {
	t.Helper()

	g := NewWithT(t)
	command := exec.CommandContext(t.Context(), os.Args[0])
	command.Env = append(os.Environ(), child+"="+role)
	command.Stderr = os.Stderr
	output, err := command.StdoutPipe()
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(command.Start()).To(Succeed())

	lines := bufio.NewScanner(output)
	g.Expect(lines.Scan()).To(BeTrue(), "the child printed nothing")

	return command, lines.Text()
}

// The next process that creates a scratch directory deletes a killed process's files, except for logs, which are kept
// for a day. A running process's directory is kept. play starts a child process that creates such a directory, and then
// waits or ends.
func TestTemporaryFilesOfAKilledProcessAreDeleted(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())

	g := NewWithT(t)
	living, livingDir := play(t, "waits")
	killed, killedDir := play(t, "waits")

	for _, dir := range []string{livingDir, killedDir} {
		g.Expect(os.MkdirAll(filepath.Join(dir, "etcd", "member"), 0o700)).To(Succeed())
		g.Expect(os.WriteFile(filepath.Join(dir, "etcd", "member", "db"), []byte("x"), 0o600)).To(Succeed())
		g.Expect(os.WriteFile(filepath.Join(dir, "etcd.log"), []byte("x"), 0o600)).To(Succeed())
	}

	g.Expect(killed.Process.Kill()).To(Succeed())
	g.Expect(killed.Wait()).To(MatchError(ContainSubstring("killed")))

	next, _ := play(t, "ends")
	g.Expect(next.Wait()).To(Succeed())
	g.Expect(filepath.Join(livingDir, "etcd", "member", "db")).To(BeAnExistingFile())
	g.Expect(filepath.Join(killedDir, "etcd", "member", "db")).NotTo(BeAnExistingFile())
	g.Expect(filepath.Join(killedDir, "etcd.log")).To(BeAnExistingFile())

	old := time.Now().Add(-48 * time.Hour)
	g.Expect(os.Chtimes(filepath.Join(killedDir, "etcd.log"), old, old)).To(Succeed())

	next, _ = play(t, "ends")
	g.Expect(next.Wait()).To(Succeed())
	g.Expect(killedDir).NotTo(BeADirectory())
	g.Expect(filepath.Join(livingDir, "etcd.log")).To(BeAnExistingFile())

	g.Expect(living.Process.Kill()).To(Succeed())
	g.Expect(living.Wait()).To(MatchError(ContainSubstring("killed")))
}

func TestRemoveDeletesTheDirectoryThatDirCreated(t *testing.T) {
	g := NewWithT(t)
	dir, err := scratch.Dir("test")
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(dir).To(BeADirectory())
	g.Expect(scratch.Remove(dir)).To(Succeed())
	g.Expect(dir).NotTo(BeADirectory())
	g.Expect(scratch.Remove("")).To(Succeed())
}
