// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/maesh-dev/ichor/test/tools"
)

const worldTimeout = 5 * time.Minute

// cliPath is the CLI of this checkout in the demo's directory. It contains the managers.
const cliPath = "bin/clusterctl-ichor"

func up(ctx context.Context, s state) error {
	if pid, running := s.pid(); running {
		return fmt.Errorf("a demo is already running (process %d); stop it with `make demo-down`, or explore it:\n\n%s", pid, nextSteps(s))
	}

	controlPlanes, err := wantedControlPlanes()
	if err != nil {
		return err
	}

	if err := errors.Join(os.RemoveAll(s.dir), os.MkdirAll(s.path("bin"), 0o755)); err != nil {
		return err
	}

	if err = build(ctx, s); err != nil {
		return err
	}

	begin := time.Now()

	section("Start a management cluster with Cluster API, Ichor and the simulated infrastructure provider")

	if err = startWorld(ctx, s); err != nil {
		return err
	}

	show := &show{ctx: ctx, state: s, controlPlanes: controlPlanes, tour: os.Getenv("DEMO_TOUR") != "false"}
	if err = show.run(); err != nil {
		return fmt.Errorf("%w\nThe demo is still running. Its logs are in %s; stop it with `make demo-down`", err, s.path("logs"))
	}

	section("Next steps")
	fmt.Fprintf(out, "  The demo took %s, excluding builds.\n\n", time.Since(begin).Round(time.Second))
	fmt.Fprint(out, nextSteps(s))

	return nil
}

// controlPlanesVariable sets the number of control-plane Machines.
const controlPlanesVariable = "DEMO_CONTROL_PLANES"

func wantedControlPlanes() (int, error) {
	switch value := os.Getenv(controlPlanesVariable); value {
	case "", "1":
		return 1, nil
	case "3":
		return 3, nil
	default:
		return 0, fmt.Errorf("%s=%s: must be 1 or 3", controlPlanesVariable, value)
	}
}

// build puts the programs that the demo runs into its directory. The Makefile announces the first step, which builds
// this command.
func build(ctx context.Context, s state) error {
	fmt.Fprintln(out, "Build 2 of 3: clusterctl-ichor, which contains the managers")

	self, err := os.Executable()
	if err != nil {
		return err
	}

	for _, args := range [][]string{
		{"cp", self, s.path("bin/demo")},
		{"go", "-C", s.root, "build", "-ldflags=-s -w", "-o", s.path(cliPath), "./cmd/clusterctl-ichor"},
	} {
		if output, err := exec.CommandContext(ctx, args[0], args[1:]...).CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w\n%s", strings.Join(args, " "), err, output)
		}
	}

	fmt.Fprintln(out, "Build 3 of 3: etcd, Cluster API, and Kubernetes if no build of it is at hand")

	for _, name := range []string{
		tools.Etcd, tools.KubeAPIServer, tools.KubeControllerManager, tools.Kubectl, tools.CAPICoreFastRetry, tools.CAPICoreComponents, tools.Clusterctl,
	} {
		path, err := tools.Path(ctx, name)
		if err == nil && (name == tools.Kubectl || name == tools.Clusterctl) {
			err = os.Symlink(path, s.path("bin/"+name))
		}

		if err != nil {
			return err
		}
	}

	// The Makefile raises GOGC for the compiler. The servers would only use more memory.
	return os.Unsetenv("GOGC")
}

// startWorld starts the background process that runs the management cluster.
func startWorld(ctx context.Context, s state) error {
	log, err := os.Create(s.path("world.log"))
	if err != nil {
		return err
	}
	defer log.Close() //nolint:errcheck // the process has its own handle

	world := exec.Command(s.path("bin/demo"), serveCommand)
	world.Dir = s.root
	world.Stdout = log
	world.Stderr = log
	world.SysProcAttr = &syscall.SysProcAttr{Setsid: true}

	if err = world.Start(); err != nil {
		return fmt.Errorf("start the management cluster: %w", err)
	}

	ended := make(chan error, 1)
	go func() { ended <- world.Wait() }()

	return wait.PollUntilContextTimeout(ctx, 100*time.Millisecond, worldTimeout, true, func(context.Context) (bool, error) {
		select {
		case err := <-ended:
			return false, fmt.Errorf("the management cluster exited: %w\n%s", err, tail(s.path("world.log")))
		default:
			return exists(s.path("ready"))(ctx)
		}
	})
}

// tail returns the last lines of a log.
func tail(path string) string {
	data, err := os.ReadFile(path)
	if err != nil {
		return ""
	}

	lines := strings.Split(strings.TrimSpace(string(data)), "\n")

	return strings.Join(lines[max(0, len(lines)-10):], "\n")
}
