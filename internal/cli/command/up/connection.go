// SPDX-License-Identifier: Apache-2.0

package up

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/internal/cli/console"
	"github.com/maesh-dev/ichor/internal/cli/load/admission"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/cli/upstate/local"
	"github.com/maesh-dev/ichor/internal/cli/upstate/share"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Connection runs another command against the management cluster that up keeps for a folder.
type Connection struct {
	Out, ErrOut io.Writer

	// Version is that of the CLI, and Command the name of the other command.
	Directory, Version, Command string

	// NeedsManagers is true for a command that waits for the controllers.
	NeedsManagers bool

	// Writes is true for a command whose changes the webhooks must admit, and Cancels if it cancels a request.
	Writes, Cancels bool

	startedServer bool
}

// StartedServer reports whether Run has started the API server itself, which it does without the controllers.
func (c *Connection) StartedServer() bool { return c.startedServer }

// Run calls run with the path of the management cluster's kubeconfig. It starts the API server, or uses that of the
// process that has locked the state. To write or to use the managers, that process must be the up command.
func (c *Connection) Run(ctx context.Context, run func(kubeconfig string) error) error {
	cluster, state, err := c.findState()
	if err != nil {
		return err
	}

	if c.Command == "validate" || c.Command == "images" {
		console.PrintMessages(c.ErrOut, "Note", "--dir reads the objects that up last applied. For the files, use -f "+c.Directory)
	}

	kubeconfig := state.Path(local.ManagementKubeconfigFile)

	var inUse *local.InUseError

	switch err := state.Lock(c.Command); {
	case err == nil:
		defer state.Unlock()

		c.startedServer = true

		return c.runWithoutManagers(ctx, state, cluster, func() error { return run(kubeconfig) })
	case !errors.As(err, &inUse) || ((c.NeedsManagers || c.Writes) && inUse.Command != Command):
		return err
	}

	if _, err := os.Stat(kubeconfig); err != nil {
		return fmt.Errorf("process %s is starting or stopping the management cluster of %s: try again", inUse.PID, c.Directory)
	}

	return run(kubeconfig)
}

// findState returns the folder's Cluster and state. Errors in other files are ignored, as a user may be editing them.
func (c *Connection) findState() (*clusterv1.Cluster, *local.State, error) {
	set, loadErr := manifest.Load(manifest.Files{Names: []string{c.Directory}, Recursive: true}, metav1.NamespaceDefault, admission.Embedded())
	if set == nil {
		return nil, nil, loadErr
	}

	cluster, err := ClusterOf(c.Directory, set)
	if err != nil {
		return nil, nil, errors.Join(loadErr, err)
	}

	state, err := local.Find(cluster, c.Version, addressesIn(set)...)
	if err == nil && !state.Created {
		err = fmt.Errorf("%s has no state for folder %s: run '%s' first", state.Dir, c.Directory, prose.ShellWords("clusterctl-ichor", "up", c.Directory))
	}

	return cluster, state, err
}

// runWithoutManagers calls run with the API server but no controllers, which could resume an operation unattended.
func (c *Connection) runWithoutManagers(ctx context.Context, state *local.State, cluster *clusterv1.Cluster, run func() error) (err error) {
	if c.NeedsManagers {
		return fmt.Errorf("this command needs the controllers: first run '%s' in another terminal", prose.ShellWords("clusterctl-ichor", "up", c.Directory, "--watch"))
	}

	components, err := local.FindComponents()
	if err != nil {
		return err
	}

	discardLibraryLogs()

	if !c.Writes {
		console.PrintMessages(c.ErrOut, "note", "up is not running for "+c.Directory+", so statuses are those of its last run")
	}

	session := newSession(state, cluster, nil, c.ErrOut)

	if err := session.Find(ctx); err != nil {
		return err
	}

	if err := session.Join(ctx, c.Writes); err != nil {
		return err
	}

	server, err := local.Start(ctx, state, components, cluster.Namespace, 0)
	if err != nil {
		return err
	}

	defer func() { err = errors.Join(err, server.Stop()) }()

	if !c.Writes {
		return run()
	}

	defer session.Release(ctx)

	// A request changes no node, so it can be stored while the cluster is unreachable.
	if err := share.IgnoreUnreachable(session.Hold(ctx, server.Export, func(error) {})); err != nil {
		return err
	}

	if err := server.StartWebhooks(ctx); err != nil {
		return err
	}

	if err := run(); err != nil || c.Cancels {
		return err
	}

	// The request is stored, so a closed output is not a failure.
	_, _ = fmt.Fprintf(c.Out, "To carry that out, run '%s'\n", prose.ShellWords("clusterctl-ichor", "up", c.Directory))

	return nil
}
