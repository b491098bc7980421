// SPDX-License-Identifier: Apache-2.0

package inputs

import (
	"context"
	"fmt"
	"sync"

	"github.com/siderolabs/gen/xslices"
	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/stages"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// maxCachedCopies limits the Clusters whose copies stay parsed.
const maxCachedCopies = 1024

// parsedCopies are the patches in one version of the Secret. Each is parsed when it is first needed.
type parsedCopies struct {
	version Version
	patches map[string]func() *machineconfig.Patch
}

// HeldCopies returns the copies of the promoted patches that have been edited or deleted since. missing names those
// whose copy is lost.
func (r *Reader) HeldCopies(
	ctx context.Context, cluster *clusterv1.Cluster, promoted *stages.Promoted, live []*machineconfig.Patch,
) (held []*machineconfig.Patch, missing []string, _ error) {
	names := promoted.Held(live)
	if len(names) == 0 {
		return nil, nil, nil
	}

	copies, err := r.parsedCopies(ctx, client.ObjectKey{Namespace: cluster.Namespace, Name: CopiesName(cluster.Name)})
	if err != nil {
		return nil, nil, err
	}

	for _, name := range names {
		if parse := copies.patches[CopyKey(name, promoted.Patches[name])]; parse != nil {
			held = append(held, parse())
		} else {
			missing = append(missing, name)
		}
	}

	return held, missing, nil
}

func (r *Reader) parsedCopies(ctx context.Context, key client.ObjectKey) (parsedCopies, error) {
	version, err := r.Version(ctx, key.Namespace, machineconfig.ObjectKey{Kind: machineconfig.KindSecret, Name: key.Name})
	if cached, found := r.copies.Get(key); err != nil || (found && cached.version == version) {
		return cached, err
	}

	secret, err := r.copiesSecret(ctx, key)
	if err != nil {
		return parsedCopies{}, err
	}

	parsed := parsedCopies{ContentVersion(secret), map[string]func() *machineconfig.Patch{}}

	for name, object := range CopiesIn(secret).Patches {
		if object != nil {
			parsed.patches[name] = sync.OnceValue(func() *machineconfig.Patch { return machineconfig.ParsePatch(object) })
		}
	}

	r.copies.Add(key, parsed)

	return parsed, nil
}

// copiesSecret reads the Secret live. It is empty if there is none.
func (r *Reader) copiesSecret(ctx context.Context, key client.ObjectKey) (*corev1.Secret, error) {
	secret := &corev1.Secret{}
	if err := r.live.Get(ctx, key, secret); client.IgnoreNotFound(err) != nil {
		return nil, &secrets.ReadError{Object: "Secret " + key.Name, Err: err}
	}

	return secret, nil
}

// withKeptValues returns a Lookup that adds the keys that the held patches reference, if they have been deleted.
func (r *Reader) withKeptValues(ctx context.Context, cluster *clusterv1.Cluster, held []*machineconfig.Patch, lookup Lookup) Lookup {
	read := sync.OnceValues(func() (*corev1.Secret, error) {
		return r.copiesSecret(ctx, client.ObjectKey{Namespace: cluster.Namespace, Name: CopiesName(cluster.Name)})
	})

	return func(key machineconfig.ObjectKey) (machineconfig.Object, bool, error) {
		object, exists, err := lookup(key)

		for _, source := range xslices.FlatMap(held, (*machineconfig.Patch).Sources) {
			if _, has := object.Value(source.Key); err != nil || has || key != (machineconfig.ObjectKey{Kind: source.Kind, Name: source.Name}) {
				continue
			}

			secret, err := read()
			if err != nil {
				return object, false, err
			}

			if value, kept := CopiesIn(secret).Values[ValueKey(source)]; kept {
				object = object.With(source.Key, value)
				exists = true
			}
		}

		return object, exists, err
	}
}

// observePromoted is Settings.Observe with what has been promoted in the place of the changes that wait.
func (r *Reader) observePromoted(ctx context.Context, all Settings, subject Subject, controlPlanes []machineconfig.Peer) (Observed, error) {
	promoted, fault := stages.Of(subject.Cluster)

	held, missing, err := r.HeldCopies(ctx, subject.Cluster, promoted, all.Patches)
	if len(missing) > 0 {
		fault = fmt.Errorf("the Secret %s has lost the promoted state of TalosConfigPatch %s: revert the change of the patch, or let it pass the earlier stage",
			CopiesName(subject.Cluster.Name), prose.Names(missing))
	}

	all.Patches = promoted.Apply(all.Patches, held, subject.TalosConfig.Spec.PatchRefs)
	seen := all.Observe(subject, controlPlanes)
	seen.ClusterConfig = promoted.ClusterConfig(seen.ClusterConfig)

	if len(held) > 0 {
		seen.complete = func(lookup Lookup) Lookup { return r.withKeptValues(ctx, subject.Cluster, held, lookup) }
	}

	if fault != nil && seen.fault == nil {
		source := machineconfig.Source{Layer: machineconfig.LayerSystem, Kind: machineconfig.KindCluster, Name: subject.Cluster.Name}
		seen.fault = &machineconfig.Error{Reason: machineconfig.ReasonInvalidReference, Source: source, Err: fault}
	}

	return seen, err
}
