// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/test/framework/stage"
	"github.com/maesh-dev/ichor/test/tools"
)

// state is the directory in which a running demo keeps the files that `demo down` and the user need.
type state struct {
	root string // of the repository
	dir  string
}

func findState() (state, error) {
	root, err := tools.RepositoryRoot()

	return state{root: root, dir: filepath.Join(root, ".demo")}, err
}

func (s state) path(name string) string { return filepath.Join(s.dir, name) }

func (s state) kubeconfig() string { return s.path("kubeconfig") }

// workloadKubeconfig gives access to the cluster that the demo's machines form.
func (s state) workloadKubeconfig() string { return s.path("demo.kubeconfig") }

// client returns an admin client of the management cluster.
func (s state) client() (client.WithWatch, error) {
	config, err := clientcmd.BuildConfigFromFlags("", s.kubeconfig())
	if err != nil {
		return nil, err
	}

	return client.NewWithWatch(config, client.Options{Scheme: stage.NewScheme()})
}

// pid returns the demo's process ID, and whether it is running. The process writes the PID file itself and removes it on exit.
func (s state) pid() (int, bool) {
	data, err := os.ReadFile(s.path("pid"))
	if err != nil {
		return 0, false
	}

	pid, err := strconv.Atoi(strings.TrimSpace(string(data)))
	if err != nil || syscall.Kill(pid, 0) != nil {
		return 0, false
	}

	// The process ID may have been reused.
	executable, err := os.Readlink(fmt.Sprintf("/proc/%d/exe", pid))
	if err == nil && !strings.HasPrefix(executable, s.dir) {
		return 0, false
	}

	return pid, true
}

const stopTimeout = time.Minute

func down(ctx context.Context, s state) error {
	pid, running := s.pid()
	if !running {
		fmt.Fprintln(out, "No demo is running.")

		return os.RemoveAll(s.dir)
	}

	if err := syscall.Kill(pid, syscall.SIGTERM); err != nil {
		return fmt.Errorf("stop process %d: %w", pid, err)
	}

	err := wait.PollUntilContextTimeout(ctx, 100*time.Millisecond, stopTimeout, true, func(context.Context) (bool, error) {
		return errors.Is(syscall.Kill(pid, 0), syscall.ESRCH), nil
	})
	if err != nil {
		return fmt.Errorf("process %d did not exit; see %s: %w", pid, s.path("world.log"), err)
	}

	fmt.Fprintln(out, "Stopped the demo.")

	return os.RemoveAll(s.dir)
}
