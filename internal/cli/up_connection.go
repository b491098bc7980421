// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"errors"
	"fmt"
	"os"

	"github.com/go-logr/logr"
	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/maesh-dev/ichor/internal/cli/local"
	"github.com/maesh-dev/ichor/internal/cli/manifest"
	"github.com/maesh-dev/ichor/internal/cli/share"
	"github.com/maesh-dev/ichor/internal/cli/up"
)

// localConnection runs a command against the management cluster that up keeps for a folder.
type localConnection struct {
	directory, version string

	// needsManagers is true for a command that waits for the controllers.
	needsManagers bool

	// writes is true for a command whose changes the webhooks must admit.
	writes bool

	run func(*cobra.Command, []string) error
}

// withDirFlag adds --dir to a command with connection flags, or to its subcommands.
func withDirFlag(version string, command *cobra.Command) *cobra.Command {
	for _, subcommand := range command.Commands() {
		withDirFlag(version, subcommand)
	}

	if !command.HasSubCommands() {
		c := &localConnection{version: version, needsManagers: command.Name() == "restore", writes: command.Annotations[writesAnnotation] != "", run: command.RunE}
		command.Flags().StringVar(&c.directory, "dir", "", "use the management cluster that up keeps for this folder")
		command.RunE = c.runE
	}

	return command
}

func (c *localConnection) runE(command *cobra.Command, args []string) error {
	if c.directory == "" {
		return c.run(command, args)
	}

	for _, flag := range []string{"kubeconfig", "context", "server", "file"} {
		if command.Flags().Changed(flag) {
			return usagef("--dir cannot be used with --%s", flag)
		}
	}

	cluster, state, err := c.findState()
	if err != nil {
		return err
	}

	if command.Name() == "validate" || command.Name() == "images" {
		command.PrintErrf("Note: --dir reads the objects that up last applied. For the files, use -f %s\n", c.directory)
	}

	kubeconfig := state.Path(local.ManagementKubeconfigFile)
	if err := command.Flags().Set("kubeconfig", kubeconfig); err != nil {
		return err
	}

	var holder *local.InUseError

	switch err := state.Lock(command.Name()); {
	case err == nil:
		defer state.Unlock()

		return c.runWithoutManagers(command, args, state, cluster)
	case !errors.As(err, &holder) || (c.needsManagers || c.writes) && holder.Command != up.Command:
		return err
	}

	if _, err := os.Stat(kubeconfig); err != nil {
		return fmt.Errorf("process %s is starting or stopping the management cluster of %s: try again", holder.PID, c.directory)
	}

	return c.run(command, args)
}

// findState needs only the Cluster, so it works while other files are being edited.
func (c *localConnection) findState() (*clusterv1.Cluster, *local.State, error) {
	set, loadErr := manifest.Load(manifest.Files{Names: []string{c.directory}, Recursive: true}, metav1.NamespaceDefault, crdRules())
	if set == nil {
		return nil, nil, loadErr
	}

	cluster, err := up.ClusterOf(c.directory, set)
	if err != nil {
		return nil, nil, errors.Join(loadErr, err)
	}

	state, err := local.Find(cluster, c.version)
	if err == nil && !state.Created {
		err = fmt.Errorf("%s has no state for folder %s: run 'clusterctl-ichor up %[2]s' first", state.Dir, c.directory)
	}

	return cluster, state, err
}

// runWithoutManagers starts only the API server. Controllers could resume an operation that nobody follows.
func (c *localConnection) runWithoutManagers(command *cobra.Command, args []string, state *local.State, cluster *clusterv1.Cluster) (err error) {
	if c.needsManagers {
		return usagef("this command needs the controllers: first run 'clusterctl-ichor up %s --watch' in another terminal", c.directory)
	}

	components, err := local.FindComponents()
	if err != nil {
		return err
	}

	log.SetLogger(logr.Discard())

	if !c.writes {
		command.PrintErrf("note: up is not running for %s, so statuses are those of its last run\n", c.directory)
	}

	ctx, session := command.Context(), newSession(state, cluster, nil, command.ErrOrStderr())

	if err := session.Find(ctx); err != nil {
		return err
	}

	if err := session.Join(ctx, c.writes); err != nil {
		return err
	}

	server, err := local.Start(ctx, state, components, cluster.Namespace, 0)
	if err != nil {
		return err
	}

	defer func() { err = errors.Join(err, server.Stop()) }()

	if !c.writes {
		return c.run(command, args)
	}

	defer session.Release(ctx)

	// A request changes no node, so it can be stored while the cluster is unreachable.
	if err := share.IgnoreUnreachable(session.Hold(ctx, server.Export, func(error) {})); err != nil {
		return err
	}

	if err := server.StartWebhooks(ctx); err != nil {
		return err
	}

	if err := c.run(command, args); err != nil || command.Flags().Changed("cancel") {
		return err
	}

	command.Printf("To carry that out, run 'clusterctl-ichor up %s'\n", c.directory)

	return nil
}
