// SPDX-License-Identifier: Apache-2.0

package etcdbackup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/internal/adapter/snapshot"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// database is the verified copy of one member's database.
type database struct {
	*snapshot.File

	machine string
	applied uint64
}

// copySurvivor saves the database of the member that has applied the most writes as a snapshot. It copies each member's
// database to compare them, because etcd may not be running and then cannot be queried.
func (e *Etcd) copySurvivor(ctx context.Context, nodes *talos.Nodes, file string) error {
	machines, err := e.controlPlaneMachines(ctx)
	if err != nil {
		return err
	}

	// The copies hold the cluster's Secrets, so they go beside the snapshot, not into the system's temporary directory.
	directory, err := os.MkdirTemp(filepath.Dir(file), ".partial-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(directory) //nolint:errcheck // The result does not depend on it.

	var (
		best     database
		unread   []string
		failures = []error{talos.ErrNoHealthyMember}
	)

	for _, machine := range machines {
		copied, err := copyDatabase(ctx, nodes, machine, filepath.Join(directory, machine.Name))
		if err != nil {
			unread = append(unread, withHost(machine))
			failures = append(failures, fmt.Errorf("copy the database: %w", err))

			continue
		}
		defer copied.Close() //nolint:errcheck // It is only read.

		if best.File == nil || copied.applied > best.applied {
			best = copied
		}
	}

	if best.File == nil {
		return errors.Join(failures...)
	}

	if err := save(ctx, file, best.Content()); err != nil {
		return err
	}

	e.report("No etcd member is healthy. Saved a verified copy of the database of Machine %s to %s", best.machine, file)

	if len(unread) > 0 {
		e.report("It lacks any write that had not reached that member, such as the last ones before the failure. These Machines may have more, "+
			"but could not be read: %s", prose.Names(unread))
	}

	if e.Folder != "" {
		e.report("A restore needs the controllers. Unless they run, start them in another terminal: %s", e.upCommand())
	}

	e.report("If etcd cannot regain its quorum, run: %s", e.restoreCommand(file))

	return nil
}

func copyDatabase(ctx context.Context, nodes *talos.Nodes, machine clusterv1.Machine, file string) (database, error) {
	content := nodes.Database(ctx, machine.Name)
	defer content.Close() //nolint:errcheck // Closing a pipe cannot fail.

	if err := save(ctx, file, content); err != nil {
		return database{}, err
	}

	copied, err := snapshot.Open(file)
	if err != nil {
		return database{}, err
	}

	applied, err := copied.Applied()
	if err != nil {
		return database{}, errors.Join(err, copied.Close())
	}

	return database{copied, withHost(machine), applied}, nil
}
