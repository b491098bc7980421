// SPDX-License-Identifier: Apache-2.0

package etcdbackup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/snapshot"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Etcd is the etcd of a Cluster, for one run of a command.
type Etcd struct {
	// Client is that of the management cluster.
	Client       client.Client
	Cluster      *clusterv1.Cluster
	ControlPlane *controlplanev1.TalosControlPlane

	// Out receives the progress.
	Out io.Writer

	// Flags lead another command to the same Cluster, and Kubectl leads kubectl to its management cluster.
	Flags, Kubectl []string

	// Folder is that of up, if it keeps the management cluster. ForTarget completes a message's commands, and may be nil.
	Folder    string
	ForTarget func(message string) string

	// Unattended is true without a terminal, at which a printed command could ask.
	Unattended bool

	// DefaultDirectory holds the snapshots that up takes by default, or is empty.
	DefaultDirectory string

	lastMessage string
}

// report prints a progress message unless it repeats the last one.
func (e *Etcd) report(format string, args ...any) {
	if message := e.forTarget(fmt.Sprintf(format, args...)); message != e.lastMessage {
		e.lastMessage = message
		_, _ = fmt.Fprintln(e.Out, prose.Printable(message)) // a closed terminal must not abort a restore
	}
}

// forTarget completes the commands in a message, so that they address this Cluster and its management cluster.
func (e *Etcd) forTarget(message string) string {
	message = prose.ForCluster(message, e.Cluster.Namespace, e.Cluster.Name)
	if e.ForTarget == nil {
		return message
	}

	return e.ForTarget(message)
}

// Snapshot saves a verified snapshot to a new file. If file is empty, it is named after the Cluster and the time.
func (e *Etcd) Snapshot(ctx context.Context, file string) error {
	file = cmp.Or(file, e.Cluster.Name+time.Now().UTC().Format("-20060102T150405Z")+".snapshot")

	if _, err := os.Lstat(file); err == nil {
		return fmt.Errorf("%s already exists; choose another file", file)
	}

	pool := talos.NewPool(talos.Options{})
	defer pool.Close()

	nodes, err := analysis.ConnectNodes(ctx, e.Client, pool, e.Cluster)
	if err != nil {
		return err
	}

	content, err := nodes.Snapshot(ctx)
	if errors.Is(err, talos.ErrNoHealthyMember) {
		return e.copySurvivor(ctx, nodes, file)
	} else if err != nil {
		return err
	}
	defer content.Close() //nolint:errcheck // Closing a pipe cannot fail.

	if err := save(ctx, file, snapshot.Verified(content)); err != nil {
		return err
	}

	e.report("Saved the etcd snapshot of Cluster %s to %s", e.Cluster.Name, file)

	return nil
}

func save(ctx context.Context, file string, content io.Reader) error {
	return snapshot.Directory{Root: filepath.Dir(file), Path: "."}.Put(ctx, filepath.Base(file), content)
}

// upCommand returns the command that runs e.Folder's controllers. Without a terminal, --yes skips its prompt.
func (e *Etcd) upCommand() string {
	if e.Unattended {
		return prose.ShellWords("clusterctl-ichor", "up", e.Folder, "--watch", "--yes")
	}

	return prose.ShellWords("clusterctl-ichor", "up", e.Folder, "--watch")
}

func (e *Etcd) restoreCommand(file string, flags ...string) string {
	return prose.ShellWords(slices.Concat([]string{"clusterctl-ichor", "etcd", "restore", file}, e.Flags, flags)...)
}

func (e *Etcd) controlPlaneMachines(ctx context.Context) ([]clusterv1.Machine, error) {
	machines, err := analysis.ListMachines(ctx, e.Client, e.Cluster)

	return slices.DeleteFunc(machines, func(m clusterv1.Machine) bool { return !util.IsControlPlaneMachine(&m) }), err
}

// withHost adds a Machine's host to its name, because up shows only hosts.
func withHost(m clusterv1.Machine) string {
	if host := m.Labels[infrastructurev1.HostLabel]; host != "" {
		return m.Name + " on " + host
	}

	return m.Name
}
