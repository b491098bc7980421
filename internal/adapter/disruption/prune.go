// SPDX-License-Identifier: Apache-2.0

package disruption

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// Prune makes the lease follow the Machines. It releases the entries of those that no longer exist, and of deletions
// that a move or a restore has dropped, and it rebuilds unreadable entries. It confirms each change with a live read.
// Do not call it for a paused Cluster: a move may not have created the Machines yet.
func (l *Lease) Prune(ctx context.Context, cached client.Client, live client.Reader) error {
	var gone []string

	rebuilt := map[string]Entry{}

	for name, entry := range l.Entries {
		key := client.ObjectKey{Namespace: l.object.Namespace, Name: name}

		wanted, err := entry.accordingTo(ctx, cached, key)
		if err == nil && wanted != entry {
			wanted, err = entry.accordingTo(ctx, live, key)
		}

		switch {
		case err != nil:
			return fmt.Errorf("read Machine %s of operation %s: %w", name, entry.Operation, err)
		case wanted == Entry{}:
			gone = append(gone, name)
		case wanted != entry:
			rebuilt[name] = wanted
		}

		if entry.Operation == Unreadable && wanted != entry {
			ctrl.LoggerFrom(ctx).Info("Repairing an unreadable lease entry from its Machine", "ConfigMap", l.object.Name, "Machine", name)
		}
	}

	return l.Replace(ctx, cached, gone, rebuilt)
}

// accordingTo returns what the entry of a Machine must be, which is the zero value if it must be released.
func (e Entry) accordingTo(ctx context.Context, reader client.Reader, key client.ObjectKey) (Entry, error) {
	machine := &clusterv1.Machine{}

	switch err := reader.Get(ctx, key, machine); {
	case apierrors.IsNotFound(err), err == nil && e.isDroppedDeletionOf(machine):
		return Entry{}, nil
	case err == nil && e.Operation == Unreadable:
		return entryOf(machine), nil
	default:
		return e, err
	}
}

// entryOf rebuilds the entry of a Machine's running operation. Any other disruption asks for its entry again.
func entryOf(machine *clusterv1.Machine) Entry {
	entry := Entry{Node: machine.Status.NodeRef.Name, ControlPlane: util.IsControlPlaneMachine(machine)}

	switch state, err := nodeops.StateOf(machine); {
	case state.Running():
		entry.Operation = state.Record.ID
	case err != nil:
		entry.Operation = Unreadable
	default:
		return Entry{}
	}

	return entry
}

// isDroppedDeletionOf reports whether the entry is for the deletion of a Machine that is not being deleted. A control
// plane takes the entry before it deletes one of its Machines, and so releases an unused one itself.
func (e Entry) isDroppedDeletionOf(machine *clusterv1.Machine) bool {
	owner := metav1.GetControllerOfNoCopy(machine)
	ofControlPlane := owner != nil && owner.APIVersion == controlplanev1.GroupVersion.String()

	return e.Operation == Deletion && machine.DeletionTimestamp.IsZero() && !ofControlPlane
}
