// SPDX-License-Identifier: Apache-2.0

package etcdbackup

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"text/tabwriter"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/snapshot"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
)

// target opens the store of the Cluster's automatic snapshots. If that is a directory, it must exist on this computer.
func (e *Etcd) target(ctx context.Context) (snapshot.Store, error) {
	spec := e.ControlPlane.Spec.NodeOperations.EtcdSnapshot
	if !spec.HasTarget() {
		spec = schedule.DefaultSnapshots(e.DefaultDirectory)
	}

	if !spec.HasTarget() {
		return nil, fmt.Errorf("TalosControlPlane %s has no target for snapshots: set spec.nodeOperations.etcdSnapshot", e.ControlPlane.Name)
	}

	if _, err := os.Stat(spec.Directory); spec.Directory != "" && err != nil {
		return nil, fmt.Errorf("the snapshots are on the manager's volume: mount it at the same path, or copy a file from it: %w", err)
	}

	return snapshot.OpenStore(ctx, e.Client, spec, spec.Directory, client.ObjectKeyFromObject(e.Cluster))
}

func (e *Etcd) newSnapshotInfo(ctx context.Context) (snapshot.Info, error) {
	bundle, _, bundleErr := analysis.ReadBundle(ctx, e.Client, e.Cluster)
	record, err := e.bootstrapRecord(ctx)

	if err := cmp.Or(bundleErr, err); err != nil {
		return snapshot.Info{}, err
	}

	return snapshot.InfoOf(bundle, record.Machine, e.ControlPlane, time.Now()), nil
}

// List prints the snapshots in the Cluster's target, and the command that restores the latest one with its secrets.
func (e *Etcd) List(ctx context.Context) error {
	store, err := e.target(ctx)
	if err != nil {
		return err
	}

	stored, err := snapshot.List(ctx, store)
	if err != nil {
		return err
	}

	if len(stored) == 0 {
		e.report("Cluster %s has no snapshots yet", e.Cluster.Name)

		return nil
	}

	current, err := e.newSnapshotInfo(ctx)
	if err != nil {
		e.report("Cannot tell which snapshots are this cluster's: %v", err)
	}

	latest := latestFor(stored, current.Origin)
	out := bufio.NewWriter(e.Out)
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintln(table, "TAKEN (UTC)\tSIZE\tKUBERNETES\tTALOS\tFROM\tNAME") // Flush returns the error.

	for _, s := range stored {
		_, _ = fmt.Fprintf(table, "%s\t%.1f MiB\t%s\t%s\t%s\t%s\n", s.Info.Taken.Format(time.DateTime), float64(s.Size)/(1<<20),
			cmp.Or(s.Info.Kubernetes, "-"), cmp.Or(s.Info.Talos, "-"), relation(s.Info.Origin, current.Origin), s.Name)
	}

	if err := errors.Join(table.Flush(), out.Flush()); err != nil || latest == "" {
		return err
	}

	e.report("\nTo restore the latest one, run: %s", e.restoreCommand(latest))

	return nil
}

// latestFor returns the name of the latest snapshot that was taken with the cluster's secrets or unknown ones, or "".
// It skips the snapshots that a restore took of the data that it discarded.
func latestFor(stored []snapshot.Stored, cluster snapshot.Origin) string {
	for _, s := range slices.Backward(stored) {
		if !s.Info.Discarded && (s.Info.Keys == cluster.Keys || s.Info.Keys == "") {
			return s.Name
		}
	}

	return ""
}

// relation describes a snapshot's origin. A predecessor has the cluster's secrets, but another etcd bootstrap.
func relation(origin, cluster snapshot.Origin) string {
	switch {
	case origin.Keys == "" || cluster.Keys == "":
		return "unknown"
	case origin == cluster:
		return "this cluster"
	case origin.Keys == cluster.Keys:
		return "predecessor"
	default:
		return "other secrets"
	}
}

type source struct {
	// name is what the user has passed, and path the file that has the content.
	name, path string

	// store holds the snapshot. scratch is a private directory for its copy, and is empty if the user has named a file.
	store   snapshot.Store
	scratch string
}

// fetch returns the named file or, if there is none, downloads the automatic snapshot of that name. Call remove after.
func (e *Etcd) fetch(ctx context.Context, name string) (s source, err error) {
	s = source{name: name, path: name, store: snapshot.Directory{Root: filepath.Dir(name), Path: "."}}

	_, automatic := snapshot.ParseName(name)
	if _, err := os.Stat(name); err == nil || !automatic {
		return s, nil
	}

	if s.store, err = e.target(ctx); err != nil {
		return s, fmt.Errorf("%s is not a file, and %w", name, err)
	}

	if s.scratch, err = os.MkdirTemp("", "ichor-snapshot-"); err != nil {
		return s, err
	}

	s.path = filepath.Join(s.scratch, name)

	file, err := os.Create(s.path)
	if err != nil {
		return s, err
	}

	if err := errors.Join(s.store.Get(ctx, name, file), file.Close()); err != nil {
		return s, fmt.Errorf("download %s: %w", name, err)
	}

	return s, nil
}

func (s source) remove() { _ = os.RemoveAll(s.scratch) } // The result does not depend on it.
