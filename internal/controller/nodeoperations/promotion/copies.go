// SPDX-License-Identifier: Apache-2.0

package promotion

import (
	"cmp"
	"context"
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
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/stages"
)

// keepCopies makes the Cluster's ConfigMap hold the patches of the current record and of the next. It reads the
// ConfigMap only if that, a record or one of the patches has changed.
func (p *Promoter) keepCopies(ctx context.Context, next *stages.Promoted) error {
	wanted := inputs.Copies{} // nil for a patch that has changed since

	for _, record := range []*stages.Promoted{p.Promoted, next} {
		if record != nil {
			for name, digest := range record.Patches {
				wanted[inputs.CopyKey(name, digest)] = nil
			}
		}
	}

	name := inputs.CopiesName(p.Cluster.Name)

	stored, err := p.Inputs.Version(ctx, p.Cluster.Namespace, machineconfig.ObjectKey{Kind: machineconfig.KindConfigMap, Name: name})
	if unused := len(wanted) == 0 && (stored == inputs.Version{} || *p.Copied == ""); err != nil || unused {
		return err
	}

	versions := map[string]inputs.Version{}

	for _, patch := range p.Settings.Patches {
		key := inputs.CopyKey(patch.Object().Name, patch.Digest())
		if _, promoted := wanted[key]; promoted {
			wanted[key] = p.copyOf(patch.Object())
			versions[key] = inputs.PatchVersion(patch.Object())
		}
	}

	state := fmt.Sprint(stored, slices.Sorted(maps.Keys(wanted)), versions)
	if state == *p.Copied {
		return nil
	}

	if err := p.writeCopies(ctx, name, wanted); err != nil {
		return fmt.Errorf("keep the promoted patches in ConfigMap %s: %w", name, err)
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

// writeCopies stores wanted. For a nil entry, it keeps the stored copy.
func (p *Promoter) writeCopies(ctx context.Context, name string, wanted inputs.Copies) error {
	configMap := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: p.Cluster.Namespace, Name: name}}
	if err := p.Live.Get(ctx, client.ObjectKeyFromObject(configMap), configMap); client.IgnoreNotFound(err) != nil {
		return err
	}

	before := configMap.DeepCopy()
	stored, _ := inputs.CopiesIn(configMap) // A damaged one is replaced, and the render reports what is lost.

	for key, patch := range wanted {
		if wanted[key] = cmp.Or(patch, stored[key]); wanted[key] == nil {
			delete(wanted, key)
		}
	}

	// The owner makes clusterctl move take it along.
	configMap.OwnerReferences = []metav1.OwnerReference{{
		APIVersion: clusterv1.GroupVersion.String(), Kind: clusterv1.ClusterKind, Name: p.Cluster.Name, UID: p.Cluster.UID,
	}}

	switch err := wanted.Store(configMap); {
	case err != nil, equality.Semantic.DeepEqual(before, configMap):
		return err
	case configMap.ResourceVersion == "":
		return p.Client.Create(ctx, configMap)
	default:
		return p.Client.Update(ctx, configMap)
	}
}
