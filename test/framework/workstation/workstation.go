// SPDX-License-Identifier: Apache-2.0

// Package workstation runs an installed CLI as a user does: outside the checkout, without root, and with an empty environment.
//
// It needs Linux. Only packages under test/ may import it.
package workstation

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/maesh-dev/ichor/test/framework/scratch"
	"github.com/maesh-dev/ichor/test/tools"
)

const (
	// Version is the version that the installed binaries report.
	Version = "v0.1.1"

	// nobody is the unprivileged user that runs the CLI if the test runs as root.
	nobody = 65534
)

// SimulatorFlags set the timing of the up command for simulated machines.
var SimulatorFlags = []string{
	"--take-back-period=6s",
	"--infrastructure-flag=--poll-interval=1s",
	"--control-plane-flag=--poll-interval=1s",
	"--control-plane-flag=--health-interval=2s",
	"--control-plane-flag=--operation-settle-period=500ms",
	"--control-plane-flag=--operation-stability-period=1500ms",
	"--control-plane-flag=--operation-call-grace-period=5s",
	"--control-plane-flag=--operation-try-timeout=15s",
	"--control-plane-flag=--operation-retry-delay=5s",
	"--control-plane-flag=--operation-failure-period=2s",
}

// Install runs make install in the checkout.
func Install(ctx context.Context, into string) error {
	root, err := tools.RepositoryRoot()
	if err != nil {
		return err
	}

	if output, err := exec.CommandContext(ctx, "make", "-C", root, "install", "VERSION="+Version, "INSTALL_DIR="+into).CombinedOutput(); err != nil {
		return fmt.Errorf("make install: %w\n%s", err, output)
	}

	return nil
}

// InstallRevision runs make install in an earlier revision, which must be in this clone.
func InstallRevision(ctx context.Context, revision, into string) (err error) {
	root, err := tools.RepositoryRoot()
	if err != nil {
		return err
	}

	// Go's build cache can be reused if the directory is always the same.
	source := filepath.Join(root, "_artifacts", "up-from-"+revision)

	defer func() { err = errors.Join(err, os.RemoveAll(source)) }()

	const script = `mkdir -p "$3" && git -C "$1" archive "$2" | tar -x -C "$3" && make -C "$3" install VERSION=v0.1.0 INSTALL_DIR="$4"`

	if output, err := exec.CommandContext(ctx, "sh", "-c", script, "sh", root, revision, source, into).CombinedOutput(); err != nil {
		return fmt.Errorf("install revision %s, which must be in this clone: %w\n%s", revision, err, output)
	}

	return nil
}

// Workstation is a user's home directory, together with an installed CLI.
type Workstation struct {
	Home string

	// Bin is the directory of the CLI.
	Bin string

	// Env is the environment of the CLI, besides HOME.
	Env []string
}

// New creates a home directory. The caller must remove it with scratch.Remove.
func New(bin string) (*Workstation, error) {
	home, err := scratch.Dir("home")
	if err == nil && os.Geteuid() == 0 {
		err = os.Chown(home, nobody, nobody)
	}

	return &Workstation{Home: home, Bin: bin}, err
}

// Command returns a command of the CLI, which runs in the home directory.
func (w *Workstation) Command(ctx context.Context, args ...string) *exec.Cmd {
	command := exec.CommandContext(ctx, filepath.Join(w.Bin, "clusterctl-ichor"), args...)
	command.Dir = w.Home
	command.Env = append([]string{"HOME=" + w.Home}, w.Env...)

	if os.Geteuid() == 0 {
		command.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
	}

	return command
}

// Run runs a command of the CLI. An error includes its output.
func (w *Workstation) Run(ctx context.Context, args ...string) error {
	if output, err := w.Command(ctx, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", args[0], err, output)
	}

	return nil
}

// Processes returns the IDs of the CLI's processes and their children.
func (w *Workstation) Processes() ([]int, error) {
	links, err := filepath.Glob("/proc/[0-9]*/cmdline")
	if len(links) == 0 {
		return nil, errors.Join(err, errors.New("no process information under /proc"))
	}

	var pids []int

	for _, link := range links {
		directory := filepath.Dir(link)
		arguments, _ := os.ReadFile(link) // The process may have exited.
		cwd, _ := os.Readlink(filepath.Join(directory, "cwd"))

		if pid, err := strconv.Atoi(filepath.Base(directory)); err == nil && cwd == w.Home && strings.HasPrefix(string(arguments), w.Bin) {
			pids = append(pids, pid)
		}
	}

	return pids, nil
}
