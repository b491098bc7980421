// SPDX-License-Identifier: Apache-2.0

package promotion

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/stages"
)

// keepCopies makes the Cluster's Secret hold the patches of the current record and of the next. It reads the Secret
// only if that, a record, or one of the patches or their values has changed.
func (p *Promoter) keepCopies(ctx context.Context, next *stages.Promoted) error {
	wanted := map[string]*machineconfig.Patch{} // nil for a patch that has changed since

	for _, record := range []*stages.Promoted{p.Promoted, next} {
		if record != nil {
			for name, digest := range record.Patches {
				wanted[inputs.CopyKey(name, digest)] = nil
			}
		}
	}

	name := inputs.CopiesName(p.Cluster.Name)

	stored, err := p.Inputs.Version(ctx, p.Cluster.Namespace, machineconfig.ObjectKey{Kind: machineconfig.KindSecret, Name: name})
	if unused := len(wanted) == 0 && (stored == inputs.Version{}); err != nil || unused {
		return err
	}

	var current inputs.Settings

	for _, patch := range p.Settings.Patches {
		key := inputs.CopyKey(patch.Object().Name, patch.Digest())
		if _, promoted := wanted[key]; promoted {
			wanted[key] = patch
			current.Patches = append(current.Patches, patch)
		}
	}

	revision, _, err := p.Inputs.RevisionOf(ctx, p.Cluster.Namespace, current)

	state := fmt.Sprint(stored, slices.Sorted(maps.Keys(wanted)), revision)
	if err != nil || state == *p.Copied {
		return err
	}

	if err := p.writeCopies(ctx, name, wanted); err != nil {
		return fmt.Errorf("keep the promoted patches in Secret %s: %w", name, secrets.RedactAPIError(err))
	}

	*p.Copied = state

	return nil
}

// copyOf returns what a render needs of a patch. The copy names its cluster, so that it does not depend on labels.
func (p *Promoter) copyOf(patch *bootstrapv1.TalosConfigPatch) *bootstrapv1.TalosConfigPatch {
	kept := &bootstrapv1.TalosConfigPatch{
		ObjectMeta: metav1.ObjectMeta{Namespace: patch.Namespace, Name: patch.Name, UID: patch.UID, Generation: patch.Generation},
		Spec:       patch.Spec,
	}

	for _, annotation := range []string{bootstrapv1.AllowAnnotation, bootstrapv1.AcceptAnnotation} {
		if value, set := patch.Annotations[annotation]; set {
			metav1.SetMetaDataAnnotation(&kept.ObjectMeta, annotation, value)
		}
	}

	if patch.Spec.ClusterSelector != nil {
		kept.Spec.ClusterTargeting = bootstrapv1.ClusterTargeting{ClusterName: p.Cluster.Name}
	}

	return kept
}

// updated returns the copies of the wanted patches and their values. What no longer exists is taken from stored.
func (p *Promoter) updated(ctx context.Context, stored inputs.Copies, wanted map[string]*machineconfig.Patch) (inputs.Copies, error) {
	copies := inputs.Copies{Patches: map[string]*bootstrapv1.TalosConfigPatch{}, Values: map[string][]byte{}}
	lookup := p.Inputs.Live(ctx, p.Cluster.Namespace)

	for key, patch := range wanted {
		switch {
		case patch != nil:
			copies.Patches[key] = p.copyOf(patch.Object())
		case stored.Patches[key] != nil:
			copies.Patches[key] = stored.Patches[key]
			patch = machineconfig.ParsePatch(stored.Patches[key])
		default:
			continue
		}

		for _, source := range patch.Sources() {
			object, _, err := lookup(machineconfig.ObjectKey{Kind: source.Kind, Name: source.Name})
			if err != nil {
				return copies, err
			}

			if value, exists := object.Value(source.Key); exists {
				copies.Values[inputs.ValueKey(source)] = value
			} else if value, kept := stored.Values[inputs.ValueKey(source)]; kept {
				copies.Values[inputs.ValueKey(source)] = value
			}
		}
	}

	return copies, nil
}

func (p *Promoter) writeCopies(ctx context.Context, name string, wanted map[string]*machineconfig.Patch) error {
	// With this type, no patch can reference the Secret.
	before := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: p.Cluster.Namespace, Name: name}, Type: clusterv1.ClusterSecretType}
	if err := p.Live.Get(ctx, client.ObjectKeyFromObject(before), before); client.IgnoreNotFound(err) != nil {
		return err
	}

	copies, err := p.updated(ctx, inputs.CopiesIn(before), wanted)
	secret := before.DeepCopy()

	// The owner makes clusterctl move take it along.
	secret.OwnerReferences = []metav1.OwnerReference{{
		APIVersion: clusterv1.GroupVersion.String(), Kind: clusterv1.ClusterKind, Name: p.Cluster.Name, UID: p.Cluster.UID,
	}}

	switch err := errors.Join(err, copies.Store(secret)); {
	case err != nil, equality.Semantic.DeepEqual(before, secret):
		return err
	case secret.ResourceVersion == "":
		return p.Client.Create(ctx, secret)
	default:
		return p.Client.Patch(ctx, secret, objects.IfUnchanged(before))
	}
}
