// SPDX-License-Identifier: Apache-2.0

package up

import (
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/util/retry"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/command/remedy"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/cli/upstate/local"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
)

const fieldOwner = client.FieldOwner("ichor-up")

var errUnserved = errors.New("a local management cluster has no kind")

type changes struct {
	// stored holds the existing objects of the folder and earlier runs, and accepted the dry-run results of changed ones.
	stored, accepted map[manifest.Ref]*unstructured.Unstructured

	changed []object

	// removed are the objects that are no longer in the folder.
	removed []local.Entry

	// entries are all objects to remember.
	entries []local.Entry
}

// pending reports whether an object must be applied or, with prune, deleted.
func (c *changes) pending(prune bool) bool {
	return len(c.changed) > 0 || (prune && len(c.removed) > 0)
}

// compare finds the folder's objects that differ from the stored ones, and the applied objects that have left the
// folder. After an adoption, it skips the control-plane Machines, which their TalosControlPlane then manages.
func (r *run) compare(ctx context.Context, adoptionComplete bool) (*changes, error) {
	c := &changes{stored: map[manifest.Ref]*unstructured.Unstructured{}, accepted: map[manifest.Ref]*unstructured.Unstructured{}}
	leftToControlPlane := func(entry local.Entry) bool { return adoptionComplete && appliedOnce(entry) }
	notInFolder := slices.DeleteFunc(slices.Clone(r.State.Objects), leftToControlPlane)

	for _, each := range r.Folder.manifests {
		if leftToControlPlane(each.Entry) {
			continue
		}

		if err := c.read(ctx, r.reader, each.Entry); err != nil {
			return nil, err
		}

		entry := each.Entry
		previous := ""
		if i := slices.IndexFunc(notInFolder, func(other local.Entry) bool { return other.Ref == each.Ref }); i >= 0 {
			previous = notInFolder[i].Digest
			notInFolder = slices.Delete(notInFolder, i, i+1)
		}

		// The digest detects a field that was removed from the file, and contains detects an edit with kubectl.
		if stored := c.stored[each.Ref]; stored == nil || previous != each.Digest || !contains(stored.Object, each.content.Object) {
			c.changed = append(c.changed, each)
			entry.Digest = "" // store records the digest once the object is applied.
		}

		c.entries = append(c.entries, entry)
	}

	return c, c.addRemaining(ctx, r.reader, notInFolder)
}

// addRemaining records the objects that an earlier run applied, that are no longer in the folder and that still exist.
// Those not marked Keep become candidates for pruning.
func (c *changes) addRemaining(ctx context.Context, reader client.Reader, remaining []local.Entry) error {
	for _, entry := range remaining {
		// The entry may be of a kind that only an earlier release served.
		if err := c.read(ctx, reader, entry); err != nil && !errors.Is(err, errUnserved) {
			return err
		}

		if c.stored[entry.Ref] == nil {
			continue
		}

		c.entries = append(c.entries, entry)
		if !entry.Keep {
			c.removed = append(c.removed, entry)
		}
	}

	return nil
}

func (c *changes) read(ctx context.Context, reader client.Reader, entry local.Entry) error {
	stored := emptyObject(entry)

	switch err := reader.Get(ctx, client.ObjectKeyFromObject(stored), stored); {
	case meta.IsNoMatchError(err):
		return fmt.Errorf("%s: %s: %w %s of %s: move the object out of the folder", entry.File, entry.Ref, errUnserved, entry.Kind, entry.APIVersion)
	case err == nil:
		stored.SetManagedFields(nil)
		c.stored[entry.Ref] = stored
	case !apierrors.IsNotFound(err):
		return fmt.Errorf("read %s: %w", entry.Ref, err)
	}

	return nil
}

func emptyObject(entry local.Entry) *unstructured.Unstructured {
	empty := &unstructured.Unstructured{}
	empty.SetAPIVersion(entry.APIVersion)
	empty.SetKind(entry.Kind)
	empty.SetNamespace(entry.Namespace)
	empty.SetName(entry.Name)

	return empty
}

// dryRun lets the API server and the webhooks check every change, so that none is stored unless all are accepted.
func (r *run) dryRun(ctx context.Context, c *changes) error {
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: r.Folder.Cluster.Namespace}}
	if err := r.client.Create(ctx, namespace); client.IgnoreAlreadyExists(err) != nil {
		return fmt.Errorf("create namespace %s: %w", namespace.Name, err)
	}

	for _, each := range c.changed {
		accepted, err := r.apply(ctx, each, client.DryRunAll)
		if err != nil {
			return &RefusalError{err}
		}

		accepted.SetManagedFields(nil)
		c.accepted[each.Ref] = accepted
	}

	return nil
}

func (r *run) apply(ctx context.Context, each object, options ...client.ApplyOption) (*unstructured.Unstructured, error) {
	result := each.content.DeepCopy()

	if err := retry.OnError(remedy.WebhookRetry, apierrors.IsInternalError, func() error {
		return r.client.Apply(ctx, client.ApplyConfigurationFromUnstructured(result), append(options, fieldOwner, client.ForceOwnership)...)
	}); err != nil {
		return nil, fmt.Errorf("%s: %s: %w", each.File, each.Ref, err)
	}

	return result, nil
}

// store applies the changed objects. It first records them in the state, so that an interruption forgets none.
func (r *run) store(ctx context.Context, c *changes) error {
	r.recordFolder(ctx, c)

	r.State.Foreign = false
	if err := r.State.Save(); err != nil {
		return err
	}

	for _, each := range c.changed {
		// The state must record the Cluster before the first host is stored.
		if !r.State.Created && each.Kind == kindHost {
			r.State.Created = true
			r.State.Starting = true
			if err := r.State.Save(); err != nil {
				return err
			}
		}

		if _, err := r.apply(ctx, each); err != nil {
			return err
		}

		i := slices.IndexFunc(r.State.Objects, func(entry local.Entry) bool { return entry.Ref == each.Ref })
		r.State.Objects[i].Digest = each.Digest
	}

	return r.State.Save()
}

// pruneStages splits the objects to prune into two batches. Machines, MachineDeployments and hosts come first, because
// a Machine needs its patches and its TalosStorage until it is evacuated. Without any, all objects are in the first.
func pruneStages(removed []local.Entry) (first, later []local.Entry) {
	for _, entry := range removed {
		if slices.Contains([]string{machineconfig.KindMachine, kindDeployment, kindHost}, entry.Kind) {
			first = append(first, entry)
		} else {
			later = append(later, entry)
		}
	}

	if len(first) == 0 {
		return later, nil
	}

	return first, later
}

// prune deletes objects. With a TalosHost, it deletes the Machine on it, so that a scale-down picks no other Machine.
func (r *run) prune(ctx context.Context, entries []local.Entry) error {
	for _, entry := range entries {
		if entry.Kind == kindHost {
			onHost := client.MatchingLabels{infrastructurev1.HostLabel: entry.Name}
			if err := r.client.DeleteAllOf(ctx, &clusterv1.Machine{}, client.InNamespace(entry.Namespace), onHost); err != nil {
				return fmt.Errorf("delete the Machine of %s: %w", entry.Ref, err)
			}
		}

		if err := retry.OnError(remedy.WebhookRetry, apierrors.IsInternalError, func() error {
			return client.IgnoreNotFound(r.client.Delete(ctx, emptyObject(entry)))
		}); err != nil {
			return fmt.Errorf("delete %s: %w", entry.Ref, err)
		}
	}

	return nil
}
