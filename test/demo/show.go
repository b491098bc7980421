// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"

	"sigs.k8s.io/controller-runtime/pkg/client"
)

var out io.Writer = os.Stdout

func section(title string) { fmt.Fprintf(out, "\n== %s\n\n", title) }

// show is the demo's script: it runs and narrates each step.
type show struct {
	ctx           context.Context
	state         state
	client        client.Client
	controlPlanes int

	// tour is false if the user changes the cluster, as in the tutorial.
	tour bool

	// original are the names of the Machines before the upgrade.
	original []string
}

func (s *show) run() error {
	var err error
	if s.client, err = s.state.client(); err != nil {
		return err
	}

	steps := []func() error{s.create, s.installLonghorn}
	if s.tour {
		steps = append(steps, s.explain, s.applyPatch, s.startUpgrade, s.finishUpgrade, s.removeWorker)
	}

	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}

	return nil
}

// command prints a command line and runs it against the management cluster.
func (s *show) command(name string, args ...string) error {
	words := []string{"$", name}

	for _, arg := range args {
		if strings.HasPrefix(arg, "{") {
			arg = "'" + arg + "'"
		}

		words = append(words, arg)
	}

	fmt.Fprintln(out, strings.Join(words, " "))

	command := exec.CommandContext(s.ctx, s.state.path("bin/"+name), args...)
	command.Dir = s.state.root
	command.Env = append(os.Environ(), "KUBECONFIG="+s.state.kubeconfig())
	command.Stdout = out
	command.Stderr = out

	if err := command.Run(); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}

	return nil
}

func nextSteps(s state) string {
	return fmt.Sprintf(`  export KUBECONFIG=%[1]s
  export PATH=%[2]s:$PATH

  clusterctl describe cluster %[3]s
  kubectl describe talosstorage longhorn
  kubectl scale taloscontrolplane %[4]s --replicas 3
  clusterctl-ichor plan --watch
  kubectl --kubeconfig %[5]s get nodes -o wide
  clusterctl-ichor storage check --kubeconfig %[5]s --for delete --node NAME
  kubectl patch simmachine NAME --type merge -p '{"spec":{"power":"Off"}}'

  To see the cluster in a browser, run this and open the URL that it prints:

  clusterctl-ichor ui

  Logs are in %[6]s and %[7]s. To stop the demo, run: make demo-down
`, s.kubeconfig(), s.path("bin"), cluster, controlPlane, s.workloadKubeconfig(), s.path("logs"), s.path("machines"))
}
